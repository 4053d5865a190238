package main

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// ledgerDir holds the ledger. Git ignores it.
const ledgerDir = "test-results"

// A ledger has a file for each stage with the tests that it ran. "make checks" reads there what "make test" has done,
// and the jobs of the hosted workflow pass the files on. A nil ledger records nothing.
type ledger struct {
	dir    string
	source string // identifies what is tested; the records of another source do not count
}

// sourceVariable tells the completeness stage which source the run began with, in case a file has changed since.
const sourceVariable = "TESTED_SOURCE"

// openLedger returns the ledger of the current directory, or nil if git cannot identify the source.
func openLedger() *ledger {
	source, err := sourceOf(".")
	if err != nil {
		return nil
	}
	return &ledger{dir: ledgerDir, source: cmp.Or(os.Getenv(sourceVariable), fmt.Sprintf("%x", sha256.Sum256([]byte(source))))}
}

// share makes the stages open the ledger for the same source.
func (l *ledger) share() error {
	if l == nil {
		return nil
	}
	return os.Setenv(sourceVariable, l.source)
}

func (l *ledger) header() string { return "source " + l.source + "\n" }

// record replaces the file of a stage.
func (l *ledger) record(stage string, tests []testResult) error {
	if l == nil {
		return nil
	}
	text := []byte(l.header())
	for _, t := range tests {
		if t.ran() {
			text = fmt.Appendln(text, t.pkg, t.name, t.isComplete())
		}
	}
	if err := os.MkdirAll(l.dir, 0o755); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(l.dir, stage+".txt"), text, 0o644)
}

// read returns the tests that ran in some stages. The value says whether a test is complete.
func (l *ledger) read(stages ...string) map[testID]bool {
	if l == nil {
		return nil
	}
	tests := map[testID]bool{}
	for _, stage := range stages {
		text, _ := os.ReadFile(filepath.Join(l.dir, stage+".txt")) // without it, the stage has run nothing
		lines, current := strings.CutPrefix(string(text), l.header())
		if !current {
			continue
		}
		for line := range strings.Lines(lines) {
			var id testID
			var complete bool
			if _, err := fmt.Sscan(line, &id.pkg, &id.name, &complete); err == nil {
				tests[id] = tests[id] || complete
			}
		}
	}
	return tests
}

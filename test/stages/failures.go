package main

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

// The summary of failures has to fit into the end of a log that CI has truncated.
const (
	summaryLinesMax = 30
	// failureLinesMin is the share of one failure, including its name. Failures that cannot get so many lines are only
	// counted.
	failureLinesMin = 3
	messageLinesMax = 3
	lineLengthMax   = 300 // runes
)

// failure is a failed test, subtest or package, with an excerpt of its own output.
type failure struct {
	name  string // empty for a package
	lines []string
}

var (
	// messageStart matches the first line of a message of t.Error or t.Log, which "go test -json" does not tell apart, and
	// of a crash.
	messageStart = regexp.MustCompile(`^(\s+\S+\.go:\d+: |panic: |fatal error: |WARNING: DATA RACE)`)
	// raceAccess matches the heading of one of the two stacks in the report of a data race.
	raceAccess = regexp.MustCompile(`(?i)^(previous )?(atomic )?(read|write) at 0x[0-9a-f]+ by `)
	// verdictLine matches the lines in which "go test" only states a result.
	verdictLine = regexp.MustCompile(`^(\s*--- (FAIL|PASS|SKIP): |(FAIL|PASS)(\t|$)|exit status \d+$)`)
)

// newFailure keeps the first lines of each message in the output of a test, and of a data race the first frames of this
// module in both stacks.
func newFailure(name, output string) failure {
	f, kept := failure{name: name}, 0
	inRace := false
	for line := range strings.Lines(output) {
		if messageStart.MatchString(line) {
			kept, inRace = 0, false
		} else if raceAccess.MatchString(line) {
			kept, inRace = 0, true
		}
		line = strings.TrimSpace(line)
		if inRace && kept > 0 && !isOwnFrame(line) {
			continue
		}
		if line == "" || verdictLine.MatchString(line) || kept == messageLinesMax {
			continue
		}
		if runes := []rune(line); len(runes) > lineLengthMax {
			line = string(runes[:lineLengthMax]) + "…"
		}
		f.lines, kept = append(f.lines, line), kept+1
	}
	return f
}

// isOwnFrame reports whether a line of a stack trace names a function or a file of this module.
func isOwnFrame(line string) bool { return strings.HasPrefix(line, module+"/") }

// excerpt returns at most n lines. It keeps both ends, because a test may log before and after it fails.
func (f failure) excerpt(n int) []string {
	if len(f.lines) <= n {
		return f.lines
	}
	if n < 3 {
		return f.lines[:n]
	}
	tail := (n - 1) / 2
	return slices.Concat(f.lines[:n-1-tail], []string{"[…]"}, f.lines[len(f.lines)-tail:])
}

// failuresByTest returns the failures of each failed test of a stage. A package is included only if none of its tests
// is to blame.
func (r result) failuresByTest() (tests [][]failure) {
	blamed := map[string]bool{}
	for _, t := range r.tests { // a package ends after its tests
		if t.outcome != "fail" || (t.name == "" && blamed[t.pkg]) {
			continue
		}
		blamed[t.pkg] = true
		failures := slices.Clone(t.failures)
		for i, f := range failures {
			failures[i].name = strings.TrimSpace(strings.TrimPrefix(t.pkg, module+"/") + " " + f.name)
		}
		tests = append(tests, failures)
	}
	return tests
}

// printFailures prints the names and messages of failed tests and subtests in at most summaryLinesMax lines.
func printFailures(out io.Writer, results []result) {
	var tests [][]failure
	for _, r := range results {
		tests = append(tests, r.failuresByTest()...)
	}
	total := len(slices.Concat(tests...))
	if total == 0 {
		return
	}
	left := summaryLinesMax - 1 // for the number of omitted failures
	shown := takeInTurn(tests, left/failureLinesMin)
	fmt.Fprintln(out)
	for i, f := range shown {
		lines := f.excerpt(left/(len(shown)-i) - 1)
		left -= 1 + len(lines)
		fmt.Fprintln(out, "FAILED", f.name)
		for _, line := range lines {
			fmt.Fprintln(out, "   ", line)
		}
	}
	if omitted := total - len(shown); omitted > 0 {
		fmt.Fprintf(out, "and %d more\n", omitted)
	}
}

// takeInTurn selects at most n failures, one from each test in turn, so that a test with many failed subtests hides no
// other test.
func takeInTurn(tests [][]failure, n int) (taken []failure) {
	counts := make([]int, len(tests))
	for range n {
		next := -1
		for i, failures := range tests {
			if counts[i] < len(failures) && (next < 0 || counts[i] < counts[next]) {
				next = i
			}
		}
		if next >= 0 {
			counts[next]++
		}
	}
	for i, failures := range tests {
		taken = append(taken, failures[:counts[i]]...)
	}
	return taken
}

package main

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// journalDir holds the journal and the logs of the campaign. Git ignores it.
const journalDir = "campaign-progress"

// A journal has a file for each stage of a campaign that has run to its end. It records failures too, so that an
// interruption gives no stage a second chance (invariant 1). A nil journal records nothing.
type journal struct {
	dir    string
	source string // identifies what is tested; the records of another source do not count
}

// sourceOf identifies the commit in the work tree dir, its uncommitted changes and its untracked files.
func sourceOf(dir string) (string, error) {
	cmd := exec.Command("sh", "-ec", "git rev-parse HEAD; git diff --binary HEAD; git ls-files -o --exclude-standard | git hash-object --stdin-paths")
	cmd.Dir = dir
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("identifying the source with git: %w", err)
	}
	return string(out), nil
}

func (j *journal) file(s stage) string {
	sum := sha256.Sum256([]byte(j.source + s.command()))
	return filepath.Join(j.dir, fmt.Sprintf("%s-%x.done", s.name, sum[:8]))
}

// record notes the result of a stage. The build is not recorded, because each run needs its own program.
func (j *journal) record(r result) error {
	if j == nil || r.stage.name == build.name {
		return nil
	}
	if err := os.WriteFile(j.endFile(r.stage), []byte(time.Now().Format(time.RFC3339Nano)), 0o644); err != nil {
		return err
	}
	return os.WriteFile(j.file(r.stage), fmt.Appendf(nil, "%t %d %d\n%s", r.err == nil, r.wall, r.cpu, strings.Join(r.repeat, "\n")), 0o644)
}

// recall returns the result that an earlier run has recorded, without that of each test.
func (j *journal) recall(s stage) (r result, found bool) {
	if j == nil {
		return r, false
	}
	text, _ := os.ReadFile(j.file(s)) // without a whole first line, the stage runs again
	first, repeat, whole := strings.Cut(string(text), "\n")
	var passed bool
	if _, err := fmt.Sscanf(first, "%t %d %d", &passed, &r.wall, &r.cpu); err != nil || !whole {
		return r, false
	}
	r.stage, r.recalled = s, true
	if !passed {
		r.err, r.repeat = errors.New("failed before the interruption"), strings.Split(repeat, "\n")
	}
	return r, true
}

// finish removes all records, so that the next campaign starts from the beginning.
func (j *journal) finish() error {
	if j == nil {
		return nil
	}
	files, err := filepath.Glob(filepath.Join(j.dir, "*.done"))
	for _, name := range files {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

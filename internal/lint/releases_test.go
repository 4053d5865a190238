package lint

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// levelRow is a row of the feature levels: level, commit, what it brought.
var levelRow = regexp.MustCompile(`(?m)^\| \d+ \| ([0-9a-f]{7}) \|`)

// TestFeatureLevelsNameTheirCommits: whoever asks which release knows a level asks git, which must have the commit in
// the history of this one.
func TestFeatureLevelsNameTheirCommits(t *testing.T) {
	git := func(args ...string) (string, error) {
		out, err := exec.CommandContext(t.Context(), "git", append([]string{"-C", root(t)}, args...)...).Output()
		return strings.TrimSpace(string(out)), err
	}
	if shallow, err := git("rev-parse", "--is-shallow-repository"); err != nil || shallow != "false" {
		t.Skip("there is no history here")
	}
	page, err := os.ReadFile(filepath.Join(root(t), "docs/format/state.md"))
	if err != nil {
		t.Fatal(err)
	}
	rows := levelRow.FindAllStringSubmatch(string(page), -1)
	if len(rows) < 8 {
		t.Errorf("found only %d levels", len(rows))
	}
	for _, row := range rows {
		if _, err := git("merge-base", "--is-ancestor", row[1], "HEAD"); err != nil {
			t.Errorf("%q: not in the history: %v", row[0], err)
		}
	}
}

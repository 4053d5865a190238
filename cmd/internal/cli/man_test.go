package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

func TestEveryCommandHasAManPageWithItsFlags(t *testing.T) {
	dir := t.TempDir()
	if r := raftmq(t, nil, "generate", "man", dir); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	flags := regexp.MustCompile(`--[\w-]+`)
	for path, c := range leavesByPath(newRoot(command.Environment{}), map[string]*cobra.Command{}) {
		if !c.IsAvailableCommand() {
			continue
		}
		page, err := os.ReadFile(filepath.Join(dir, manName(c)+".1"))
		if err != nil {
			t.Fatal(err)
		}
		for _, flag := range flags.FindAllString(c.Flags().FlagUsages(), -1) {
			if !strings.Contains(string(page), strings.ReplaceAll(flag, "-", `\-`)) {
				t.Errorf("the page of %s lacks %s", path, flag)
			}
		}
	}
	if got, want := roffText(".a\\…\n  'b\n  -c"), "\\&.a\\e\\[u2026]\n.nf\n  \\(aqb\n  \\-c\n.fi\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

package cli

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

var update = flag.Bool("update", false, "rewrite generated documents")

// commandRows returns a table row for each command below root, with the names of its subcommands or, if it has none,
// its description.
func commandRows(root *cobra.Command) (rows string) {
	for _, c := range root.Commands() {
		var names []string
		for _, sub := range c.Commands() {
			names = append(names, "`"+sub.Name()+"`")
		}
		if c.Name() != "help" && c.Name() != "completion" {
			rows += fmt.Sprintf("| `%s` | %s |\n", c.Name(), cmp.Or(strings.Join(names, ", "), c.Short))
		}
	}
	return rows
}

// TestCommandsPage holds the last part of docs/commands.md against the tree of commands.
func TestCommandsPage(t *testing.T) {
	const page, heading = "../../../docs/commands.md", "\n## All commands\n"
	b, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	text, _, found := strings.Cut(string(b), heading)
	if !found {
		t.Fatalf("%s has no section%s", page, heading)
	}
	want := text + heading + "\n| Command | Subcommands, or what it does |\n|---|---|\n" + commandRows(newRoot(command.Environment{}))
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if want != string(b) {
		t.Errorf("%s is out of date: run go test ./cmd/internal/cli -run TestCommandsPage -update", page)
	}
}

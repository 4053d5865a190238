package cli

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

var update = flag.Bool("update", false, "rewrite generated documents")

// commandRows are the table rows of the commands below c, each with its first example.
func commandRows(c *cobra.Command) (rows string) {
	if !c.HasSubCommands() {
		example, _, _ := strings.Cut(strings.TrimSpace(c.Example), "\n")
		example, _, _ = strings.Cut(example, " # ")
		return fmt.Sprintf("| `%s` | %s | `%s` |\n", strings.TrimPrefix(c.CommandPath(), "raftmq "), c.Short,
			strings.ReplaceAll(strings.TrimSpace(example), "|", `\|`))
	}
	for _, sub := range c.Commands() {
		if sub.Name() != "help" && sub.Name() != "completion" {
			rows += commandRows(sub)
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
	want := text + heading + "\n| Command | What it does | Example |\n|---|---|---|\n" + commandRows(newRoot(command.Environment{}))
	if *update {
		if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if want != string(b) {
		t.Errorf("%s is out of date: run go test ./cmd/internal/cli -run TestCommandsPage -update", page)
	}
}

package cli

import (
	"os"
	"regexp"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

func TestEveryCommandIsOnTheMap(t *testing.T) {
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range newRoot(command.Environment{}).Commands() {
		row := regexp.MustCompile(`(?m)^\| [^|\[]*` + "`" + c.Name() + "`")
		if !c.Hidden && !row.Match(page) {
			t.Errorf("cmd/README.md: add this row to the table of commands: | `%s` | [`FOLDER`](internal/FOLDER/) |", c.Name())
		}
	}
}

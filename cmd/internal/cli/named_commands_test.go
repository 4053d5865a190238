package cli

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// A flag tells a command from prose.
func TestTheManualAndTheFindingsNameRealCommands(t *testing.T) {
	root, named := newRoot(command.Environment{}), regexp.MustCompile("(?:raftmq |`)([a-z]+) ([a-z][a-z0-9-]*)(?: \\S+)? --")
	for _, pattern := range []string{"*.md", "docs/*.md", "docs/*/*.md", "deploy/*.md", "internal/health/rules.go", "console/web/src/words/*.ts"} {
		files, _ := filepath.Glob("../../../" + pattern)
		if len(files) == 0 {
			t.Errorf("no file matches %s", pattern)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, words := range named.FindAllStringSubmatch(string(text), -1) {
				if cmd, _, _ := root.Find(words[1:]); cmd != root && cmd.HasSubCommands() && cmd.Parent() == root {
					t.Errorf("%s names raftmq %s %s, which does not exist", file, words[1], words[2])
				}
			}
		}
	}
}

package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// withoutJSON lists the commands, with those below them, that need not offer -o json.
var withoutJSON = []string{
	"server", "namesrv", "broker", "proxy", // they print logs
	"config", "generate", "completion", "help", // they print files and help
	"mqadmin", // it keeps RocketMQ's options and columns
	"topic create",
}

// TestReleasedOutput checks that each of these commands also encodes a result.
func TestEveryCommandOffersJSONAndReportsErrorsInIt(t *testing.T) {
	for _, c := range releasedCommands() {
		path := strings.TrimPrefix(c.CommandPath(), "raftmq ")
		if c.HasSubCommands() || slices.ContainsFunc(withoutJSON, func(name string) bool { return strings.HasPrefix(path+" ", name+" ") }) {
			continue
		}
		if f := c.Flag("output"); f == nil || f.Shorthand != "o" || !strings.Contains(f.Usage, "json") {
			t.Errorf("%s has no -o json: use command.Output or command.WithJSON", path)
			continue
		}
		for _, flags := range []string{" -o json --wrong", " --wrong --output=json", " --wrong -o json"} {
			r := raftmq(t, nil, strings.Fields(path+flags)...)
			var report struct {
				Error    string `json:"error"`
				ExitCode int    `json:"exit_code"`
			}
			if err := json.Unmarshal([]byte(r.Stderr), &report); err != nil || r.Stdout != "" || report.ExitCode != command.ExitUsage ||
				!strings.HasPrefix(report.Error, "unknown flag") {
				t.Errorf("%s%s: %+v", path, flags, r)
			}
		}
		if r := raftmq(t, nil, strings.Fields(path+" --wrong")...); !strings.HasPrefix(r.Stderr, "error: ") {
			t.Errorf("%s without -o json: %+v", path, r)
		}
	}
}

func TestSentencesGoToStandardErrorWithJSON(t *testing.T) {
	file := filepath.Join(t.TempDir(), "plain_acl.yml")
	if err := os.WriteFile(file, []byte("accounts:\n  - accessKey: billing\n    secretKey: long-enough\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	text := raftmq(t, nil, "acl", "import", file, "--dry-run")
	r := raftmq(t, nil, "acl", "import", file, "--dry-run", "-o", "json")
	var result struct{ Users []string }
	if err := json.Unmarshal([]byte(r.Stdout), &result); err != nil || !slices.Equal(result.Users, []string{"billing"}) || r.Stderr != text.Stdout {
		t.Errorf("%+v", r)
	}
	if r := raftmq(t, nil, "acl", "import", file, "--dry-run", "-o", "xml"); r.Code != command.ExitUsage || r.Stdout != "" {
		t.Errorf("%+v", r)
	}
}

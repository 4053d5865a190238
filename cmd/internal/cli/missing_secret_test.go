package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/test/harness"
)

// TestAMissingSecretIsNoCrash: whoever supervises a broker starts it again after code 1, and never after 2.
func TestAMissingSecretIsNoCrash(t *testing.T) {
	for name, key := range map[string]string{"raft.secret": "broker", "admin.token": "admin", "namesrv.secret": "namesrv"} {
		t.Run(name, func(t *testing.T) {
			dir, base := t.TempDir(), harness.FreeBase(t)
			blocks := map[string]string{"broker": "", "admin": fmt.Sprintf("listen = \"127.0.0.1:%d\"\n", base), "namesrv": ""}
			blocks[key] += map[string]string{"broker": "raft {\nsecret_file = \"raft.secret\"\n}\n",
				"admin": "token_file = \"admin.token\"\n", "namesrv": "secret_file = \"namesrv.secret\"\n"}[key]
			text := fmt.Sprintf("data_dir = \"data\"\nnamesrv {\n%s}\nadmin {\n%s}\nbroker \"G\" {\n%speer \"n0\" {\nraft = \"127.0.0.1:%d\"\nclient = \"127.0.0.1:%d\"\n}\n}\n",
				blocks["namesrv"], blocks["admin"], blocks["broker"], base+1, base+4)
			file := filepath.Join(dir, "cluster.hcl")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			if r := raftmq(t, nil, "broker", "-c", file); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, filepath.Join(dir, name)) {
				t.Errorf("code %d, want %d with the name of the file:\n%s", r.Code, command.ExitUsage, r.Stderr)
			}
		})
	}
}

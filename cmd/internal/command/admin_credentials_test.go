package command

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
)

func TestOnlyAContainerTakesTheAdminTokenFromItsEnvironment(t *testing.T) {
	const cluster = `
namesrv { addrs = ["127.0.0.1:9876"] }
broker "RaftNode00" {
  peer "n0" {
    raft   = "127.0.0.1:40911"
    client = "127.0.0.1:10911"
  }
}
`
	file := filepath.Join(t.TempDir(), "cluster.hcl")
	if err := os.WriteFile(file, []byte(cluster), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, place := range map[string]string{"of-the-node": invocation.HealthDirVariable + "=/dev/shm/raftmq", "": "TERM=xterm"} {
		a := Admin{Settings: Settings{File: file, Env: Environment{Environ: []string{"RAFTMQ_ADMIN_TOKEN=of-the-node", place}}}}
		if got, err := a.Token(); got != want || err != nil {
			t.Errorf("with %s: got %q and %v, want %q", place, got, err, want)
		}
	}
}

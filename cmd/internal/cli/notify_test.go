package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

// TestTheFirstMachineDoesNotWaitForTheOthers: systemctl enable --now returns when the unit is ready, and whoever sets
// up three machines has one after the other.
func TestTheFirstMachineDoesNotWaitForTheOthers(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	for _, node := range []string{"n0", "n1"} {
		t.Run(node, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			c := dev.NewConfig(1, 3, harness.FreeBase(t))
			c.Brokers[0].Raft.SecretFile = ""
			file := filepath.Join(dir, "cluster.yaml")
			if err := os.WriteFile(file, config.Write(c, config.Writing{Format: "yaml"}), 0o600); err != nil {
				t.Fatal(err)
			}
			environ, said := harness.SystemdSocket(t)
			cmd := harness.Command(t, "broker", "-c", file, "--node", node, "--data", dir, "--supervise")
			cmd.Env = append(cmd.Env, environ)
			broker := harness.Start(t, cmd)
			states := said()
			if err := broker.Stop(syscall.SIGINT); err != nil {
				t.Error(err)
			}
			if fmt.Sprint(states) != "[READY=1]" {
				t.Errorf("%s, alone of three, says %q", node, states)
			}
		})
	}
}

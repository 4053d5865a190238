//go:build unix

package cli

import (
	"os"
	"os/signal"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

func TestEphemeralDataIsRemovedWhenTheTerminalCloses(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a process")
	}
	// Under nohup the server would inherit an ignored SIGHUP. A handler is not inherited.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, syscall.SIGHUP)
	defer signal.Stop(caught)

	parent := harness.DataDir(t)
	cmd := harness.Command(t, "server", "--free-ports", "--ephemeral", "--data", parent, "-o", "json")
	cmd.Stderr = t.Output()
	server := harness.Start(t, cmd)
	server.AwaitOutput("\n") // the ready line
	if err := server.Stop(syscall.SIGHUP); err != nil {
		t.Errorf("the server ended with %v", err)
	}
	if left, err := os.ReadDir(parent); err != nil || len(left) > 0 {
		t.Errorf("left on disk: %v, %v", left, err)
	}
}

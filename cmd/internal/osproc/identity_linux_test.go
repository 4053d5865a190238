package osproc

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/internal/wait"
)

const endMainThreadVariable = "OSPROC_TEST_END_MAIN_THREAD"

// init runs on the main thread. The runtime's other threads outlive it.
func init() {
	if os.Getenv(endMainThreadVariable) != "" {
		_, _, _ = syscall.Syscall(syscall.SYS_EXIT, 0, 0, 0)
	}
}

func TestAProcessIsAliveUntilItsLastThreadEnds(t *testing.T) {
	child := exec.CommandContext(t.Context(), "/proc/self/exe")
	child.Env = append(os.Environ(), endMainThreadVariable+"=1")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = child.Wait() })
	pid := child.Process.Pid

	if err := wait.Until(t.Context(), func() bool {
		stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return strings.Contains(string(stat), ") Z ")
	}); err != nil {
		t.Fatal(err)
	}
	if !Alive(pid) {
		t.Error("the process counts as ended, although its other threads hold its files")
	}

	if err := child.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	if err := wait.Until(t.Context(), func() bool { return !Alive(pid) }); err != nil {
		t.Errorf("a zombie counts as alive: %v", err)
	}
}

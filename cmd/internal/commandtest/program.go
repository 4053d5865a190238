package commandtest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
)

// Result is what a command did.
type Result struct {
	Stdout, Stderr string
	Code           int
}

// programDir holds what builtProgram made.
var programDir string

// Clean deletes the program that was built. A TestMain calls it when its tests have run.
func Clean() { os.RemoveAll(programDir) }

// builtProgram is the file of raftmq as users get it, without the race detector: that makes the start of a process take
// longer than most commands.
var builtProgram = sync.OnceValues(func() (string, error) {
	if file := os.Getenv("TEST_BINARY"); file != "" {
		return file, nil
	}
	var err error
	if programDir, err = os.MkdirTemp("", "raftmq-cli"); err != nil {
		return "", err
	}
	file := filepath.Join(programDir, "raftmq")
	build := exec.Command("go", "build", "-trimpath", "-o", file, "github.com/raftmq/raftmq/cmd/raftmq")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if said, err := build.CombinedOutput(); err != nil {
		return file, fmt.Errorf("%w\n%s", err, said)
	}
	return file, nil
})

// Program returns the file of raftmq, which the first test that asks builds unless TEST_BINARY names it.
func Program(t *testing.T) string {
	t.Helper()
	file, err := builtProgram()
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Run runs raftmq in a process of its own, with a time limit, and returns what it did.
func Run(t *testing.T, args ...string) Result {
	t.Helper()
	return run(t.Context(), t, args...)
}

// RunAfter is Run for a cleanup, when the test's own context has ended.
func RunAfter(t *testing.T, args ...string) Result {
	t.Helper()
	return run(context.WithoutCancel(t.Context()), t, args...)
}

func run(ctx context.Context, t *testing.T, args ...string) Result {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd := exec.CommandContext(ctx, Program(t), args...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+os.DevNull) // hides the developer's contexts
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	err := cmd.Run()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
}

// MustRun is Run for a command that has to succeed.
func MustRun(t *testing.T, args ...string) string {
	t.Helper()
	r := Run(t, args...)
	if r.Code != 0 {
		t.Fatalf("raftmq %s: exit code %d\n%s%s", strings.Join(args, " "), r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout
}

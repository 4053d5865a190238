package harness

import (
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

// Build returns the path of the program under test: TEST_BINARY, or one that it builds in dir. It builds without the
// race detector, which makes the start of a process take longer than most commands.
func Build(dir string) (string, error) {
	if file := os.Getenv("TEST_BINARY"); file != "" {
		return filepath.Abs(file)
	}
	root, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/raftmq/raftmq").Output()
	if err != nil {
		return "", fmt.Errorf("find the source of raftmq: %w", err)
	}
	file := filepath.Join(dir, "raftmq")
	build := exec.Command("go", "build", "-C", strings.TrimSpace(string(root)), "-trimpath", "-o", file, "./cmd/raftmq")
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build raftmq: %w\n%s", err, out)
	}
	return file, nil
}

// programDir holds what builtProgram made.
var programDir string

var builtProgram = sync.OnceValues(func() (_ string, err error) {
	if os.Getenv("TEST_BINARY") == "" {
		if programDir, err = os.MkdirTemp("", "raftmq-program-"); err != nil {
			return "", err
		}
	}
	return Build(programDir)
})

// Clean deletes the program that Program has built. A TestMain calls it when its tests have run.
func Clean() { os.RemoveAll(programDir) }

// Main is the TestMain of a package that needs nothing but Clean.
func Main(m *testing.M) {
	defer Clean()
	m.Run()
}

// Program returns the path of the program under test, which the first call may build.
func Program(t testing.TB) string {
	t.Helper()
	file, err := builtProgram()
	Must(t, err)
	return file
}

// Command returns a command of raftmq that does not see the developer's contexts.
func Command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.Command(Program(t), args...)
	cmd.Env = append(os.Environ(), "XDG_CONFIG_HOME="+os.DevNull)
	return cmd
}

// Run runs raftmq in a process of its own, and returns what it did.
func Run(t testing.TB, args ...string) Result {
	t.Helper()
	var stdout, stderr strings.Builder
	cmd := Command(t, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: cmd.ProcessState.ExitCode()}
}

// MustRun is Run for a command that has to succeed. It returns the standard output.
func MustRun(t testing.TB, args ...string) string {
	t.Helper()
	r := Run(t, args...)
	if r.Code != 0 {
		t.Fatalf("raftmq %s: exit code %d\n%s%s", strings.Join(args, " "), r.Code, r.Stdout, r.Stderr)
	}
	return r.Stdout
}

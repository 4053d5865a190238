package commandtest

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/test/harness"
)

// Family is the constructor of a top-level command, such as topic.New.
type Family func(command.Environment) *cobra.Command

// Run executes a command of the family in the test's process, with empty standard input. args begins with the name of
// the family.
func (f Family) Run(t *testing.T, environ []string, args ...string) harness.Result {
	t.Helper()
	var stdout, stderr strings.Builder
	env := command.Environment{
		Args:    append([]string{"raftmq"}, args...),
		Environ: environ,
		Stdin:   strings.NewReader(""),
		Stdout:  &stdout,
		Stderr:  &stderr,
	}
	root := &cobra.Command{Use: "raftmq"}
	root.AddCommand(f(env))
	err := command.Execute(t.Context(), root, env)
	return harness.Result{Stdout: stdout.String(), Stderr: stderr.String(), Code: invocation.ExitCode(err)}
}

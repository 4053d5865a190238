package command

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/config"
)

// Execute runs the command below root that env.Args names, with the streams of env. It prints the command's error, if
// any, before returning it.
func Execute(ctx context.Context, root *cobra.Command, env Environment) error {
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(WrongFlag)
	adaptDurations(root)
	root.SetArgs(env.Args[1:])
	root.SetIn(env.Stdin)
	all := newStreams(env.Stdout, env.Stderr)
	root.SetOut(all.stdout)
	root.SetErr(all.stderr)
	cmd, err := root.ExecuteContextC(context.WithValue(ctx, streamsKey{}, all))
	err = all.outcome(err)
	if asksForJSON(cmd, env.Args[1:]) {
		reportJSON(env.Stderr, cmd, err)
	} else {
		Report(env.Stderr, cmd, err)
		if advice := invocation.MountAdvice(env.Environ, err); advice != "" {
			fmt.Fprintln(env.Stderr, advice)
		}
	}
	return err
}

// Report prints the error of cmd. Configuration problems get no prefix, because each begins with its file and line.
func Report(out io.Writer, cmd *cobra.Command, err error) {
	var exit *ExitError
	var problems config.Problems
	switch {
	case err == nil, errors.As(err, &exit) && exit.Err == nil:
	case errors.As(err, &problems):
		fmt.Fprintln(out, problems)
		if len(problems) > 1 {
			fmt.Fprintf(out, "%d problems in the configuration\n", len(problems))
		}
	default:
		fmt.Fprintf(out, "error: %s\n", Readable(err.Error()))
		if timeout := cmd.Flag("timeout"); timeout != nil && errors.Is(err, context.DeadlineExceeded) {
			fmt.Fprintf(out, "%s did not finish in time; check that the cluster is running and reachable, or increase --timeout (now %s)\n", cmd.CommandPath(), timeout.Value)
		}
	}
}

package devcmd

import (
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/devctl"
)

func newDevStart(env command.Environment) *cobra.Command {
	var f devctl.Flags
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:     "start NODE",
		Short:   "Start a stopped node and wait until it has recovered",
		Example: "  raftmq dev start n1\n  raftmq dev start namesrv",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := f.Open()
			if err != nil {
				return err
			}
			if err := devctl.CheckID(d, args[0]); err != nil {
				return err
			}
			ctx, cancel := command.WithTimeout(cmd.Context(), timeout)
			defer cancel()
			if err := devctl.Start(ctx, cmd, d, args[0]); err != nil {
				return err
			}
			return command.PrintJSON(cmd, nodeResult{args[0]})
		},
	}
	f.Add(cmd, env)
	cmd.ValidArgsFunction = f.CompleteNodes()
	cmd.Flags().DurationVar(&timeout, "timeout", 30*time.Second, "maximum time to wait for recovery")
	return command.WithJSON(cmd)
}

// nodeResult is the JSON output of the commands that start or signal one node.
type nodeResult struct {
	Node string `json:"node"`
}

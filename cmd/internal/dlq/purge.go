package dlq

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
)

// purged is the JSON output of raftmq dlq purge.
type purged struct {
	Group   string `json:"group"`
	Deleted int64  `json:"deleted"` // or, in a dry run, would be
	DryRun  bool   `json:"dry_run,omitempty"`
}

func newPurge(env command.Environment) *cobra.Command {
	var f command.Client
	var output command.Output
	var dry, yes bool
	cmd := &cobra.Command{
		Use:   "purge GROUP",
		Short: "Delete all dead letters of a consumer group",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Delete the dead-letter topic of a consumer group in every broker group, including dead letters that arrive
while the command runs. The next dead letter creates the topic again. Retention frees the disk space later.

To keep a copy, run raftmq dlq export first.`,
		Example: "  raftmq dlq purge billing --dry-run\n  raftmq dlq purge billing --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := output.Check(); err != nil {
				return err
			}
			if !dry && !yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "Delete all dead letters of consumer group "+args[0]+"?") {
				return command.Usagef("nothing deleted; answer y, or add --yes")
			}
			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				count, err := deadletter.Purge(ctx, c, args[0], dry)
				if err != nil {
					return err
				}
				return output.Print(cmd, purged{args[0], count, dry}, func() {
					verb := "deleted"
					if dry {
						verb = "would be deleted"
					}
					fmt.Fprintf(cmd.OutOrStdout(), "%d dead letters %s\n", count, verb)
				})
			})
		},
	}

	f.Add(cmd, env)
	output.Add(cmd)
	cmd.ValidArgsFunction = f.CompleteGroups()
	cmd.Flags().BoolVar(&dry, "dry-run", false, "count the dead letters without deleting them")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

package group

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// consumption is the JSON output of raftmq group pause and resume.
type consumption struct {
	Group   string `json:"group"`
	Enabled bool   `json:"enabled"` // as in group describe
}

func newPause(env command.Environment) *cobra.Command {
	return withConsumeEnable(env, false, "paused", &cobra.Command{
		Use:     "pause GROUP",
		Short:   "Stop delivering messages to a consumer group",
		Example: "  raftmq group pause billing",
		Long: `Stop delivering messages to a consumer group until raftmq group resume. This sets consumeEnable to false in
every broker group.

Clients stay connected and process the messages that they already have. Their further requests for messages are
refused, so they log errors and retry. Producers are not affected, and retention still deletes old messages.`,
	})
}

func newResume(env command.Environment) *cobra.Command {
	return withConsumeEnable(env, true, "resumed", &cobra.Command{
		Use:     "resume GROUP",
		Short:   "Deliver messages to a paused consumer group again",
		Example: "  raftmq group resume billing",
	})
}

// withConsumeEnable completes cmd as the command that sets consumeEnable of an existing consumer group.
func withConsumeEnable(env command.Environment, enabled bool, done string, cmd *cobra.Command) *cobra.Command {
	var f flags
	f.add(cmd, env)
	cmd.Args, cmd.ValidArgsFunction = command.Usage(cobra.ExactArgs(1)), f.CompleteGroups()

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		group := args[0]
		if err := f.check(group); err != nil {
			return err
		}
		return f.With(cmd, func(ctx context.Context, c *client.Client) error {
			var existing *protocol.SubscriptionGroupConfig
			err := admin.Retry(ctx, c, func() (err error) {
				if existing, err = c.Admin().Group(ctx, group); existing == nil {
					return err
				}
				return nil // create reports the broker groups that do not answer
			})
			if err != nil {
				return err
			}

			// A broker group that lacks the consumer group gets it too. Otherwise the first client would create it there with
			// consumption enabled.
			if _, err := newCluster(c).create(ctx, group, admin.GroupChange{Enabled: &enabled}); err != nil {
				return err
			}
			if existing.ConsumeEnable == enabled {
				was := "paused already"
				if enabled {
					was = "not paused"
				}
				fmt.Fprintf(cmd.ErrOrStderr(), "consumer group %s was %s\n", group, was)
			}
			return f.Print(cmd, consumption{group, enabled}, func() { fmt.Fprintf(cmd.OutOrStdout(), "consumer group %s %s\n", group, done) })
		})
	}
	return cmd
}

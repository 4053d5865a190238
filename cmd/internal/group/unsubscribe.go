package group

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/shell"
)

// unsubscription is the JSON output of raftmq group unsubscribe: the subscription as it was.
type unsubscription struct {
	Group string `json:"group"`
	admin.Subscription
	DryRun bool `json:"dry_run,omitempty"`
}

func newUnsubscribe(env command.Environment) *cobra.Command {
	var f flags
	var topic string
	var dry, yes bool
	cmd := &cobra.Command{
		Use:   "unsubscribe GROUP --topic TOPIC",
		Short: "Delete a consumer group's subscription to a topic, with its offsets",
		Long: `Delete a consumer group's subscription to a topic, with its offsets, in every broker group. It then has no lag
there, and holds back neither a resize nor retention. Messages, retries and dead letters stay. A consumer that
subscribes again starts like one of a new consumer group.

The command refuses while connected consumers use the offsets.`,
		Example: "  raftmq group unsubscribe billing --topic orders --dry-run\n  raftmq group unsubscribe billing --topic orders --yes",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			group := args[0]
			if err := f.check(group); err != nil {
				return err
			}
			if topic == "" {
				return command.Usagef("--topic is required; raftmq group describe %s lists the subscriptions", shell.Quote(group))
			}

			question := fmt.Sprintf("Delete the subscription of consumer group %s to topic %s, with its offsets?", group, topic)
			if !dry && !yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
				return command.Usagef("nothing deleted; answer y, or add --yes")
			}

			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				was, err := unsubscribe(ctx, c, group, topic, dry)
				if err != nil {
					return err
				}
				return f.Print(cmd, unsubscription{group, was, dry}, func() {
					verb := "unsubscribed"
					if dry {
						verb = "would be unsubscribed"
					}
					fmt.Fprintf(cmd.OutOrStdout(), "consumer group %s %s from topic %s, with %d messages unread\n", group, verb, topic, was.Unread)
				})
			})
		},
	}

	f.add(cmd, env)
	cmd.ValidArgsFunction = f.CompleteGroups()
	cmd.Flags().StringVar(&topic, "topic", "", "the `TOPIC` of the subscription")
	f.CompleteTopicFlag(cmd, "topic")
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show what would be deleted")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func unsubscribe(ctx context.Context, c *client.Client, group, topic string, dry bool) (was admin.Subscription, err error) {
	leaders, err := admin.Registered(ctx, c, "")
	if err == nil {
		was, err = leaders.CheckUnsubscribe(ctx, group, topic)
	}
	if err != nil || dry {
		return was, err
	}
	return was, leaders.Change(ctx, admin.Unsubscribe(group, topic)).ChangeErr()
}

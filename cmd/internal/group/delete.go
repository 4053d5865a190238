package group

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/message"
)

// deletion is the JSON output of raftmq group delete: the consumer group as it was.
type deletion struct {
	summary
	DryRun bool `json:"dry_run,omitempty"`
}

func newDelete(env command.Environment) *cobra.Command {
	var f flags
	var dry, yes, force bool
	cmd := &cobra.Command{
		Use:   "delete GROUP",
		Short: "Delete a consumer group with its offsets, retries and dead letters",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Delete a consumer group with its offsets, retries and dead letters in every broker group. The messages in the
topics that it consumed stay.

The command refuses a consumer group with connected clients, because they can create it again.`,
		Example: "  raftmq group delete billing --dry-run\n  raftmq group delete billing --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			group := args[0]
			if err := f.check(group); err != nil {
				return err
			}
			if !dry && !yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "Delete consumer group "+group+" with its offsets, retries and dead letters?") {
				return command.Usagef("nothing deleted; answer y, or add --yes")
			}

			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				was, err := newCluster(c).remove(ctx, group, dry, force)
				if err != nil {
					return err
				}
				return f.Print(cmd, deletion{was, dry}, func() {
					verb := "deleted"
					if dry {
						verb = "would be deleted"
					}
					fmt.Fprintf(cmd.OutOrStdout(), "consumer group %s %s, with its offsets in %d topics, %d retries and %d dead letters\n",
						group, verb, was.Topics, was.Backlog.Retrying, was.Dead)
				})
			})
		},
	}

	f.add(cmd, env)
	cmd.ValidArgsFunction = f.CompleteGroups()
	cmd.Flags().BoolVar(&dry, "dry-run", false, "show what would be deleted")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	cmd.Flags().BoolVar(&force, "force", false, "delete the consumer group even if clients are connected")
	return cmd
}

// remove deletes a consumer group, unless dry is set, and returns what it held.
func (c *cluster) remove(ctx context.Context, group string, dry, force bool) (was summary, err error) {
	err = admin.Retry(ctx, c.client, func() (err error) {
		if _, err = c.admin.Group(ctx, group); err == nil {
			was, err = c.summarize(ctx, group)
		} else if errors.Is(err, client.ErrNoGroup) && c.hasRetryTopic(ctx, group) {
			was.Group = group
			was.Dead, err = c.held(ctx, message.DLQTopic(group))
		}
		return err
	})
	switch {
	case err != nil:
		return was, err
	case was.Clients > 0 && !force:
		return was, fmt.Errorf("consumer group %s has %d connected clients; stop them, or add --force", group, was.Clients)
	case dry:
		return was, nil
	}
	return was, c.delete(ctx, was)
}

// delete deletes the consumer group that was summarized.
func (c *cluster) delete(ctx context.Context, was summary) error {
	var kept error
	group := was.Group
	remove := admin.DeleteGroup(group, admin.Keep{})
	err := admin.ChangeAll(ctx, c.client, "", func(ctx context.Context, leader admin.Leader) error {
		err := remove(ctx, leader)
		if errors.Is(err, admin.ErrDeadLettersKept) {
			kept, err = err, nil
		}
		return err
	})
	if err != nil {
		return err
	}
	err = c.admin.DeleteRoutes(ctx, "", message.RetryTopic(group))
	if kept == nil {
		err = errors.Join(err, c.admin.DeleteRoutes(ctx, "", message.DLQTopic(group)))
	} else if was.Dead > 0 {
		err = errors.Join(fmt.Errorf("%w; raftmq dlq purge deletes them", kept), err)
	}
	return err
}

// hasRetryTopic reports whether any broker group is known to have the retry topic of a consumer group. One that was
// down during a deletion keeps that topic and the offsets if they were used since, or below feature level 14.
func (c *cluster) hasRetryTopic(ctx context.Context, group string) bool {
	leaders, _ := c.admin.Leaders(ctx, "") // those that it has found are enough
	return slices.ContainsFunc(leaders, func(addr string) bool {
		t, err := c.admin.TopicAt(ctx, addr, message.RetryTopic(group))
		return err == nil && t != nil
	})
}

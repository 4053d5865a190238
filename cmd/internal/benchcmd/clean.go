package benchcmd

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/remoting/message"
)

// deletionsInFlight lets deletions share log entries and registrations.
const deletionsInFlight = 16

// leftovers are the topics and consumer groups that benchmarks have left in a cluster.
type leftovers struct {
	Topics []string `json:"topics"`
	Groups []string `json:"consumer_groups"`
	DryRun bool     `json:"dry_run,omitempty"`
}

type cleanFlags struct {
	client       command.Client
	output       command.Output
	topic, group string
	dryRun, yes  bool
}

func newBenchClean(env command.Environment) *cobra.Command {
	var f cleanFlags
	cmd := &cobra.Command{
		Use:   "clean",
		Short: "Delete the topics and consumer groups that benchmarks have created",
		Long: `Delete the topics and consumer groups that have the tool's own names, such as raftmq-bench and
raftmq-bench-mixed-17, with their messages, offsets and retries. It keeps a topic that another consumer group reads.

If you gave a benchmark a --topic or --consumer-group, give this command the same. It then lists the names that
the tool derives from yours, and asks before it deletes them. It keeps such a consumer group if it reads another
topic.`,
		Example: "  raftmq bench clean --dry-run\n  raftmq bench clean\n  raftmq bench clean --topic load-test",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := f.output.Check(); err != nil {
				return err
			}
			if f.topic == "" || f.group == "" {
				return command.Usagef("--topic and --consumer-group cannot be empty")
			}
			return f.client.Connect(func(c *client.Client) error { return f.clean(cmd, c) })
		},
	}

	f.client.Add(cmd, env)
	f.output.Add(cmd)
	flags := cmd.Flags()
	flags.StringVarP(&f.topic, "topic", "t", benchname.Base, "`TOPIC` that the benchmarks were given")
	flags.StringVarP(&f.group, "consumer-group", "g", benchname.Base, "consumer `GROUP` that the benchmarks were given")
	flags.BoolVar(&f.dryRun, "dry-run", false, "show what would be deleted")
	flags.BoolVar(&f.yes, "yes", false, "do not ask for confirmation")
	return cmd
}

func (f *cleanFlags) clean(cmd *cobra.Command, c *client.Client) error {
	found, err := f.find(cmd.Context(), c)
	if err != nil {
		return err
	}
	if found, err = f.withoutApplications(cmd, c, found); err != nil {
		return err
	}
	found.DryRun = f.dryRun
	if f.dryRun {
		return f.output.Print(cmd, found, func() {
			found.list(cmd.OutOrStdout())
			fmt.Fprintln(cmd.OutOrStdout(), "would delete", found.summary())
		})
	}
	if hasUsersNames := f.topic != benchname.Base || f.group != benchname.Base; hasUsersNames && !f.yes {
		found.list(cmd.ErrOrStderr())
		if !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "Delete "+found.summary()+" with all their messages?") {
			return command.Usagef("nothing deleted; answer y, or add --yes")
		}
	}
	if err := found.remove(cmd.Context(), c, "", f.client.Timeout); err != nil {
		return err
	}
	return f.output.Print(cmd, found, func() { fmt.Fprintln(cmd.OutOrStdout(), "deleted", found.summary()) })
}

func (f *cleanFlags) find(ctx context.Context, c *client.Client) (found leftovers, err error) {
	ctx, cancel := command.WithTimeout(ctx, f.client.Timeout)
	defer cancel()
	err = client.Insist(ctx, func() error {
		found = leftovers{Topics: []string{}, Groups: []string{}}
		groups, err := c.Admin().Groups(ctx, "")
		if err != nil {
			return err
		}
		for _, g := range groups {
			if benchname.GroupDerivesFrom(f.group, g.GroupName) {
				found.Groups = append(found.Groups, g.GroupName)
			}
		}
		topics, err := c.Admin().Topics(ctx)
		for _, topic := range slices.Sorted(slices.Values(topics)) {
			if benchname.TopicDerivesFrom(f.topic, topic) {
				found.Topics = append(found.Topics, topic)
			}
		}
		return err
	})
	return found, err
}

func (l leftovers) list(out io.Writer) {
	for _, topic := range l.Topics {
		fmt.Fprintln(out, "topic", topic)
	}
	for _, group := range l.Groups {
		fmt.Fprintln(out, "consumer group", group)
	}
}

func (l leftovers) summary() string {
	counted := func(names []string, noun string) string {
		if len(names) != 1 {
			noun += "s"
		}
		return fmt.Sprint(len(names), " ", noun)
	}
	return counted(l.Topics, "topic") + " and " + counted(l.Groups, "consumer group")
}

// remove retries each deletion for at most timeout. What does not exist is no error.
func (l leftovers) remove(ctx context.Context, c *client.Client, cluster string, timeout time.Duration) error {
	deletions, ctx := errgroup.WithContext(ctx)
	deletions.SetLimit(deletionsInFlight)
	start := func(what string, deletion admin.Operation, routes ...string) {
		deletions.Go(func() error {
			ctx, cancel := command.WithTimeout(ctx, timeout)
			defer cancel()
			if err := client.Insist(ctx, func() error { return admin.ChangeAll(ctx, c, cluster, deletion) }); err != nil {
				return fmt.Errorf("delete %s: %w", what, err)
			}
			for _, topic := range routes { // RocketMQ's brokers leave them behind
				if err := c.Admin().DeleteRoutes(ctx, cluster, topic); err != nil {
					return err
				}
			}
			return nil
		})
	}
	for _, group := range l.Groups {
		start("consumer group "+group, admin.DeleteGroup(group, admin.Keep{}), message.RetryTopic(group), message.DLQTopic(group))
	}
	for _, topic := range l.Topics {
		start("topic "+topic, admin.DeleteTopic(topic, admin.WholeCluster), topic)
	}
	return deletions.Wait()
}

package group

import (
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
)

// New returns the command with all others of this package below it.
func New(env command.Environment) *cobra.Command {
	return command.Group("group", "Manage consumer groups and their offsets", `  raftmq group list
  raftmq group lag billing
  raftmq group reset billing --to "2026-01-31 14:00" --dry-run`,
		newList(env), newDescribe(env), newLag(env), newReset(env), newCreate(env), newDelete(env), newPause(env), newResume(env), newUnsubscribe(env),
		newPrune(env))
}

// flags are those of all commands here.
type flags struct {
	command.Client
	command.Output
}

func (f *flags) add(cmd *cobra.Command, env command.Environment) {
	f.Client.Add(cmd, env)
	f.Output.Add(cmd)
}

// ask calls question until it is answered, and prints the answer.
func ask[T any](f *flags, cmd *cobra.Command, question func(context.Context, *cluster) (T, error), show func(T, io.Writer)) error {
	if err := f.Output.Check(); err != nil {
		return err
	}
	return f.With(cmd, func(ctx context.Context, c *client.Client) error {
		var answer T
		err := admin.Retry(ctx, c, func() (err error) {
			answer, err = question(ctx, newCluster(c))
			return err
		})
		if err != nil {
			return err
		}
		return f.Print(cmd, answer, func() { show(answer, cmd.OutOrStdout()) })
	})
}

func newList(env command.Environment) *cobra.Command {
	var f flags
	var all bool
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List consumer groups and their lag",
		Example: "  raftmq group list\n  raftmq group list -o json",
		Args:    command.Usage(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return ask(&f, cmd, func(ctx context.Context, c *cluster) ([]summary, error) { return c.list(ctx, all) }, func(groups []summary, out io.Writer) {
				rows := [][]string{{"GROUP", "CLIENTS", "TOPICS", "LAG", "RETRIES", "DEAD LETTERS", "ABANDONED"}}
				for _, g := range groups {
					rows = append(rows, []string{
						g.Group, strconv.Itoa(g.Clients), strconv.Itoa(g.Topics), number(g.Lag), number(g.Backlog.Retrying), number(g.Dead), number(g.Abandoned),
					})
				}
				command.Table(out, rows)
			})
		},
	}
	f.add(cmd, env)
	cmd.Flags().BoolVar(&all, "all", false, "include system consumer groups")
	return cmd
}

func newDescribe(env command.Environment) *cobra.Command {
	var f flags
	cmd := &cobra.Command{
		Use:     "describe GROUP",
		Short:   "Show the clients and subscriptions of a consumer group",
		Example: "  raftmq group describe billing",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ask(&f, cmd, func(ctx context.Context, c *cluster) (*description, error) { return c.describe(ctx, args[0]) }, (*description).print)
		},
	}
	f.add(cmd, env)
	cmd.ValidArgsFunction = f.CompleteGroups()
	return cmd
}

func newLag(env command.Environment) *cobra.Command {
	var f flags
	var topic string
	cmd := &cobra.Command{
		Use:     "lag GROUP",
		Short:   "Show a consumer group's lag per queue, in messages and time",
		Example: "  raftmq group lag billing\n  raftmq group lag billing --topic orders -o json",
		Args:    command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ask(&f, cmd, func(ctx context.Context, c *cluster) ([]queueLag, error) {
				return c.lagWithClients(ctx, args[0], topic)
			}, printLag)
		},
	}
	f.add(cmd, env)
	cmd.ValidArgsFunction = f.CompleteGroups()
	cmd.Flags().StringVar(&topic, "topic", "", "only this `TOPIC` (default: all topics that the consumer group has consumed)")
	f.CompleteTopicFlag(cmd, "topic")
	return cmd
}

func printLag(queues []queueLag, out io.Writer) {
	rows := [][]string{{"TOPIC", "BROKER", "QUEUE", "OFFSET", "MAX OFFSET", "LAG", "WAITS FOR", "CLIENT", "IN FLIGHT", "RETRYING", "REMOVED", "STATUS"}}
	for _, q := range queues {
		status := "-"
		if q.Abandoned {
			status = "abandoned"
		}
		rows = append(rows, []string{
			q.Topic, q.Broker, number(int64(q.Queue)), number(q.Offset), number(q.Max), number(q.Lag), waits(q.Seconds), command.OrDash(q.Client),
			number(q.Backlog.InFlight), number(q.Backlog.Retrying), number(q.Removed), status,
		})
	}
	command.Table(out, rows, "MAX OFFSET", "CLIENT", "OFFSET", "IN FLIGHT", "RETRYING", "WAITS FOR", "REMOVED")
}

func parts(b offset.Backlog) string {
	return fmt.Sprintf("%d ready, %d in flight, %d waiting for a retry", b.Ready, b.InFlight, b.Retrying)
}

func number(n int64) string { return strconv.FormatInt(n, 10) }

// waits shows how long a message has waited, "-" if there is none.
func waits(seconds float64) string {
	if seconds == 0 {
		return "-"
	}
	d := time.Duration(seconds * float64(time.Second))
	if d < time.Minute {
		return d.Round(100 * time.Millisecond).String()
	}
	return d.Round(time.Second).String()
}

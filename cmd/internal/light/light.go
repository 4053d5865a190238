package light

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
)

// New returns the command "raftmq light". consume is its command that prints messages.
func New(env command.Environment, consume *cobra.Command) *cobra.Command {
	return command.Group("light", "Inspect and delete lite topics and light queues", `  raftmq light list chat
  raftmq light describe chat/session-17
  raftmq light consume %LMQ%alice --count 10`, newList(env), newDescribe(env), consume, newDelete(env))
}

// query has the flags of the commands that print a page.
type query struct {
	client  command.Client
	output  command.Output
	request lightadmin.Request
}

func (q *query) add(cmd *cobra.Command, env command.Environment, rows string) {
	q.client.Add(cmd, env)
	q.client.AddBroker(cmd)
	q.output.Add(cmd)
	cmd.Flags().StringVar(&q.request.After, "after", "", "begin after `NAME`, the last of the "+rows+" of the previous page")
	cmd.Flags().IntVar(&q.request.Limit, "limit", lightadmin.LimitDefault, "print at most `N` "+rows)
}

func (q *query) run(cmd *cobra.Command, ask func(context.Context, []lightadmin.Source) ([]lightadmin.Missing, error)) error {
	if q.request.Limit < 1 || q.request.Limit > lightadmin.LimitMax {
		return command.Usagef("--limit %d: use 1 to %d", q.request.Limit, lightadmin.LimitMax)
	}
	if err := q.output.Check(); err != nil {
		return err
	}
	return q.client.With(cmd, func(ctx context.Context, c *client.Client) error {
		sources, err := lightadmin.Sources(ctx, c)
		if err != nil {
			return nameBroker(cmd, err)
		}
		missing, err := ask(ctx, sources)
		if err != nil || len(missing) == 0 {
			return err
		}
		var failures []error
		for _, m := range missing {
			failures = append(failures, fmt.Errorf("the answer lacks broker group %s: %s", m.Broker, m.Error))
		}
		return command.Unhealthyf("%w", errors.Join(failures...))
	})
}

func newList(env command.Environment) *cobra.Command {
	var q query
	cmd := &cobra.Command{
		Use:   "list [TOPIC]",
		Short: "List the lite topics or light queues of a parent topic, or of all",
		Args:  command.Usage(cobra.MaximumNArgs(1)),
		Long: `List lite topics and light queues by name, with one row for each broker group that has one. Lite topics are
named PARENT/NAME.

For a topic of type LITE, --prefix selects among the names of its lite topics; --prefix %LMQ% adds its light
queues. Otherwise --prefix selects light queues, and may leave out %LMQ%.`,
		Example: "  raftmq light list chat\n  raftmq light list chat --prefix session-1 --limit 20\n  raftmq light list events --after %LMQ%alice -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				q.request.Topic = args[0]
			}
			if q.request.After != "" {
				q.request.After = lightadmin.ParseName(q.request.After)
			}
			return q.run(cmd, func(ctx context.Context, sources []lightadmin.Source) ([]lightadmin.Missing, error) {
				l, err := lightadmin.ListAll(ctx, sources, q.request)
				if errors.Is(err, lightadmin.ErrNotFound) {
					err = admin.NoTopic(q.request.Topic)
				}
				if err != nil {
					return nil, err
				}
				return l.Missing, q.output.Print(cmd, l, func() { printListing(cmd, &l) })
			})
		},
	}

	q.add(cmd, env, "names")
	cmd.ValidArgsFunction = q.client.CompleteTopics()
	cmd.Flags().StringVar(&q.request.Prefix, "prefix", "", "only names that begin with `TEXT`")
	return cmd
}

func printListing(cmd *cobra.Command, l *lightadmin.Listing) {
	printQueues(cmd.OutOrStdout(), l.Queues)
	if l.Next != "" {
		fmt.Fprintf(cmd.ErrOrStderr(), "%d in all; for the next page, add --after %s\n", l.Total, command.Plain(lightadmin.FormatName(l.Next)))
	}
}

func printQueues(out io.Writer, queues []lightadmin.Listed) {
	rows := [][]string{{"NAME", "TOPIC", "BROKER", "MIN OFFSET", "MAX OFFSET", "MESSAGES", "IDLE"}}
	for _, q := range queues {
		idle := (time.Duration(q.SinceUseMillis) * time.Millisecond).Round(time.Second)
		rows = append(rows, []string{lightadmin.FormatName(q.Name), command.OrDash(q.Parent), q.Broker, number(q.MinOffset),
			number(q.MaxOffset), number(q.MaxOffset - q.MinOffset), idle.String()})
	}
	command.Table(out, rows)
}

func number(n int64) string { return strconv.FormatInt(n, 10) }

func errNoQueue(name string) error {
	return fmt.Errorf("there is no lite topic or light queue %s; raftmq light list shows them, and names a lite topic PARENT/NAME", lightadmin.FormatName(name))
}

func newDescribe(env command.Environment) *cobra.Command {
	var q query
	cmd := &cobra.Command{
		Use:     "describe NAME",
		Short:   "Show the offsets, consumer groups, lag and subscribers of a lite topic or light queue",
		Args:    command.Usage(cobra.ExactArgs(1)),
		Example: "  raftmq light describe chat/session-17\n  raftmq light describe %LMQ%alice -o json",
		RunE: func(cmd *cobra.Command, args []string) error {
			q.request.Topic = lightadmin.ParseName(args[0])
			return q.run(cmd, func(ctx context.Context, sources []lightadmin.Source) ([]lightadmin.Missing, error) {
				d, err := lightadmin.DescribeAll(ctx, sources, q.request)
				if errors.Is(err, lightadmin.ErrNotFound) {
					err = errNoQueue(q.request.Topic)
				}
				if err != nil {
					return nil, err
				}
				return d.Missing, q.output.Print(cmd, d, func() { printDescription(cmd, &d) })
			})
		},
	}
	q.add(cmd, env, "consumer groups")
	return cmd
}

func printDescription(cmd *cobra.Command, d *lightadmin.Description) {
	var queues []lightadmin.Listed
	consumers := [][]string{{"GROUP", "BROKER", "OFFSET", "LAG", "IN FLIGHT"}}
	subscribers := [][]string{{"SUBSCRIBER", "GROUP", "BROKER"}}
	for _, b := range d.Brokers {
		queues = append(queues, lightadmin.Listed{Broker: b.Broker, Queue: b.Queue})
		for _, c := range b.Consumers {
			consumers = append(consumers, []string{c.Group, b.Broker, number(c.Offset), number(c.Lag), strconv.Itoa(c.InFlight)})
		}
		for _, s := range b.Subscribers {
			subscribers = append(subscribers, []string{s.Client, s.Group, b.Broker})
		}
	}
	printQueues(cmd.OutOrStdout(), queues)
	for _, table := range [...][][]string{consumers, subscribers} {
		if len(table) > 1 {
			fmt.Fprintln(cmd.OutOrStdout())
			command.Table(cmd.OutOrStdout(), table)
		}
	}
	for _, b := range d.Brokers {
		if b.More {
			fmt.Fprintf(cmd.ErrOrStderr(), "for more consumer groups, add --broker %s --after %s\n", b.Broker, command.Plain(b.Consumers[len(b.Consumers)-1].Group))
		}
	}
}

// deletion is the JSON output of raftmq light delete.
type deletion struct {
	Name  string `json:"name"`
	Group string `json:"group,omitempty"` // whose offset was deleted, if the queue stays
}

func newDelete(env command.Environment) *cobra.Command {
	var f command.Client
	var group string
	var yes bool
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete a lite topic or light queue, or one consumer group's offset in it",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Delete a lite topic or a light queue with its consumer offsets, in every broker group. Its consumers do not get
the messages that they have not read; those stay in the parent topic. The next message creates it again.`,
		Example: "  raftmq light delete chat/session-17 --yes\n  raftmq light delete %LMQ%alice --group %LMQ%phone --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			r := lightadmin.Request{Topic: lightadmin.ParseName(args[0]), Group: group}
			what := command.Plain(lightadmin.FormatName(r.Topic))
			if group != "" {
				what = "the offset of " + command.Plain(group) + " in " + what
			} else if cmd.Flags().Changed("group") {
				return command.Usagef(`--group "": name a consumer group, or leave the flag out to delete the whole queue`)
			}
			if !yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), "Delete "+what+"?") {
				return command.Usagef("nothing deleted; answer y, or add --yes")
			}
			return f.With(cmd, func(ctx context.Context, c *client.Client) error {
				if err := refuseMissing(ctx, c, r.Topic, f.Timeout/4); err != nil { // brokers accept the deletion of a missing queue
					return nameBroker(cmd, err)
				}
				if err := lightadmin.DeleteAll(ctx, c, r); err != nil {
					return err
				}
				fmt.Fprintf(cmd.OutOrStdout(), "%s deleted\n", what)
				return command.PrintJSON(cmd, deletion{r.Topic, group})
			})
		},
	}

	f.Add(cmd, env)
	f.AddBroker(cmd)
	cmd.Flags().StringVar(&group, "group", "", "delete only the offset of this consumer `GROUP`")
	cmd.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return command.WithJSON(cmd)
}

// nameBroker makes the error for a cluster without broker groups name the one that --broker asks for.
func nameBroker(cmd *cobra.Command, err error) error {
	if name := cmd.Flag("broker").Value.String(); name != "" && errors.Is(err, admin.ErrNoBrokerGroups) {
		return client.ObjectBrokerGroup.NotFound(name, fmt.Errorf("no broker group %s is registered; see: raftmq cluster status", name))
	}
	return err
}

// refuseMissing returns an error if there is no broker group, or if every one says within a time that it lacks a light
// queue.
func refuseMissing(ctx context.Context, c *client.Client, queue string, within time.Duration) error {
	ctx, cancel := command.WithTimeout(ctx, within)
	defer cancel()
	sources, err := lightadmin.Sources(ctx, c)
	if err == nil {
		_, err = lightadmin.DescribeAll(ctx, sources, lightadmin.Request{Topic: queue, Limit: 1})
	}
	switch {
	case errors.Is(err, lightadmin.ErrNotFound):
		return errNoQueue(queue)
	case errors.Is(err, admin.ErrNoBrokerGroups):
		return err
	}
	return nil
}

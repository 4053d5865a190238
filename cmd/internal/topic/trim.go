package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/loss"
)

type topicTrimCommand struct {
	client    command.Client
	to, queue string
	dry, yes  bool

	scope admin.Scope
	moves admin.Trim
	lost  loss.Report
}

func newTopicTrim(env command.Environment) *cobra.Command {
	o := &topicTrimCommand{}
	cmd := &cobra.Command{
		Use:   "trim TOPIC --to WHERE",
		Short: "Delete the messages of a topic before a time or an offset",
		Args:  command.Usage(cobra.ExactArgs(1)),
		Long: `Delete the messages before WHERE, which is a time, an offset, last (all messages) or first (none), as in
raftmq group reset. Queues that do not contain the given offset are not changed. This cannot be undone.

Offsets keep their numbers, and consumer groups skip what they had not read. A queue is trimmed only up to its
first message that a pop consumer has received and not acknowledged. Retries, dead letters and scheduled messages
stay. All topics share one log, so the disk space returns when retention removes that part of it.`,
		Example: "  raftmq topic trim orders --to 2h --dry-run\n  raftmq topic trim orders --to 1200 --queue 3\n  raftmq topic trim orders --to last --yes",
		RunE: func(cmd *cobra.Command, args []string) error {
			o.scope.Topic = args[0]
			if o.to == "" {
				return command.Usagef("missing flag --to; use --to last, --to TIME or --to OFFSET")
			}
			to, err := admin.ParseTarget(o.to, time.Now())
			if err != nil {
				return command.Usagef("--to: %w", err)
			}
			if err := o.scope.ParseQueue(o.queue); err != nil {
				return command.Usagef("--queue: %w", err)
			}
			return o.client.Connect(func(c *client.Client) error { return o.run(cmd, c, to) })
		},
	}

	o.client.Add(cmd, env)
	o.client.AddBroker(cmd)
	cmd.ValidArgsFunction = o.client.CompleteTopics()
	cmd.Flags().StringVar(&o.to, "to", "", "`WHERE` the topic is to begin: first, last, a time or an offset")
	command.CompleteFlag(cmd, "to", "last")
	cmd.Flags().StringVar(&o.queue, "queue", "", "only this `QUEUE`: its number, or BROKER/NUMBER")
	cmd.Flags().BoolVar(&o.dry, "dry-run", false, "show what would be deleted")
	cmd.Flags().BoolVar(&o.yes, "yes", false, "do not ask for confirmation")
	return command.WithJSON(cmd)
}

func (o *topicTrimCommand) run(cmd *cobra.Command, c *client.Client, to admin.Target) error {
	ctx, cancel := command.WithTimeout(cmd.Context(), o.client.Timeout)
	defer cancel()
	if err := admin.Retry(ctx, c, func() error { return o.plan(ctx, c, to) }); errors.Is(err, admin.ErrNoOffset) {
		return command.Usagef("%w", err)
	} else if err != nil {
		return err
	}
	for _, item := range o.lost.Items {
		if item.Kind != loss.History && item.Kind != loss.NoGroup {
			fmt.Fprintf(cmd.ErrOrStderr(), "warning: among the messages to delete: %s\n", item)
		}
	}
	if o.dry || o.moves.Messages() == 0 {
		return o.print(cmd)
	}
	question := fmt.Sprintf("Delete %d messages of topic %s for good?", o.moves.Messages(), o.scope.Topic)
	if !o.yes && !command.Confirm(cmd.InOrStdin(), cmd.ErrOrStderr(), question) {
		return command.Usagef("nothing deleted; answer y, or add --yes")
	}
	return o.trim(cmd, c)
}

func (o *topicTrimCommand) plan(ctx context.Context, c *client.Client, to admin.Target) error {
	moves, err := admin.PlanTrim(ctx, c, o.scope, to)
	if (err == nil || errors.Is(err, admin.ErrNoOffset)) && o.scope.Broker == "" {
		err = cmp.Or(requireAllBrokers(ctx, c), err)
	}
	o.moves = moves
	if err != nil {
		return err
	} else if len(o.moves) == 0 {
		return admin.Definite(errors.New("there is no such queue; raftmq topic describe shows the existing queues"))
	}
	o.lost = loss.Report{}
	for broker, ends := range o.moves.Ends() {
		part, err := admin.CheckLoss(ctx, admin.RegisteredLeader(c, "", broker), loss.Query{
			Scope: loss.Below,
			Topic: o.scope.Topic,
			Ends:  ends,
		})
		if errors.Is(err, admin.ErrNoLossCheck) {
			return admin.Definite(fmt.Errorf("broker group %s cannot trim topics: %w", broker, err))
		} else if err != nil && !client.IsUnauthorized(err) { // the report needs another permission than the change
			return err
		}
		o.lost.Add(part)
	}
	return nil
}

// requireAllBrokers returns an error if routes may lack the queues of a broker group.
func requireAllBrokers(ctx context.Context, c *client.Client) error {
	missing, err := c.Admin().Unrouted(ctx, "")
	if err == nil && len(missing) > 0 {
		return fmt.Errorf("the topic may have queues in %s, of which no leader is registered; --broker selects one broker group", strings.Join(missing, ", "))
	}
	return err
}

// trim carries out the plan, and prints the offsets that the brokers have afterwards.
func (o *topicTrimCommand) trim(cmd *cobra.Command, c *client.Client) error {
	ends, planned := o.moves.Ends(), o.moves.Messages()
	leaders := admin.Leaders{Policy: admin.Policy{Retry: true, Timeout: o.client.Timeout}}
	for _, broker := range slices.Sorted(maps.Keys(ends)) {
		leaders.All = append(leaders.All, admin.RegisteredLeader(c, "", broker))
	}
	err := leaders.Change(cmd.Context(), o.moves.Apply(o.scope.Topic)).ChangeErr()
	if err == nil {
		err = o.print(cmd)
	}
	if left := planned - o.moves.Messages(); err == nil && left > 0 {
		return fmt.Errorf("%d messages stay, because pop consumers have not acknowledged the first of them; "+
			"wait or move the consumer group with raftmq group reset, and trim again", left)
	}
	return err
}

// trimmedQueue is one element of the JSON output of topic trim.
type trimmedQueue struct {
	Broker string `json:"broker"`
	Queue  int32  `json:"queue"`
	Before int64  `json:"before"` // the first offset
	After  int64  `json:"after"`
}

func (o *topicTrimCommand) print(cmd *cobra.Command) error {
	var queues []trimmedQueue
	rows := [][]string{{"BROKER", "QUEUE", "BEFORE", "AFTER", "MESSAGES"}}
	for _, m := range o.moves {
		q := trimmedQueue{m.Queue.Broker, m.Queue.ID, int64(m.Before), int64(m.Before) + m.Skipped()}
		queues, rows = append(queues, q), append(rows, []string{q.Broker, fmt.Sprint(q.Queue), fmt.Sprint(q.Before), fmt.Sprint(q.After), fmt.Sprint(m.Skipped())})
	}
	command.Table(cmd.OutOrStdout(), rows)
	outcome := "deleted"
	if o.dry {
		outcome = "would be deleted"
	}
	fmt.Fprintf(cmd.OutOrStdout(), "topic %s: %d messages %s\n", o.scope.Topic, o.moves.Messages(), outcome)
	return command.PrintJSON(cmd, queues)
}

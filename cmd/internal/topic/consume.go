package topic

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/when"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	consumeWait  = 5 * time.Second        // how long a broker may hold a pull
	consumePause = 200 * time.Millisecond // after a failed one
	beginMax     = 10 * time.Second       // how long no queue at all may be there to be read
)

type topicConsumeCommand struct {
	client   command.Client
	output   command.Output
	from     string
	count    int
	tags     string
	group    string
	timeout  time.Duration
	untilEnd bool
	last     int
	raw      *string // see printer
	queues   []string
	until    string

	scopes []admin.Scope // of --queue
	end    admin.Target  // of --until; the zero value is the present end
}

func newTopicConsume(env command.Environment) *cobra.Command {
	o := &topicConsumeCommand{}
	cmd := &cobra.Command{
		Use:   "consume TOPIC",
		Short: "Print the messages of a topic as they arrive",
		Long: `Print the messages of a topic until interrupted, until --count messages are printed, or until none has arrived
for --timeout (0 waits forever).

Without --group the command reads all queues and stores no offsets. With --group it joins that consumer group,
and commits only the messages that it has written.

--from takes first (or earliest), last (or latest), a time such as 2h or "2026-01-31 14:00", or an offset. An
offset applies to every queue; a queue that does not contain it is read from its nearest end.

--until-end and --last read what is stored now, and --until what is stored before a time or an offset; it waits for
a time that is yet to come. They fail if a broker group is down or the read is cut short, so exit code 0 means that
the output is complete.`,
		Example: `  raftmq topic consume orders --from first --count 10
  raftmq topic consume orders --from 15m
  raftmq topic consume orders --last 5
  raftmq topic consume orders --queue 0,3 --from 14:00 --until 14:05
  raftmq topic consume orders --until-end -o raw | jq .total
  raftmq topic consume orders --tags "paid || shipped" -o json
  raftmq topic consume orders --group billing`,
		Args: command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, args[0]) },
	}
	o.client.AddCluster(cmd, env)
	cmd.ValidArgsFunction = o.client.CompleteTopics()
	o.client.AddBroker(cmd)
	cmd.Flags().StringVarP(&o.output.Format, "output", "o", "table", "output `FORMAT`: table, json, csv, or raw for the bodies alone")
	command.CompleteFlag(cmd, "output", "table", "json", "csv", "raw")
	cmd.Flags().String("delimiter", `\n`, "`TEXT` after each body of -o raw, such as \\0; may be empty")
	cmd.Flags().BoolVarP(&o.untilEnd, "until-end", "e", false, "stop where the queues end now; --from then defaults to first")
	cmd.Flags().StringVar(&o.until, "until", "", "stop before `WHERE`, a time or an offset; --from then defaults to first")
	cmd.Flags().StringSliceVar(&o.queues, "queue", nil, "read only these `QUEUES`, separated by commas; each is a number, or BROKER/NUMBER")
	cmd.Flags().IntVar(&o.last, "last", 0, "print the newest `N` messages of the topic and stop; --until-end=false goes on")
	cmd.Flags().StringVar(&o.from, "from", "last", "`WHERE` to start if there is no stored offset: first, last, a time or an offset")
	command.CompleteFlag(cmd, "from", "first", "last")
	cmd.Flags().IntVar(&o.count, "count", 0, "stop after `N` messages")
	cmd.Flags().StringVar(&o.tags, "tags", "*", "`TAGS` to receive, e.g. \"a || b\"")
	cmd.Flags().StringVar(&o.group, "group", "", "consumer `GROUP` to join")
	cmd.Flags().DurationVar(&o.timeout, "timeout", 0, "stop when no message has arrived for this long")
	return cmd
}

// check validates the flags, and sets the defaults that depend on other flags.
func (o *topicConsumeCommand) check(cmd *cobra.Command) (err error) {
	given := cmd.Flags().Changed
	switch o.raw, err = parseDelimiter(cmd); {
	case given("last") && o.last < 1:
		return command.Usagef("--last %d: must be at least 1", o.last)
	case given("last") && o.group != "":
		return command.Usagef("--last cannot be used with --group, which continues at its offsets")
	case o.output.Format == "raw":
		o.raw = cmp.Or(o.raw, new("\n"))
	case o.output.Format != "csv" && o.output.Check() != nil:
		return command.Usagef("--output %s: use table or json, csv, or raw for the bodies alone", o.output.Format)
	case o.raw != nil:
		return command.Usagef("--delimiter needs -o raw")
	}
	if err = cmp.Or(err, o.parseQueues(cmd), o.parseUntil(cmd)); err != nil {
		return err
	}
	if (o.untilEnd || o.last > 0) && !given("from") {
		o.from = "first"
	}
	o.untilEnd = o.untilEnd || o.last > 0 && !given("until-end")
	return nil
}

func (o *topicConsumeCommand) parseQueues(cmd *cobra.Command) error {
	switch given := cmd.Flags().Changed("queue"); {
	case given && o.group != "":
		return command.Usagef("--queue cannot be used with --group, whose members share all queues")
	case given && (len(o.queues) == 0 || slices.Contains(o.queues, "")):
		return command.Usagef("--queue: a queue is missing; use its number, or BROKER/NUMBER")
	}
	o.scopes = make([]admin.Scope, len(o.queues))
	for i, text := range o.queues {
		if err := o.scopes[i].ParseQueue(strings.TrimSpace(text)); err != nil {
			return command.Usagef("--queue: %w", err)
		}
	}
	return nil
}

func (o *topicConsumeCommand) parseUntil(cmd *cobra.Command) (err error) {
	if !cmd.Flags().Changed("until") {
		return nil
	}
	if cmd.Flags().Changed("until-end") {
		return command.Usagef("--until cannot be used with --until-end")
	}
	o.untilEnd = true
	if o.end, err = admin.ParseTarget(o.until, time.Now()); errors.Is(err, admin.ErrFuture) {
		if o.group != "" || o.last > 0 {
			return command.Usagef("--until: with --group or --last, the time must have passed")
		}
		o.end.Time, err = when.Parse(o.until, time.Now())
	}
	if err != nil {
		return command.Usagef("--until: %w", err)
	}
	return nil
}

// selectQueues returns the queues of a route that --queue names, or all without the flag.
func (o *topicConsumeCommand) selectQueues(route *client.Route) ([]client.Queue, error) {
	names := func(s admin.Scope, q client.Queue) bool {
		return s.QueueID == q.ID && (s.Broker == "" || s.Broker == q.Broker)
	}
	for i, s := range o.scopes {
		if !slices.ContainsFunc(route.ReadQueues(), func(q client.Queue) bool { return names(s, q) }) {
			return nil, command.Usagef("--queue %s: topic %s has no such queue that may be read; see: raftmq topic describe %[2]s",
				o.queues[i], shell.Quote(route.Topic))
		}
	}
	return slices.DeleteFunc(slices.Clone(route.ReadQueues()), func(q client.Queue) bool {
		return len(o.scopes) > 0 && !slices.ContainsFunc(o.scopes, func(s admin.Scope) bool { return names(s, q) })
	}), nil
}

func (o *topicConsumeCommand) run(cmd *cobra.Command, topic string) error {
	if err := o.check(cmd); err != nil {
		return err
	}
	if o.group != "" && cmd.Flags().Changed("broker") {
		return command.Usagef("--broker cannot be used with --group, whose members share all queues")
	}
	from, err := admin.ParseTarget(o.from, time.Now())
	if err != nil {
		return command.Usagef("--from: %w", err)
	}
	endsEarlier := o.end.Offset < from.Offset || (!o.end.Time.IsZero() && o.end.Time.Before(from.Time))
	if from.ByOffset == o.end.ByOffset && endsEarlier {
		return command.Usagef("--until %s is before --from %s", o.until, o.from)
	}
	if from.ByOffset && o.group != "" {
		return command.Usagef("--from OFFSET cannot be used with --group; set the offsets with: raftmq group reset %s --topic %s --to %s",
			shell.Quote(o.group), shell.Quote(topic), shell.Quote(o.from))
	}
	ctx, cancel := command.WhileWritable(cmd.Context())
	defer cancel()
	return o.client.Connect(func(c *client.Client) error {
		if from == (admin.Target{}) && !o.untilEnd && command.IsTerminal(cmd.OutOrStdout()) {
			fmt.Fprintln(cmd.ErrOrStderr(), "waiting for new messages; use --from first to include existing ones; press Ctrl-C to stop")
		}
		p := newPrinter(ctx, cmd, o.output.Format == "json", o.count, o.timeout, cancel)
		defer p.idle.Stop()
		switch p.csv, p.raw, p.group = o.output.Format == "csv", o.raw, o.group; {
		case o.group != "":
			return o.join(ctx, c, p, topic, from)
		case o.untilEnd || o.last > 0:
			return o.pullStored(ctx, c, p, topic, from)
		}
		return o.pullAll(ctx, c, p, topic, from)
	})
}

// consumeRoute looks up the topic's route. Both --timeout and a signal cancel ctx, so a cancellation means only that no answer has arrived.
func consumeRoute(ctx context.Context, c *client.Client, topic string) (*client.Route, error) {
	route, err := c.Route(ctx, topic)
	if errors.Is(err, context.Canceled) {
		return nil, fmt.Errorf("route of topic %s: %w", topic, client.ErrNoNameServer)
	}
	return route, err
}

// noteNewGroup says so if a consumer group does not exist, and returns an error if a broker is known not to create it.
func noteNewGroup(ctx context.Context, c *client.Client, p *printer, group string) error {
	ctx, cancel := command.WithTimeout(ctx, time.Second)
	defer cancel()
	_, missing := c.Admin().Group(ctx, group)
	if !errors.Is(missing, client.ErrNoGroup) || message.IsSystemGroup(group) {
		return nil
	}
	if leaders, err := c.Admin().Leaders(ctx, ""); err == nil {
		if settings, _ := c.Admin().BrokerConfig(ctx, leaders[0]); settings["autoCreateSubscriptionGroup"] == "false" {
			return missing
		}
	}
	fmt.Fprintf(p.warn, "consumer group %s does not exist yet%s\n", group, command.SuggestFrom(c, client.ObjectGroup, group))
	return nil
}

// join consumes as a member of a group.
func (o *topicConsumeCommand) join(ctx context.Context, c *client.Client, p *printer, topic string, from admin.Target) error {
	route, err := consumeRoute(ctx, c, topic)
	if err != nil { // which the consumer would wait for without a word
		return err
	}
	for _, q := range route.ReadQueues() {
		if _, _, err := c.CommittedOffset(ctx, o.group, q); client.IsUnauthorized(err) { // so it would
			return err
		} else if err != nil {
			p.warnRetry(err)
		}
	}
	if err := noteNewGroup(ctx, c, p, o.group); err != nil {
		return err
	}
	start := client.FromTime
	switch {
	case from.IsFirst():
		start = client.FromFirst
	case from.Time.IsZero():
		start = client.FromLast
	}
	options := client.ConsumerOptions{
		Group:         o.group,
		Subscriptions: []client.Subscription{{Topic: topic, Tags: o.tags}},
		From:          start,
		FromTime:      from.Time,
		Handle:        p.handle,
		BeforeCommit:  func() error { return command.Sync(p.out) },
		Failed:        p.warnRetry,
	}
	if o.untilEnd {
		r, err := o.newRangeReader(ctx, c, topic, from)
		if err == nil {
			err = r.runUntilEnd(ctx, options)
		}
		return p.outcomeAtEnd(err)
	}
	consumer, err := c.NewPushConsumer(options)
	if err != nil {
		return err
	}
	return p.outcome(consumer.Run(ctx))
}

// pullStored prints what is stored now. After --last it may go on with the messages that arrive.
func (o *topicConsumeCommand) pullStored(ctx context.Context, c *client.Client, p *printer, topic string, from admin.Target) error {
	r, err := o.newRangeReader(ctx, c, topic, from)
	if err == nil && o.last > 0 {
		err = r.printLast(ctx, p, o.last)
	} else if err == nil {
		err = r.printUntilEnd(ctx, p)
	}
	if err != nil || o.untilEnd {
		return p.outcomeAtEnd(err)
	}
	return o.follow(ctx, c, p, r.queues, func(i int) admin.Target { return admin.Target{ByOffset: true, Offset: r.ranges[i].Max} })
}

// pullAll reads every queue of the topic on a goroutine of its own.
func (o *topicConsumeCommand) pullAll(ctx context.Context, c *client.Client, p *printer, topic string, from admin.Target) error {
	route, err := consumeRoute(ctx, c, topic)
	if err != nil {
		return err
	}
	queues, err := o.selectQueues(route)
	if err != nil {
		return err
	}
	return o.follow(ctx, c, p, queues, func(int) admin.Target { return from })
}

// follow prints the messages of queues as they arrive. from says where the queue with an index starts.
func (o *topicConsumeCommand) follow(ctx context.Context, c *client.Client, p *printer, queues []client.Queue, from func(int) admin.Target) error {
	consumer := c.NewPullConsumer(message.ToolsConsumerGroup)
	errs := make([]error, len(queues))
	var wg sync.WaitGroup
	for i, q := range queues {
		wg.Go(func() { errs[i] = o.pull(ctx, c, consumer, p, q, from(i)) })
	}
	wg.Wait()
	return p.outcome(errors.Join(slices.CompactFunc(errs, sameText)...))
}

// sameText reports whether two errors say the same, as those of all queues do when a user may not read a topic.
func sameText(a, b error) bool {
	var first, second *client.ResponseError
	if errors.As(a, &first) && errors.As(b, &second) { // whichever brokers they are from
		return first.Code == second.Code && first.Remark == second.Remark
	}
	return a != nil && b != nil && a.Error() == b.Error()
}

// pull prints the messages of one queue until ctx ends. A failed pull is repeated: a new leader may be on its way.
func (o *topicConsumeCommand) pull(ctx context.Context, c *client.Client, consumer *client.PullConsumer, p *printer, q client.Queue, from admin.Target) error {
	at, err := p.begin(ctx, func() (offset.Queue, error) { return from.Nearest(ctx, c, q) }, func() { c.ForgetRoute(q.Topic) })
	if err != nil {
		return err
	}
	for ctx.Err() == nil {
		r := client.NewPullRequest(q, at)
		r.Tags, r.Wait = o.tags, consumeWait
		got, err := consumer.Pull(ctx, r)
		if client.IsUnauthorized(err) {
			return err
		}
		if err != nil {
			p.warnRetry(err)
			if !pause(ctx, consumePause) {
				return nil
			}
			continue
		}
		for _, m := range got.Messages {
			if !p.print(q, m) {
				return nil
			}
		}
		at = got.Next
	}
	return nil
}

// begin is the first offset of a queue to read, asked for until it is known. It gives up after beginMax unless other queues are read.
func (p *printer) begin(ctx context.Context, ask func() (offset.Queue, error), again func()) (offset.Queue, error) {
	limit, cancel := command.WithTimeout(ctx, beginMax)
	defer cancel()
	for {
		at, err := ask()
		if err == nil {
			p.reading.Store(true)
		}
		if err == nil || client.IsUnauthorized(err) || ctx.Err() != nil || !p.reading.Load() && limit.Err() != nil {
			return at, err
		}
		p.warnRetry(err)
		again()
		pause(ctx, consumePause)
	}
}

// pause waits and reports whether ctx goes on.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

package topic

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/message"
)

type topicProduceCommand struct {
	client       command.Client
	output       command.Output
	messages     []string
	count        int
	tag          string
	keys         keyList
	delay        int
	priority     int32
	liteTopic    string
	lightQueues  []string
	properties   propertyList
	messageGroup string
	queueID      int32

	queue *client.Queue // nil if any will do
	route *client.Route // by which queue was chosen; nil if the topic had none
	asked time.Time     // when the route was last asked for
}

func newTopicProduce(env command.Environment) *cobra.Command {
	o := &topicProduceCommand{properties: propertyList{}}
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Send messages from -m, or one per line of standard input",
		Long: `Send messages sequentially and print where each is stored. A failed send is retried until --timeout, including
during a leader election; a raftmq broker group de-duplicates the retries. Blank lines are skipped, because a
message needs a body. A byte order mark at the start of the input is removed, and UTF-16 that has one is sent
as UTF-8. Other input is sent byte for byte.

The messages of a --message-group go to the queue that gRPC producers use for it. In an ordered or compacted
topic, --key chooses the queue too. If the topic's producers have a selector of their own, use --queue.`,
		Example: `  raftmq topic produce orders -m hello
  raftmq topic produce orders -m hello --count 100 --tag paid --key order-17
  raftmq topic produce chat -m hello --lite-topic session-17
  raftmq topic produce events -m hello --light-queue alice,bob
  seq 1000 | raftmq topic produce orders`,
		Args: command.Usage(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error { return o.run(cmd, args[0]) },
	}
	o.client.Add(cmd, env)
	o.client.AddBroker(cmd)
	cmd.ValidArgsFunction = o.client.CompleteTopics()
	o.output.Add(cmd)
	cmd.Flags().StringArrayVarP(&o.messages, "message", "m", nil, "`BODY` of a message; may be repeated")
	cmd.Flags().IntVar(&o.count, "count", 1, "send each message `N` times")
	cmd.Flags().StringVar(&o.tag, "tag", "", "`TAG` of the messages")
	cmd.Flags().Var(&o.keys, "key", "`KEYS` of the messages, separated by commas; put a key that contains a comma in double quotes")
	cmd.Flags().StringVar(&o.messageGroup, "message-group", "", "message `GROUP`, whose messages are consumed in order")
	cmd.Flags().Int32Var(&o.queueID, "queue", 0, "send to queue `ID`; add --broker if the topic is in several broker groups")
	cmd.Flags().IntVar(&o.delay, "delay-level", 0, "delay `LEVEL` of the messages (1: 1s, 2: 5s, …)")
	cmd.Flags().Int32Var(&o.priority, "priority", 0, "`PRIORITY` of the messages in a topic of type PRIORITY; higher is more urgent")
	cmd.Flags().StringVar(&o.liteTopic, "lite-topic", "", "`NAME` of the messages' lite topic in a topic of type LITE")
	cmd.Flags().StringSliceVar(&o.lightQueues, "light-queue", nil, "`NAMES` of the light queues that list the messages, separated by commas; %LMQ% may be left out")
	cmd.Flags().Var(&o.properties, "property", "message property as `NAME=VALUE`; may be repeated")
	return cmd
}

func (o *topicProduceCommand) run(cmd *cobra.Command, topic string) error {
	if o.count < 1 {
		return command.Usagef("--count %d: must be at least 1", o.count)
	}
	if slices.Contains(o.messages, "") {
		return command.Usagef(`-m "": a message needs a body`)
	}
	if o.priority < 0 {
		return command.Usagef("--priority %d: use 0 or more", o.priority)
	}
	if cmd.Flags().Changed("priority") {
		o.properties[message.PropertyPriority] = strconv.Itoa(int(o.priority))
	}
	if o.queueID < 0 {
		return command.Usagef("--queue %d: use 0 or more", o.queueID)
	}
	if o.liteTopic != "" && (o.messageGroup != "" || cmd.Flags().Changed("queue")) {
		return command.Usagef("--lite-topic chooses the queue, so it cannot be combined with --message-group or --queue")
	}
	if o.messageGroup != "" {
		o.properties[message.PropertyShardingKey] = o.messageGroup
	}
	if err := o.addLightProperties(cmd); err != nil {
		return err
	}
	if err := o.output.Check(); err != nil {
		return err
	}
	ctx, cancel := command.WithSignals(cmd.Context())
	defer cancel()
	return o.client.Connect(func(c *client.Client) error {
		p := c.NewProducer(client.ProducerOptions{RetryFor: o.client.Timeout, Timeout: min(time.Second, o.client.Timeout)})
		if err := o.chooseQueue(ctx, cmd, c, topic); err != nil {
			return err
		}
		if len(o.messages) == 0 && command.IsTerminal(cmd.InOrStdin()) {
			fmt.Fprintln(cmd.ErrOrStderr(), "each line is sent as a message; press Ctrl-D to finish")
		}
		blank := 0
		defer func() {
			if blank > 0 {
				fmt.Fprintf(cmd.ErrOrStderr(), "blank lines skipped: %d; a message needs a body\n", blank)
			}
		}()
		return o.bodies(ctx, cmd.InOrStdin(), func(body string) error {
			if body == "" { // which brokers refuse
				blank++
				return nil
			}
			for range o.count {
				if err := o.chooseQueue(ctx, cmd, c, topic); err != nil {
					return err
				}
				if err := o.send(ctx, cmd, p, topic, body); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// choiceAge is how long a chosen queue is used without a look at the route. A resize pauses its topic for much longer.
const choiceAge = 10 * time.Second

// mustChoose reports whether the topic has got its first route or another fixed layout. Nothing else, such as a broker
// group that is missing from the route, may move a key.
func (o *topicProduceCommand) mustChoose(ctx context.Context, c *client.Client, topic string) bool {
	first := o.asked.IsZero()
	if o.route != nil && time.Since(o.asked) < choiceAge {
		return false
	}
	ctx, cancel := command.WithTimeout(ctx, o.client.Timeout)
	defer cancel()
	route, err := c.RefreshRoute(ctx, topic)
	if o.asked = time.Now(); err != nil || o.route != nil && route.FixedLayout == o.route.FixedLayout {
		return first
	}
	o.route = route
	return true
}

// chooseQueue keeps o.queue up to date.
func (o *topicProduceCommand) chooseQueue(ctx context.Context, cmd *cobra.Command, c *client.Client, topic string) (err error) {
	anyQueue := len(o.keys) == 0 && len(o.properties) == 0 && !cmd.Flags().Changed("queue")
	if anyQueue || !o.mustChoose(ctx, c, topic) {
		return nil
	}
	ctx, cancel := command.WithTimeout(ctx, o.client.Timeout)
	defer cancel()
	o.queue = &client.Queue{Topic: topic, ID: o.queueID}
	switch {
	case o.liteTopic != "":
		*o.queue, err = lightadmin.HomeQueue(ctx, c, topic, o.liteTopic)
	case cmd.Flags().Changed("queue"):
		route, err := c.Route(ctx, topic)
		if err != nil {
			return err
		}
		if len(route.Brokers) != 1 || strings.Contains(route.FixedLayout, ";") && !cmd.Flags().Changed("broker") {
			return command.Usagef("--queue: topic %s is in several broker groups; name one with --broker", topic)
		}
		if b := route.Brokers[0]; o.queueID >= max(b.ReadQueues, b.WriteQueues) {
			return command.Usagef("--queue %d: topic %s has %d queues in broker group %s, counted from 0", o.queueID, topic, max(b.ReadQueues, b.WriteQueues), b.Name)
		}
		o.queue.Broker = route.Brokers[0].Name
	default:
		m := client.Message{Topic: topic, Keys: o.keys, Properties: o.properties}
		o.queue, err = admin.KeyQueue(ctx, c, &m)
		o.properties = m.Properties
		if o.queue != nil && cmd.Flags().Changed("broker") {
			if route, _ := c.Route(ctx, topic); route != nil && len(route.Brokers) == 1 && route.Brokers[0].Name != o.queue.Broker {
				return command.Usagef("--broker: the key belongs in broker group %s; leave the flag out, or add --queue", o.queue.Broker)
			}
		}
	}
	return err
}

// bodies calls do for each -m, or for each line of in until ctx ends.
func (o *topicProduceCommand) bodies(ctx context.Context, in io.Reader, do func(string) error) error {
	for _, m := range o.messages {
		if err := do(m); err != nil {
			return err
		}
	}
	if len(o.messages) > 0 {
		return nil
	}
	lines, failed := readLines(ctx, in)
	for {
		select {
		case <-ctx.Done():
			return nil
		case line, more := <-lines:
			if !more {
				return <-failed
			}
			if err := do(line); err != nil {
				return err
			}
		}
	}
}

// lineMax is above limits.message_size, whatever that is set to.
const lineMax = 8 << 20

// readLines sends the lines of in, then closes lines and sends the error, nil at the end of in. It reads on a goroutine of its own, which
// nobody waits for: a read from a terminal cannot be ended, and Ctrl-C has to end the command.
func readLines(ctx context.Context, in io.Reader) (<-chan string, <-chan error) {
	lines, failed := make(chan string), make(chan error, 1)
	go func() {
		s, line := bufio.NewScanner(asUTF8(in)), 1
		s.Buffer(nil, lineMax)
		defer func() {
			err := s.Err()
			if errors.Is(err, bufio.ErrTooLong) {
				err = fmt.Errorf("line %d is longer than %d MiB and was not sent; the lines before it were sent", line, lineMax>>20)
			}
			failed <- err
			close(lines)
		}()
		for ; s.Scan(); line++ {
			select {
			case lines <- s.Text():
			case <-ctx.Done():
				return
			}
		}
	}()
	return lines, failed
}

// sentView is the JSON line of a message that was stored.
type sentView struct {
	Broker   string `json:"broker"`
	Queue    int32  `json:"queue"`
	Offset   int64  `json:"queue_offset"`
	ID       string `json:"msg_id"`
	OffsetID string `json:"offset_msg_id"`
}

func (o *topicProduceCommand) send(ctx context.Context, cmd *cobra.Command, p *client.Producer, topic, body string) error {
	ctx, cancel := command.WithTimeout(ctx, o.client.Timeout+time.Second)
	defer cancel()
	send := p.Send
	if o.queue != nil {
		send = func(ctx context.Context, m *client.Message) (client.SendResult, error) {
			return p.SendTo(ctx, *o.queue, m)
		}
	}
	r, err := send(ctx, &client.Message{Topic: topic, Body: []byte(body), Tags: o.tag, Keys: o.keys, DelayLevel: o.delay, Properties: o.properties})
	if err != nil {
		return err
	}
	v := sentView{r.Queue.Broker, r.Queue.ID, int64(r.QueueOffset), r.UniqueID, r.OffsetID}
	if o.output.Format == "json" {
		return json.NewEncoder(cmd.OutOrStdout()).Encode(v)
	}
	status := map[int32]string{0: "SEND_OK", 10: "FLUSH_DISK_TIMEOUT", 11: "SLAVE_NOT_AVAILABLE", 12: "FLUSH_SLAVE_TIMEOUT"}[r.Code]
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s broker=%s queue=%d offset=%d msgId=%s\n", command.OrDash(status), v.Broker, v.Queue, v.Offset, strings.TrimSpace(v.ID))
	return err
}

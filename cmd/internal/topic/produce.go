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

	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

type topicProduceCommand struct {
	client      command.Client
	output      command.Output
	messages    []string
	count       int
	tag         string
	keys        keyList
	delay       int
	priority    int32
	liteTopic   string
	lightQueues []string
	properties  map[string]string

	queue *client.Queue // of the key if the topic is compacted, or of the lite topic
}

func newTopicProduce(env command.Environment) *cobra.Command {
	o := &topicProduceCommand{}
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Send messages from -m, or one per line of standard input",
		Long: `Send messages sequentially and print where each is stored. A failed send is retried until --timeout, including
during a leader election; a raftmq broker group de-duplicates the retries. Blank lines are skipped, because a
message needs a body. A byte order mark at the start of the input is removed, and UTF-16 that has one is sent
as UTF-8. Other input is sent byte for byte.

In a compacted topic, --key chooses the queue as Java's SelectMessageQueueByHash does.`,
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
	cmd.Flags().IntVar(&o.delay, "delay-level", 0, "delay `LEVEL` of the messages (1: 1s, 2: 5s, …)")
	cmd.Flags().Int32Var(&o.priority, "priority", 0, "`PRIORITY` of the messages in a topic of type PRIORITY; higher is more urgent")
	cmd.Flags().StringVar(&o.liteTopic, "lite-topic", "", "`NAME` of the messages' lite topic in a topic of type LITE")
	cmd.Flags().StringSliceVar(&o.lightQueues, "light-queue", nil, "`NAMES` of the light queues that list the messages, separated by commas; %LMQ% may be left out")
	cmd.Flags().StringToStringVar(&o.properties, "property", nil, "message property as `NAME=VALUE`; may be repeated")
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
		if o.properties == nil {
			o.properties = map[string]string{}
		}
		o.properties[message.PropertyPriority] = strconv.Itoa(int(o.priority))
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
		if len(o.keys) > 0 {
			o.queue = o.queueOfKey(ctx, c, topic)
		}
		if err := o.chooseLiteQueue(ctx, c, topic); err != nil {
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
				if err := o.send(ctx, cmd, p, topic, body); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// queueOfKey returns the queue to which --key belongs if the topic is compacted, and otherwise nil. A topic of which no broker tells counts as compacted,
// because a key in the wrong queue would stay there for ever.
func (o *topicProduceCommand) queueOfKey(ctx context.Context, c *client.Client, topic string) *client.Queue {
	ctx, cancel := command.WithTimeout(ctx, o.client.Timeout)
	defer cancel()
	route, err := c.Route(ctx, topic)
	if err != nil { // the send creates the topic, or fails too
		return nil
	}
	layout := topicattr.Layout{}
	for _, b := range route.Brokers {
		layout[b.Name] = b.WriteQueues
		if addr, ok := route.Leader(b.Name); ok {
			if t, err := c.Admin().TopicAt(ctx, addr, topic); err == nil && t != nil && !compacted.Is(t.Attributes) {
				return nil
			}
		}
	}
	if fixed, _ := topicattr.ParseLayout(route.FixedLayout); fixed != nil {
		layout = fixed
	}
	var queues []client.Queue
	for _, group := range layout.Groups() {
		for id := range layout[group] {
			queues = append(queues, client.Queue{Topic: topic, Broker: group, ID: id})
		}
	}
	if len(queues) == 0 {
		return nil
	}
	n := int(message.HashCode(strings.Join(o.keys, " "))) % len(queues)
	return &queues[max(n, -n)]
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

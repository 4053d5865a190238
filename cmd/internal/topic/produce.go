package topic

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/invocation"
	"github.com/raftmq/raftmq/internal/msgformat"
	"github.com/raftmq/raftmq/internal/units"
	"github.com/raftmq/raftmq/internal/usertext"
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
	keepQueue    bool
	delayTime    string
	input        string
	delimiter    *string // nil for the ends of lines
	encoding     usertext.Encoding

	blank  int             // lines that were skipped
	warned map[string]bool // the fields and reasons that a warning has named
}

func newTopicProduce(env command.Environment) *cobra.Command {
	o := &topicProduceCommand{properties: propertyList{}, warned: map[string]bool{}}
	cmd := &cobra.Command{
		Use:   "produce TOPIC",
		Short: "Send messages from -m, or one per line of standard input",
		Long: `Send messages and print where each is stored, in the order of the input. A failed send is retried until --timeout,
also during a leader election or over a quota; a raftmq broker group de-duplicates the retries. Blank lines are
skipped, because a message needs a body. A byte order mark at the start of the input is removed, and UTF-16 that has
one is sent as UTF-8, as is text in another --encoding. Lines end with LF or CR LF, or with CR in a text without any
LF. With --delimiter nothing is converted, unless --encoding is given. If standard input is a regular file, all of it
is checked before the first message is sent.

--input json and --input csv read what topic consume, topic extract, dlq and the console write. Each copy keeps the
body, tag, keys, flag and properties, unless an option replaces them. It gets a new message id, and is not delayed
or part of a transaction again. A body that is a JSON object, array or number is sent as its JSON text. CSV needs a
header with the column body; a column properties.NAME is a property, and others are left out with a warning.
A message without its old id and position is no copy: a property such as DELAY delays it, unless you add --delay 0s.

Messages are sent in batches, to several queues at once. Those with the same keys share a queue, and each queue gets
its messages in the order of the input. The printed lines always stand for the first messages of the input, so a
script can count them and resume after a failure or Ctrl-C. The command stops at a message that is refused. If a broker
group fails instead, others may have stored later messages, which the error lists. Blank lines are not
messages, so leave them out when you count.

The messages of a --message-group go to the queue that gRPC producers use for it. In an ordered or compacted
topic, --key chooses that queue too. If the topic's producers have a selector of their own, use --queue.`,
		Example: `  raftmq topic produce orders -m hello
  raftmq topic produce orders -m hello --count 100 --tag paid --key order-17
  raftmq topic produce chat -m hello --lite-topic session-17
  raftmq topic produce events -m hello --light-queue alice,bob
  raftmq topic consume orders --until-end -o json | raftmq topic produce copy --input json
  raftmq dlq export billing | jq '.body |= ascii_downcase' | raftmq topic produce orders --input json
  raftmq topic produce orders --input csv --encoding gbk <orders.csv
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
	cmd.Flags().StringVar(&o.delayTime, "delay", "", "deliver the messages after `DURATION`, such as 90s or 2h; 0s ignores the delay properties of the input")
	cmd.Flags().StringVarP(&o.input, "input", "i", "raw", "input `FORMAT`: raw bodies, or json or csv as other commands print it")
	command.CompleteFlag(cmd, "input", "raw", "json", "csv")
	command.AddEncoding(cmd)
	cmd.Flags().String("delimiter", "", "`TEXT` between raw bodies, such as \\0; empty: the whole input is one message (default: the end of a line)")
	cmd.Flags().BoolVar(&o.keepQueue, "keep-queue", false, "send each message to the broker group and queue that its JSON names")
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
	if !cmd.Flags().Changed("queue") {
		o.queueID = -1
	}
	for name, value := range map[string]string{
		message.PropertyShardingKey: o.messageGroup, message.PropertyTags: o.tag, message.PropertyKeys: strings.Join(o.keys, " "),
	} {
		if value != "" {
			o.properties[name] = value
		}
	}
	if err := o.addLightProperties(cmd); err != nil {
		return err
	}
	if err := o.output.Check(); err != nil {
		return err
	}
	if err := cmp.Or(o.checkInput(cmd), o.addDelay()); err != nil {
		return err
	}
	ctx, cancel := invocation.WithSignals(cmd.Context())
	defer cancel()
	return o.client.Connect(func(c *client.Client) error { return o.sendAll(ctx, cmd, c, topic) })
}

func (o *topicProduceCommand) checkInput(cmd *cobra.Command) (err error) {
	o.encoding = command.Encoding(cmd)
	switch o.delimiter, err = parseDelimiter(cmd); {
	case o.encoding != "" && len(o.messages) > 0:
		return command.Usagef("--encoding is for standard input, and cannot be combined with -m")
	case !slices.Contains([]string{"raw", "json", "csv"}, o.input):
		return command.Usagef("--input %s: use raw, json or csv", o.input)
	case o.delimiter != nil && (o.input != "raw" || len(o.messages) > 0):
		return command.Usagef("--delimiter cannot be combined with -m, or with --input json or csv")
	case o.keepQueue && (o.input == "raw" || cmd.Flags().Changed("queue")):
		return command.Usagef("--keep-queue needs --input json or csv, and cannot be combined with --queue")
	}
	return err
}

func (o *topicProduceCommand) addDelay() error {
	if o.delayTime == "" {
		return nil
	}
	switch delay, err := units.ParseDuration(o.delayTime); {
	case err != nil:
		return command.Usagef("--delay %s: use a duration such as 90s, 2h or 1d: %w", o.delayTime, err)
	case o.delay != 0:
		return command.Usagef("--delay cannot be combined with --delay-level")
	case delay > 0:
		o.properties[message.PropertyTimerDelayMillis] = strconv.FormatInt(max(delay.Milliseconds(), 1), 10)
	}
	return nil
}

func (o *topicProduceCommand) sendAll(ctx context.Context, cmd *cobra.Command, c *client.Client, topic string) error {
	queues := &chooser{client: c, topic: topic, broker: cmd.Flag("broker").Value.String(), timeout: o.client.Timeout, next: rand.IntN(1 << 20)}
	if err := queues.checkTopic(ctx, cmd, o.keepQueue || cmd.Flags().Changed("queue")); err != nil {
		return err
	}
	if _, err := o.compose(ctx, queues, record{Draft: msgformat.Draft{Queue: -1}}); err != nil { // wrong flags fail before any input is read
		return err
	}
	o.warnOfDoubts(cmd, "", msgformat.PropertyDoubts(o.properties))
	if err := o.checkFile(ctx, cmd, c); err != nil {
		return err
	}
	if len(o.messages) == 0 && command.IsTerminal(cmd.InOrStdin()) {
		fmt.Fprintln(cmd.ErrOrStderr(), "each line is sent as a message; press Ctrl-D to finish")
	}
	defer func() {
		if o.blank > 0 {
			fmt.Fprintf(cmd.ErrOrStderr(), "blank lines skipped: %d; a message needs a body\n", o.blank)
		}
	}()
	input, s := startReading(ctx, o.reader(cmd.InOrStdin()), o.count), newSender(c, o.client.Timeout)
	sending, cancel := withGrace(ctx, interruptGrace)
	defer cancel()
	var accepted precedents
	for {
		records := input.take(ctx, s.window)
		if len(records) == 0 {
			return nil
		}
		for _, r := range records {
			o.warn(cmd, r)
		}
		for len(records) > 0 {
			n := accepted.nextRound(records)
			if err := o.sendRound(sending, cmd.OutOrStdout(), queues, s, records[:n]); err != nil {
				return err
			}
			if ctx.Err() != nil {
				return fmt.Errorf("interrupted after message %d of the input; only the printed messages were sent", records[n-1].number)
			}
			records = records[n:]
		}
	}
}

// withGrace returns a context that ends some time after ctx.
func withGrace(ctx context.Context, grace time.Duration) (context.Context, context.CancelFunc) {
	later, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() { command.AfterFunc(later, grace, cancel) })
	return later, func() { stop(); cancel() }
}

// sendRound sends the records before the first invalid one, and prints where they are stored.
func (o *topicProduceCommand) sendRound(ctx context.Context, out io.Writer, queues *chooser, s *sender, records []record) error {
	queues.beginRound(ctx)
	round, invalid := o.composeAll(ctx, queues, records)
	failed := s.send(ctx, round)
	queues.endRound(round)
	if err := o.print(out, round); err != nil {
		return err
	}
	if failed != nil {
		return o.explain(failed, round)
	}
	return invalid
}

// composeAll returns the messages of the records before the first invalid one, and the error for that.
func (o *topicProduceCommand) composeAll(ctx context.Context, queues *chooser, records []record) (round []*outgoing, _ error) {
	for _, r := range records {
		var m *outgoing
		err := r.err
		switch {
		case err != nil && o.input == "raw": // it names the line
			return round, fmt.Errorf("%w; the lines before it were sent", err)
		case err != nil:
		case len(r.Body) == 0: // which brokers refuse
			o.blank++
			continue
		case o.keepQueue && r.Queue < 0:
			err = errNoQueue
		default:
			m, err = o.compose(ctx, queues, r)
		}
		if err != nil {
			return round, o.errInMessage(r.number, err)
		}
		round = append(round, m)
	}
	return round, nil
}

var errNoQueue = errors.New("--keep-queue needs the field queue")

// message returns the message for a record of the input. Flags take precedence over the record.
func (o *topicProduceCommand) message(topic string, r record) *client.Message {
	m := &client.Message{Topic: topic, Body: r.Body, Flag: r.Flag, DelayLevel: o.delay, Properties: map[string]string{}}
	maps.Copy(m.Properties, r.Properties)
	if o.replacesDelays() {
		for _, name := range msgformat.DelayProperties {
			delete(m.Properties, name)
		}
	}
	maps.Copy(m.Properties, o.properties)
	return m
}

// replacesDelays reports whether a flag takes the place of the delay properties in the input.
func (o *topicProduceCommand) replacesDelays() bool { return o.delay != 0 || o.delayTime != "" }

// compose returns the message for a record of the input, with its queue.
func (o *topicProduceCommand) compose(ctx context.Context, queues *chooser, r record) (*outgoing, error) {
	m := o.message(queues.topic, r)
	if err := m.Check(); err != nil {
		return nil, err
	}
	w := wish{queue: o.queueID}
	if o.keepQueue {
		w.queue, w.broker = r.Queue, r.Broker
	}
	to, err := queues.place(ctx, m, w)
	return &outgoing{Message: m, place: to, number: r.number}, err
}

// errInMessage says where the input stopped, unless that is plain.
func (o *topicProduceCommand) errInMessage(number int, err error) error {
	if o.input == "raw" && number == 1 {
		return err
	}
	return fmt.Errorf("message %d of the input: %w\nthe %d before it were sent", number, err, number-1)
}

// explain returns the error for the first message of a round that failed, with what became of the later ones.
func (o *topicProduceCommand) explain(failed *outgoing, round []*outgoing) error {
	var sent, doubtful []int
	for _, m := range round {
		switch {
		case m.number <= failed.number:
		case m.stored:
			sent = append(sent, m.number)
		case m.err != nil && client.OutcomeOf(m.err) == client.Unknown:
			doubtful = append(doubtful, m.number)
		}
	}
	err := o.errInMessage(failed.number, failed.err)
	if len(sent) > 0 {
		err = fmt.Errorf("%w\nthese after it were sent too: %s", err, formatRanges(sent))
	}
	if len(doubtful) > 0 {
		err = fmt.Errorf("%w\nthese after it may have been sent: %s", err, formatRanges(doubtful))
	}
	return err
}

// formatRanges prints ascending numbers as in "3-5, 9".
func formatRanges(numbers []int) string {
	var ranges []string
	for numbers = slices.Compact(numbers); len(numbers) > 0; {
		n, text := 1, strconv.Itoa(numbers[0])
		for n < len(numbers) && numbers[n] == numbers[0]+n {
			n++
		}
		if n > 1 {
			text += "-" + strconv.Itoa(numbers[n-1])
		}
		ranges, numbers = append(ranges, text), numbers[n:]
	}
	return strings.Join(ranges, ", ")
}

// sentView is the JSON line of a message that was stored.
type sentView struct {
	Broker   string `json:"broker"`
	Queue    int32  `json:"queue"`
	Offset   int64  `json:"queue_offset"`
	ID       string `json:"msg_id"`
	OffsetID string `json:"offset_msg_id"`
}

var sendStatuses = map[int32]string{0: "SEND_OK", 10: "FLUSH_DISK_TIMEOUT", 11: "SLAVE_NOT_AVAILABLE", 12: "FLUSH_SLAVE_TIMEOUT"}

// print writes a line for each message of a round, up to the first that is not stored.
func (o *topicProduceCommand) print(out io.Writer, round []*outgoing) error {
	w := bufio.NewWriterSize(out, 64<<10)
	encoder := json.NewEncoder(w)
	for _, m := range round {
		switch r := &m.result; {
		case !m.stored:
			return w.Flush()
		case o.output.Format == "json":
			_ = encoder.Encode(sentView{r.Queue.Broker, r.Queue.ID, int64(r.QueueOffset), r.UniqueID, r.OffsetID}) // Flush has the error
		default:
			fmt.Fprintf(w, "%s broker=%s queue=%d offset=%d msgId=%s\n", command.OrDash(sendStatuses[r.Code]), r.Queue.Broker, r.Queue.ID, r.QueueOffset, r.UniqueID)
		}
	}
	return w.Flush()
}

package topic

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// topic produce sends in rounds. A round has one lane for each queue. The lanes run concurrently; within a lane, one
// request is in flight at a time, and holds a batch of messages. The next round begins when all lanes are done. So the
// messages of a queue are stored in the order of the input, however often a request is retried.
const (
	windowMax     = 4096 // messages in a round
	roundBytesMax = 8 << 20
	batchBytesMax = 256 << 10
	lanesAtOnce   = 64
	// singlesFirst messages are sent one at a time. They create the topic, meet the errors that all messages would, and
	// show whether the broker chooses the queues.
	singlesFirst = 16
	// roundTimeMax is how long a round may take before the next is made smaller, as under a quota.
	roundTimeMax = time.Second
	// keyPatience is how long a keyed message waits for its broker group if another one could store it. An election takes
	// less.
	keyPatience = 5 * time.Second
	// interruptGrace is how long the round in flight may go on after Ctrl-C, so that all that is stored gets printed.
	interruptGrace = 5 * time.Second
)

// outgoing is a message on its way.
type outgoing struct {
	*client.Message
	place
	number int // in the input

	result client.SendResult
	stored bool
	err    error // why it was given up; nil if it is stored or may still be sent
}

// size is a little more than what the message takes in a batch.
func (m *outgoing) size() int {
	n := 128 + len(m.Body)
	for name, value := range m.Properties {
		n += len(name) + len(value) + 2
	}
	return n
}

// sentAlone are the properties that brokers honour only outside a batch.
var sentAlone = []string{
	message.PropertyDelay, message.PropertyTimerDelaySec, message.PropertyTimerDelayMillis, message.PropertyTimerDeliverMillis,
	message.PropertyTimerDeleteKey, message.PropertyTransaction, message.PropertyUniqueKey, message.PropertyLiteTopic,
	message.PropertyMultiDispatch, message.PropertyMessageType, message.PropertyStartDeliverTime,
}

func (m *outgoing) fitsInBatch() bool {
	isGroupTopic := message.IsRetryTopic(m.Topic) || message.IsDLQTopic(m.Topic)
	return m.DelayLevel == 0 && !isGroupTopic && !slices.ContainsFunc(sentAlone, func(name string) bool { return m.Properties[name] != "" })
}

// sender sends the rounds of one command.
type sender struct {
	producer *client.Producer
	timeout  time.Duration

	window        int  // messages in the next round
	sent          int  // messages in all rounds so far
	brokerChooses bool // a broker has ignored the queue of a send, as in a topic of type PRIORITY
}

func newSender(c *client.Client, timeout time.Duration) *sender {
	options := client.ProducerOptions{
		RetryFor:         timeout,
		RetryWaitMax:     time.Second,
		Timeout:          min(time.Second, timeout),
		RetryFlowControl: true,
		DefaultQueues:    createdQueues,
	}
	return &sender{producer: c.NewProducer(options), timeout: timeout, window: 1}
}

// send sends a round, and returns the first message that is not stored, or nil. Later ones may be stored all the same.
func (s *sender) send(ctx context.Context, round []*outgoing) *outgoing {
	began := time.Now()
	var running errgroup.Group
	running.SetLimit(lanesAtOnce)
	for _, lane := range s.lanes(round) {
		running.Go(func() error { s.sendLane(ctx, lane); return nil })
	}
	_ = running.Wait() // the messages have the errors
	isSmooth := time.Since(began) < roundTimeMax
	for _, m := range round {
		if !m.stored && m.err == nil { // its lane ended at a batch that was refused for one of its messages, or for its size
			s.sendBatch(ctx, []*outgoing{m}, m.place)
			isSmooth = false
		}
		if !m.stored {
			return m
		}
		isElsewhere := m.queue.ID >= 0 && m.result.Queue.Broker == m.queue.Broker && m.result.Queue.ID != m.queue.ID
		s.brokerChooses = s.brokerChooses || (isElsewhere && m.result.Attempts == 1)
	}
	s.sent += len(round)
	if !isSmooth {
		s.window = max(len(round)/2, 1)
	} else if s.sent >= singlesFirst {
		s.window = min(max(s.window, 2*len(round)), windowMax)
	}
	return nil
}

// lanes groups the messages that may end up in the same queue.
func (s *sender) lanes(round []*outgoing) (lanes [][]*outgoing) {
	index := map[client.Queue]int{}
	for _, m := range round {
		q := m.lane
		if s.brokerChooses {
			q.ID = -1
		}
		if _, known := index[q]; !known {
			index[q], lanes = len(lanes), append(lanes, nil)
		}
		lanes[index[q]] = append(lanes[index[q]], m)
	}
	return lanes
}

// sendLane sends batch after batch, and stops at the first that is not stored.
func (s *sender) sendLane(ctx context.Context, lane []*outgoing) {
	moved := map[client.Queue]client.Queue{}
	for len(lane) > 0 {
		batch := lane[:s.batchLength(lane)]
		to := batch[0].place
		for _, m := range batch {
			to.binding = max(to.binding, m.binding)
		}
		if q, ok := moved[to.queue]; ok && to.binding != required {
			to.queue = q
		}
		s.sendBatch(ctx, batch, to)
		if !batch[0].stored {
			return
		}
		if got := batch[0].result.Queue; got.Broker != to.queue.Broker && to.queue.Broker != "" {
			moved[batch[0].queue] = got
		}
		lane = lane[len(batch):]
	}
}

// batchLength returns how many messages at the start of a lane can share a request.
func (s *sender) batchLength(lane []*outgoing) int {
	first, size := lane[0], 0
	for i, m := range lane {
		samePriority := m.Properties[message.PropertyPriority] == first.Properties[message.PropertyPriority]
		sameQueue := m.queue == first.queue || (s.brokerChooses && m.binding != required && first.binding != required)
		if size += m.size(); size > batchBytesMax || !m.fitsInBatch() || !sameQueue || !samePriority {
			return max(i, 1)
		}
	}
	return len(lane)
}

// sendBatch notes the outcome in each message. After a batch was refused for its content, its messages have neither a
// result nor an error.
func (s *sender) sendBatch(ctx context.Context, batch []*outgoing, to place) {
	ctx, cancel := command.WithTimeout(ctx, s.timeout+time.Second)
	defer cancel()
	messages := make([]*client.Message, len(batch))
	for i, m := range batch {
		messages[i] = m.Message
	}
	target := client.Target{Queue: to.queue, Required: to.binding == required}
	if to.binding == keyed {
		target.Patience = min(keyPatience, s.timeout/2)
	}
	r, err := s.producer.SendAll(ctx, target, messages)
	isRefused := errors.Is(err, client.ErrMessage) || client.IsCode(err, protocol.MessageIllegal) || client.IsCode(err, protocol.InvalidParameter)
	if len(batch) > 1 && isRefused && client.OutcomeOf(err) == client.NotSent {
		return
	}
	offsetIDs := r.OffsetID
	for i, m := range batch {
		m.result = r
		m.stored = err == nil
		m.err = err
		m.result.QueueOffset, m.result.UniqueID = r.QueueOffset+offset.Queue(i), m.UniqueID
		m.result.OffsetID, offsetIDs, _ = strings.Cut(offsetIDs, ",")
	}
}

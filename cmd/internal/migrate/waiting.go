package migrate

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The kinds of [Waiting].
const (
	kindDelivering = "in_delivery"
	kindOpen       = "open_transactions"
	kindGivenUp    = "given_up_transactions"
	kindTimed      = "timed"
	kindPop        = "pop_leases"
	kindDelayed    = "delay_levels"
)

// kinds is the order in which they are counted and shown. A message only moves on to a later kind or into its queue, so
// one that moves meanwhile is counted twice rather than missed. The exception is a given-up transaction, which stays
// counted after it was resumed.
var kinds = []string{kindDelivering, kindOpen, kindGivenUp, kindTimed, kindPop, kindDelayed}

var kindNames = map[string]string{
	kindDelivering: "messages that consumers may still send back",
	kindOpen:       "open transactions",
	kindGivenUp:    "given-up transactions",
	kindTimed:      "scheduled messages",
	kindPop:        "pop leases",
	kindDelayed:    "delay levels and retries",
}

// settleTime lies between two counts of a RocketMQ broker. It takes a message from one place before the message shows
// in the next, so one count of 0 proves nothing.
const settleTime = time.Second

// pendingCounts counts the pending messages of a cluster.
type pendingCounts struct {
	counts  map[string]int64 // by kind
	unknown []string         // what could not be counted, and why
}

// census counts what can still become a message in the old cluster.
type census struct {
	client  *client.Client
	reader  *reader                 // the reader of system topics, as a group that every broker has: a dry run must not create one
	settle  time.Duration           // settleTime
	expired map[string]offset.Queue // by broker: the messages of its timer topic before this offset are known not to wait
}

func newCensus(c *client.Client) *census {
	return &census{
		client:  c,
		reader:  newReader(c, message.ToolsConsumerGroup),
		settle:  settleTime,
		expired: map[string]offset.Queue{},
	}
}

// count asks every broker.
func (c *census) count(ctx context.Context, old []broker) pendingCounts {
	t, atomic := c.countOnce(ctx, old)
	if atomic || len(t.unknown) > 0 || t.counts[kindOpen]+t.counts[kindTimed]+t.counts[kindPop]+t.counts[kindDelayed] > 0 {
		return t
	}
	select {
	case <-ctx.Done(): // the second count fails
	case <-time.After(c.settle):
	}
	t, _ = c.countOnce(ctx, old)
	return t
}

// countOnce also reports whether all brokers move messages atomically, as raftmq does.
func (c *census) countOnce(ctx context.Context, old []broker) (t pendingCounts, atomic bool) {
	t, atomic = pendingCounts{counts: map[string]int64{}}, true
	for i := range old {
		s, err := c.source(ctx, &old[i])
		if err != nil {
			t.unknown = append(t.unknown, fmt.Sprintf("pending messages on broker %s: %v", old[i].name, err))
			continue
		}
		atomic = atomic && s.isRaftmq()
		counters := map[string]func(context.Context) (int64, error){
			kindOpen: s.openTransactions, kindGivenUp: s.givenUpTransactions, kindTimed: s.timedMessages, kindPop: s.popLeases, kindDelayed: s.delayedMessages,
		}
		for _, kind := range kinds {
			if counters[kind] == nil {
				continue
			}
			if n, err := counters[kind](ctx); err != nil {
				t.unknown = append(t.unknown, fmt.Sprintf("%s on broker %s: %v", kindNames[kind], s.name, err))
			} else {
				t.counts[kind] += n
			}
		}
	}
	return t, atomic
}

// source is one broker of the old cluster during one count.
type source struct {
	*census
	*broker
	runtime, config map[string]string
	offsets         map[string]map[int32]int64 // by TOPIC@GROUP, with those of the system's groups; of RocketMQ only
	popTimers       int64                      // timed messages that stand for pop leases; set by timedMessages
}

func (c *census) source(ctx context.Context, b *broker) (s *source, err error) {
	s = &source{census: c, broker: b}
	if s.runtime, err = c.client.Admin().BrokerInfo(ctx, b.addr); err != nil {
		return nil, err
	}
	if !b.leads || (s.isRaftmq() && s.runtime["raftState"] != "leader") {
		return nil, errors.New("it has no leader, and a follower may be behind")
	}
	if s.isRaftmq() {
		return s, nil
	}
	if s.config, err = c.client.Admin().BrokerConfig(ctx, b.addr); err != nil {
		return nil, err
	}
	var table protocol.ConsumerOffsetTable
	err = ask(ctx, c.client, b.addr, protocol.CodeGetAllConsumerOffset, nil, &table)
	s.offsets = table.OffsetTable
	return s, err
}

func (s *source) isRaftmq() bool { return s.runtime["raftState"] != "" }

// number returns a number of the runtime information.
func (s *source) number(key string) (int64, error) {
	n, err := strconv.ParseInt(s.runtime[key], 10, 64)
	if err != nil {
		return 0, fmt.Errorf("the broker does not report %s", key)
	}
	return n, nil
}

// uncountable returns an error if a setting is on with which RocketMQ keeps its state where no request shows it.
func (s *source) uncountable(setting string) error {
	if s.config[setting] == "true" {
		return fmt.Errorf("they cannot be counted with %s=true", setting)
	}
	return nil
}

func (s *source) queue(topic string, id int32) client.Queue {
	return client.Queue{Topic: topic, Broker: s.name, ID: id}
}

// bounds returns the offsets that a queue holds. It asks the broker directly, because a system topic may have no route.
// A queue that does not exist is empty.
func (s *source) bounds(ctx context.Context, topic string, id int32) (r offset.Range, err error) {
	offsetOf := func(code int32, h protocol.Header) (offset.Queue, error) {
		resp, err := s.client.Invoke(ctx, s.addr, code, h, nil)
		if err != nil {
			return 0, err
		}
		var got protocol.OffsetResponseHeader
		err = got.Decode(resp.Ext)
		return offset.Queue(max(0, got.Offset)), err
	}
	if r.Min, err = offsetOf(protocol.CodeGetMinOffset, &protocol.TopicQueueHeader{Topic: topic, QueueID: id}); err == nil {
		r.Max, err = offsetOf(protocol.CodeGetMaxOffset, &protocol.MaxOffsetHeader{Topic: topic, QueueID: id, Committed: true})
	}
	return r, err
}

// queues returns the offsets that the queues of a topic hold, by queue id; nothing if the broker does not have the
// topic.
func (s *source) queues(ctx context.Context, topic string) (map[int32]offset.Range, error) {
	var stats protocol.TopicStatsTable
	err := ask(ctx, s.client, s.addr, protocol.CodeGetTopicStatsInfo, &protocol.TopicHeader{Topic: topic}, &stats)
	if err != nil && !client.IsCode(err, protocol.TopicNotExist) {
		return nil, err
	}
	all := map[int32]offset.Range{}
	for q, at := range stats.OffsetTable {
		all[q.QueueID] = offset.Range{Min: offset.Queue(at.MinOffset), Max: offset.Queue(at.MaxOffset)}
	}
	return all, nil
}

// defaultDelayLevels is the number of delay levels in RocketMQ's default configuration.
const defaultDelayLevels = 18

// delayedMessages counts the messages that wait for their delay level. Retries of push consumers are among them.
func (s *source) delayedMessages(ctx context.Context) (n int64, err error) {
	released, err := s.releasedOffsets(ctx)
	if err != nil {
		return 0, err
	}
	held, err := s.queues(ctx, message.ScheduleTopic)
	if err != nil {
		return 0, err
	}
	// RocketMQ describes the topic with 18 queues, however many levels it has.
	for id := range int32(max(defaultDelayLevels, len(strings.Fields(s.config["messageDelayLevel"])))) {
		if _, ok := held[id]; !ok {
			if held[id], err = s.bounds(ctx, message.ScheduleTopic, id); err != nil {
				return 0, err
			}
		}
	}
	for id, r := range held {
		n += max(0, int64(r.Max)-max(int64(r.Min), released[id+1]))
	}
	return n, nil
}

// releasedOffsets returns the offset of the next message to be released, by delay level.
func (s *source) releasedOffsets(ctx context.Context) (map[int32]int64, error) {
	var table protocol.DelayOffsetTable
	err := ask(ctx, s.client, s.addr, protocol.CodeGetAllDelayOffset, nil, &table)
	if !client.IsCode(err, protocol.RequestCodeNotSupported) {
		return table.OffsetTable, err
	}
	released := map[int32]int64{} // an early release of raftmq has them in its runtime information
	for key, value := range s.runtime {
		var level int32
		var at int64
		if _, err := fmt.Sscanf(key+"="+value, "scheduleMessageOffset_%d=%d,", &level, &at); err == nil {
			released[level] = at
		}
	}
	return released, nil
}

package migrate

import (
	"context"
	"encoding/binary"
	"net"
	"strconv"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// rocketMQ answers from tables as a NameServer and one broker of Apache RocketMQ do. It reaches states that a real
// broker passes through within moments; scripts/migration-check.sh runs real ones.
type rocketMQ struct {
	*client.Client
	addr string

	sync.Mutex
	name            string
	id              int64 // 0 for a master
	queues          map[client.Queue][]*message.Message
	groups          []string
	offsets         map[string]map[int32]int64
	released        map[int32]int64
	runtime         map[string]string
	config          string
	attributes      map[string]string // those of every topic
	minOffset       int64             // what it reports for every queue
	bodies          map[int32]string  // fixed answers by request code
	timers          map[string]protocol.TimerMetric
	reached, queued int64           // the timer checkpoint
	refuses         map[int32]int32 // response codes by request code
	before          func(code int32)
	holds           func() bool // if set, decides whether a pull that waits stays unanswered or is refused
	guardsRetries   bool        // as 5.5.1 with access control
	tieredBefore    int64       // admin requests do not list the messages before this offset
}

func startRocketMQ(t *testing.T) *rocketMQ {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	b := &rocketMQ{addr: listener.Addr().String(), name: "broker-a", queues: map[client.Queue][]*message.Message{}, offsets: map[string]map[int32]int64{},
		runtime: map[string]string{"timerCongestNum": "0", "timerOffsetBehind": "0"}, refuses: map[int32]int32{}}
	ctx, stop := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { remoting.NewServer(remoting.ServerOptions{Handler: b}).Serve(ctx, listener) })
	if b.Client, err = client.New(client.Options{NameServers: []string{b.addr}, Timeout: patience}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		b.Close()
		stop()
		serving.Wait()
	})
	return b
}

// change runs do while no request is served.
func (b *rocketMQ) change(do func()) {
	b.Lock()
	defer b.Unlock()
	do()
}

// store appends a message; properties are names and values in turn.
func (b *rocketMQ) store(topic string, id int32, body string, properties ...string) {
	q := client.Queue{Topic: topic, ID: id}
	m := &message.Message{Topic: topic, QueueID: id, QueueOffset: offset.Queue(len(b.queues[q])), Body: []byte(body)}
	for i := 0; i < len(properties); i += 2 {
		m.Properties = message.SetProperty(m.Properties, properties[i], properties[i+1])
	}
	b.queues[q] = append(b.queues[q], m)
}

func (b *rocketMQ) storeBodies(topic string, bodies ...string) {
	for _, body := range bodies {
		b.store(topic, 0, body)
	}
}

func (b *rocketMQ) commit(group, topic string, at int64) {
	b.offsets[topic+"@"+group] = map[int32]int64{0: at}
}

func (b *rocketMQ) Serve(r *remoting.Request) {
	b.Lock()
	defer b.Unlock()
	if b.before != nil {
		b.before(r.Code)
	}
	if code, ok := b.refuses[r.Code]; ok {
		r.ReplyCode(code, "refused by the test")
		return
	}
	if answer := b.answer(r); answer != nil {
		r.Reply(answer)
	} else {
		r.Discard()
	}
}

func (b *rocketMQ) answer(r *remoting.Request) *remoting.Command {
	text := func(name string) string { value, _ := r.Ext.Get(name); return value }
	number := func(name string) int64 { n, _ := strconv.ParseInt(text(name), 10, 64); return n }
	offsetIs := func(n int64) *remoting.Command {
		return &remoting.Command{Ext: (&protocol.OffsetResponseHeader{Offset: n}).AppendFields(nil)}
	}
	topic, id := text("topic"), int32(number("queueId"))
	stored := b.queues[client.Queue{Topic: topic, ID: id}]
	switch r.Code {
	case protocol.CodeGetMinOffset:
		return offsetIs(b.minOffset)
	case protocol.CodeGetMaxOffset:
		return offsetIs(int64(len(stored)))
	case protocol.CodeQueryConsumerOffset:
		if at, ok := b.offsets[topic+"@"+text("consumerGroup")][id]; ok {
			return offsetIs(at)
		}
		return &remoting.Command{Code: protocol.QueryNotFound}
	case protocol.CodeUpdateConsumerOffset:
		b.commit(text("consumerGroup"), topic, number("commitOffset"))
	case protocol.CodeGetConsumerListByGroup:
		return &remoting.Command{Code: protocol.SystemError, Remark: protocol.RemarkNoConsumers(text("consumerGroup"))}
	case protocol.CodeQueryConsumeQueue: // here, a message's position is its offset
		if number("index") < b.tieredBefore {
			return &remoting.Command{}
		}
		var units protocol.ConsumeQueueUnits
		for at := number("index"); at < min(number("index")+number("count"), int64(len(stored))); at++ {
			units.QueueData = append(units.QueueData, protocol.ConsumeQueueUnit{PhysicOffset: at})
		}
		return &remoting.Command{Body: units.Encode()}
	case protocol.CodeViewMessageByID:
		return &remoting.Command{Body: message.AppendStored(nil, stored[number("offset")])}
	case protocol.CodePullMessage:
		if b.guardsRetries && message.IsRetryTopic(topic) && topic != "%RETRY%"+text("consumerGroup") {
			return &remoting.Command{Code: protocol.NoPermission, Remark: "retry topic does not match consumer group."}
		}
		if from := number("queueOffset"); from != int64(len(stored)) || number("suspendTimeoutMillis") == 0 {
			return pulled(stored, from)
		}
		if b.holds != nil && b.holds() {
			return nil
		}
		return &remoting.Command{Code: protocol.SystemBusy, Remark: "this broker holds no pulls"}
	}
	return &remoting.Command{Body: b.body(r.Code, topic)}
}

func pulled(stored []*message.Message, from int64) *remoting.Command {
	end := int64(len(stored))
	resp := &remoting.Command{Ext: (&protocol.PullMessageResponseHeader{NextBeginOffset: end, MaxOffset: end}).AppendFields(nil)}
	switch {
	case from == end:
		resp.Code = protocol.PullNotFound
	case from > end:
		resp.Code = protocol.PullOffsetMoved
	}
	for _, m := range stored[min(from, end):] {
		resp.Body = message.AppendStored(resp.Body, m)
	}
	return resp
}

func (b *rocketMQ) body(code int32, topic string) []byte {
	if fixed, ok := b.bodies[code]; ok {
		return []byte(fixed)
	}
	self := protocol.BrokerData{BrokerAddrs: map[int64]string{b.id: b.addr}, BrokerName: b.name, Cluster: "C"}
	switch code {
	case protocol.CodeGetBrokerClusterInfo:
		return protocol.ClusterInfo{BrokerAddrTable: map[string]protocol.BrokerData{b.name: self}, ClusterAddrTable: map[string][]string{"C": {b.name}}}.Encode()
	case protocol.CodeGetRouteInfoByTopic:
		return protocol.TopicRouteData{BrokerDatas: []protocol.BrokerData{self},
			QueueDatas: []protocol.QueueData{{BrokerName: b.name, Perm: 6, ReadQueueNums: 1, WriteQueueNums: 1}}}.Encode()
	case protocol.CodeGetAllTopicConfig:
		all := map[string]protocol.TopicConfig{}
		for q := range b.queues {
			all[q.Topic] = protocol.TopicConfig{TopicName: q.Topic, Perm: 6, ReadQueueNums: 1, WriteQueueNums: 1, TopicFilterType: "SINGLE_TAG",
				Attributes: b.attributes}
		}
		return protocol.TopicConfigSerializeWrapper{TopicConfigTable: all}.Encode()
	case protocol.CodeGetAllSubscriptionGroupConfig:
		all := map[string]protocol.SubscriptionGroupConfig{}
		for _, name := range b.groups {
			all[name] = protocol.DefaultSubscriptionGroupConfig(name)
		}
		return protocol.SubscriptionGroupWrapper{SubscriptionGroupTable: all}.Encode()
	case protocol.CodeGetTopicStatsInfo:
		all := map[protocol.MessageQueue]protocol.TopicOffset{}
		for q, stored := range b.queues {
			if q.Topic == topic && q.ID < defaultDelayLevels {
				all[protocol.MessageQueue{Topic: topic, BrokerName: b.name, QueueID: q.ID}] = protocol.TopicOffset{MaxOffset: int64(len(stored))}
			}
		}
		return protocol.TopicStatsTable{OffsetTable: all}.Encode()
	case protocol.CodeGetAllConsumerOffset:
		return protocol.ConsumerOffsetTable{OffsetTable: b.offsets}.Encode()
	case protocol.CodeGetAllDelayOffset:
		return protocol.DelayOffsetTable{OffsetTable: b.released}.Encode()
	case protocol.CodeGetBrokerRuntimeInfo:
		return protocol.KVTable{Table: b.runtime}.Encode()
	case protocol.CodeGetAllMessageRequestMode:
		return []byte("{}")
	case protocol.CodeGetBrokerConfig:
		return []byte(b.config)
	case protocol.CodeGetTimerMetrics:
		return protocol.TimerMetrics{TimingCount: b.timers}.Encode()
	case protocol.CodeGetTimerCheckPoint:
		checkpoint := make([]byte, 56)
		binary.BigEndian.PutUint64(checkpoint, uint64(b.reached))
		binary.BigEndian.PutUint64(checkpoint[16:], uint64(b.queued))
		return checkpoint
	}
	return nil
}

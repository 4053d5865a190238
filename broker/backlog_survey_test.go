package broker

import (
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The survey looks only at what has changed. After any change, it must say what a look at every queue says.
func TestTheSurveyMissesNoChange(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		m, random := g.members[0].broker.member.Load(), rand.New(rand.NewPCG(1, 2))
		propose := func(command []byte) {
			if _, err := rpc.ProposeAndWait(t.Context(), m.node.Propose, command, 1); err != nil {
				t.Fatal(err)
			}
		}
		drained, sampler := 0, NewSampler(g.members[0].broker)
		for step := range 1500 {
			group, topic, queue := fmt.Sprint("g", random.IntN(3)), fmt.Sprint("T", random.IntN(3)), random.IntN(2)
			at := state.OffsetCommit{Group: group, Topic: topic, Queue: int32(queue)}
			_, at.Generation, _ = m.State.ConsumerOffset(group, topic, at.Queue)
			switch action := random.IntN(40); action {
			case 0, 1, 2, 3:
				g.call(0, 310, sendFields(topic, queue, ""), []byte("x"))
			case 4, 5:
				g.call(0, 34, nil, consumerHeartbeat("c", group, topic))
			case 6:
				propose(state.AppendCommitOffsets(nil, []state.OffsetCommit{at}))
			case 7:
				propose(state.AppendResetOffset(nil, at))
			case 8:
				propose(state.AppendDeleteTopic(nil, topic))
			case 9:
				propose(state.AppendDeleteGroup(nil, group, queue == 0))
			case 10:
				propose(state.AppendEndSubscription(nil, group, topic, math.MaxInt64, queue == 0))
			case 11:
				g.renumber(0)
			case 12:
				g.pass(3 * time.Second)
			case 13, 14:
				if resp := g.call(0, protocol.CodePopMessage, popFields(group, topic), nil); resp.Code == protocol.Success && action == 13 {
					for _, p := range decodePopped(t, resp) {
						g.ack(0, group, topic, p, protocol.Success)
					}
				}
			case 15:
				id, _ := g.call(0, 310, sendFields(topic, queue, ""), []byte("x")).Ext.Get("msgId")
				_, position, _ := message.ParseOffsetID(id)
				g.call(0, 36, fields("group", group, "offset", int64(position), "delayLevel", 1, "originMsgId", "", "originTopic", topic,
					"unitMode", false, "maxReconsumeTimes", 16), nil)
			default:
				if action%4 == 0 {
					at.Topic = message.RetryTopic(group)
				}
				for at.Queue = 0; at.Queue < 2; at.Queue++ {
					_, at.Generation, _ = m.State.ConsumerOffset(group, at.Topic, at.Queue)
					propose(state.AppendResetTold(nil, at))
					at.Offset, at.Generation = m.State.Range(queueOfCommit(m, at)).Max, at.Generation+at.Generation%2
					propose(state.AppendCommitOffsets(nil, []state.OffsetCommit{at}))
				}
			}
			synctest.Wait()
			if got, want := sampler.Sample(), NewSampler(g.members[0].broker).Sample(); fmt.Sprint(got) != fmt.Sprint(want) {
				t.Errorf("the sample is %+v, want %+v", got, want)
			}
			drained += checkSurvey(t, m)
			if t.Failed() {
				t.Fatalf("after step %d", step)
			}
		}
		if drained < 1000 {
			t.Errorf("only %d readings were drained", drained)
		}
	})
}

func TestSamplingIdleTopicsAllocatesNothingForThem(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		const count = 200
		m, sampler := g.members[0].broker.member.Load(), NewSampler(g.members[0].broker)
		var commands []byte
		for i := range count {
			name := fmt.Sprint("idle", i)
			commands = state.AppendPutTopic(commands, state.Topic{Name: name, ReadQueues: 1, WriteQueues: 1, Perm: 6}, false)
			commands = state.AppendPutGroup(commands, state.DefaultGroup(name), false)
			commands = state.AppendCommitOffsets(commands, []state.OffsetCommit{{Group: name, Topic: name}})
		}
		if _, err := rpc.ProposeAndWait(t.Context(), m.node.Propose, commands, 3*count); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		first := sampler.Sample()
		allocations := testing.AllocsPerRun(20, func() {
			sampler.Sample()
			m.backlog.Holders()
		})
		last := sampler.Sample()
		if len(last.Consumers) < count || &first.Topics[0] != &last.Topics[0] || &first.Consumers[0] != &last.Consumers[0] || allocations > count/4 {
			t.Errorf("%v allocations for %d consumer groups, or the lists are not shared", allocations, len(last.Consumers))
		}
	})
}

func TestASampleIsRepeatedOnlyIfEveryFieldIs(t *testing.T) {
	for field := range reflect.TypeFor[ConsumerSample]().Fields() {
		var changed ConsumerSample
		switch v := reflect.ValueOf(&changed).Elem().FieldByIndex(field.Index); v.Interface().(type) {
		case string:
			v.SetString("x")
		case bool:
			v.SetBool(true)
		case int, int64:
			v.SetInt(1)
		case time.Time:
			v.Set(reflect.ValueOf(time.Unix(1, 0)))
		case offset.Backlog:
			v.Field(0).SetInt(1)
		default:
			v.Set(reflect.MakeSlice(field.Type, 1, 1))
		}
		if changed.repeats(&ConsumerSample{}) || new(ConsumerSample).repeats(&changed) {
			t.Errorf("a change of %s is missed", field.Name)
		}
	}
}

func queueOfCommit(m *member, c state.OffsetCommit) (k consumequeue.Key) {
	if topic := m.State.Topic(c.Topic); topic != nil {
		k.Topic, k.Queue = topic.ID, c.Queue
	}
	return k
}

// checkSurvey returns the number of drained readings.
func checkSurvey(t *testing.T, m *member) (drained int) {
	survey := m.backlog.Survey()
	if len(survey.Topics) != m.State.TopicCount() || len(survey.Groups) != m.State.GroupCount() {
		t.Errorf("%d topics and %d consumer groups", len(survey.Topics), len(survey.Groups))
	}
	for _, topic := range survey.Topics {
		if want := m.backlog.StoredCount(m.State.Topic(topic.Name)); topic.Stored != want {
			t.Errorf("topic %s has stored %d messages, want %d", topic.Name, topic.Stored, want)
		}
	}
	for _, group := range survey.Groups {
		want := m.backlog.Consumed(group.Name)
		for r := range m.backlog.Readings(group) {
			if !slices.Contains(want, r.Topic) {
				t.Errorf("%s does not consume %s", group.Name, r.Topic.Name)
			}
			want = slices.DeleteFunc(want, func(topic *state.Topic) bool { return topic == r.Topic })
			for queue := range r.Topic.Queues() {
				at, generation, _ := m.State.ConsumerOffset(group.Name, r.Topic.Name, queue)
				r.Position, r.Resets = r.Position-int64(at), r.Resets-generation
				if lag := m.backlog.QueueLag(group.Name, r.Topic, queue); r.Drained && lag != (backlog.QueueLag{Next: lag.Next, End: lag.End}) {
					t.Errorf("%s has drained %s, but has the lag %+v", group.Name, r.Topic.Name, lag)
				}
			}
			if r.Position != 0 || r.Resets != 0 {
				t.Errorf("%s in %s: the position is off by %d, and the resets by %d", group.Name, r.Topic.Name, r.Position, r.Resets)
			}
			if r.Drained {
				drained++
			}
		}
		if len(want) > 0 {
			t.Errorf("%s also consumes %s", group.Name, want[0].Name)
		}
	}
	m.backlog.ForgetUnread()
	reported, _, _ := m.backlog.ReportUnreadBefore(math.MaxInt64)
	m.backlog.ForgetUnread()
	if want, _, _ := m.backlog.FirstUnreadBefore(math.MaxInt64); reported != want {
		t.Errorf("the oldest unread message is %+v, want %+v", reported, want)
	}
	return drained
}

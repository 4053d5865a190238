package broker

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// threeKnown is three with members that know each other's addresses, and give transactions up soon.
func threeKnown(t *testing.T, test func(t *testing.T, g *testGroup, leader int)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) {
			o.Advertised = map[string]string{"n0": "10.0.0.1:10911", "n1": "10.0.0.2:10911", "n2": "10.0.0.3:10911"}
			o.Transactions = TransactionTiming{After: time.Second, Every: time.Second, Most: 2}
		})
		leader := g.leader()
		g.eventually("followers", func() bool {
			return g.members[(leader+1)%3].broker.Status().Serving && g.members[(leader+2)%3].broker.Status().Serving
		})
		test(t, g, leader)
	})
}

// told is the address that clients are told of a member.
func (g *testGroup) told(i int) string { return g.members[i].broker.options.Advertise }

type decoder interface{ Decode([]byte) error }

// inspect sends an administrator's request and decodes the answer.
func (g *testGroup) inspect(i int, code int32, body decoder, ext protocol.Fields, sent ...byte) *remoting.Command {
	g.t.Helper()
	resp := g.administer(i, code, ext, sent...)
	if resp.Code != protocol.Success {
		g.t.Fatalf("%d %v at member %d: %d %q", code, ext, i, resp.Code, resp.Remark)
	}
	if body != nil {
		if err := body.Decode(resp.Body); err != nil {
			g.t.Fatalf("%d: %v in %s", code, err, resp.Body)
		}
	}
	return resp
}

// refused wants an error code from each member.
func (g *testGroup) refused(want, code int32, ext protocol.Fields) {
	g.t.Helper()
	for i := range g.members {
		if resp := g.administer(i, code, ext); resp.Code != want || resp.Remark == "" {
			g.t.Errorf("%d %v at member %d: %d %q, want %d", code, ext, i, resp.Code, resp.Remark, want)
		}
	}
}

func TestConsumeQueueIsShown(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) { // 10 messages, and g wants all
		g.send(leader, "T", 0, "TAGS\x01B\x02", "tagged", protocol.Success)
		g.call(leader, 34, nil, bytes.Replace(consumerHeartbeat("c", "byTag", "T"), []byte(`"subString":"*"`), []byte(`"subString":"B"`), 1))
		g.alike()
		for i := range g.members {
			var all protocol.ConsumeQueueUnits
			g.inspect(i, 321, &all, fields("topic", "T", "queueId", 0, "index", 9, "count", 5, "consumerGroup", "byTag"))
			if all.MinQueueIndex != 0 || all.MaxQueueIndex != 11 || len(all.QueueData) != 2 || all.SubscriptionData == nil || all.SubscriptionData.SubString != "B" {
				t.Fatalf("member %d: %+v", i, all)
			}
			if first, tagged := all.QueueData[0], all.QueueData[1]; first.Eval || !tagged.Eval || tagged.PhysicOffset <= first.PhysicOffset ||
				tagged.TagsCode != message.TagsCode("B") {
				t.Errorf("member %d: %+v", i, all.QueueData)
			}
			g.inspect(i, 321, &all, fields("topic", "T", "queueId", 0, "index", 99, "count", 5, "consumerGroup", "nobody"))
			if len(all.QueueData) != 0 || all.FilterData != "nobody@T is not online!" {
				t.Errorf("member %d beyond the end: %+v", i, all)
			}
		}
		g.refused(protocol.SystemError, 321, fields("topic", "nowhere", "queueId", 0, "index", 0, "count", 1))
		g.refused(protocol.SystemError, 321, fields("topic", "T", "queueId", 9, "index", 0, "count", 1))
		g.refused(protocol.SystemError, 321, fields("topic", "T", "queueId", 0, "count", 1))
		g.refused(protocol.InvalidParameter, 321, fields("topic", "T", "queueId", 0, "index", 0, "count", -1))
	})
}

func TestProgressOfAllGroups(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		for range 3 {
			g.send(leader, "T", 0, "", "x", protocol.Success)
		}
		for i := range g.members {
			var all protocol.BrokerConsumeStats
			g.inspect(i, 317, &all, fields("isOrder", false))
			found := slices.IndexFunc(all.ConsumeStatsList, func(table map[string][]protocol.ConsumeStats) bool { return len(table["g"]) > 0 })
			if all.TotalDiff != 3 || all.BrokerAddr != g.told(leader) || found < 0 {
				t.Fatalf("member %d: %+v", i, all)
			}
			queue := protocol.MessageQueue{Topic: "T", BrokerName: "RaftNode00"}
			if at := all.ConsumeStatsList[found]["g"][0].OffsetTable[queue]; at.BrokerOffset != 13 || at.ConsumerOffset != 10 || at.LastTimestamp == 0 {
				t.Errorf("member %d: %+v", i, at)
			}
			g.inspect(i, 317, &all, fields("isOrder", true))
			if all.TotalDiff != 0 {
				t.Errorf("T is not ordered: %+v", all)
			}

			g.pass(time.Minute)
			var span protocol.ConsumeTimeSpan
			g.inspect(i, 303, &span, fields("topic", "T", "group", "g"))
			if q := span.ConsumeTimeSpanSet[0]; len(span.ConsumeTimeSpanSet) != 4 || q.DelayTime < 60_000 || q.MinTimeStamp <= 0 ||
				q.MinTimeStamp > q.ConsumeTimeStamp || q.ConsumeTimeStamp > q.MaxTimeStamp {
				t.Errorf("member %d: %+v", i, span)
			}
			if q := span.ConsumeTimeSpanSet[1]; q.MaxTimeStamp != -1 || q.DelayTime != 0 {
				t.Errorf("an empty queue: %+v", q)
			}
		}
		g.refused(protocol.TopicNotExist, 303, fields("topic", "nowhere", "group", "g"))
		g.refused(protocol.SystemError, 303, fields("topic", "T"))
	})
}

func TestSubscriptionsOfAGroup(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range g.members {
			var topics protocol.TopicList
			g.inspect(i, 343, &topics, fields("group", "g"))
			if !slices.Contains(topics.TopicList, "T") {
				t.Errorf("member %d: %v", i, topics)
			}
			var s protocol.GroupSubscription
			g.inspect(i, 345, &s, fields("group", "g", "topic", "T"))
			if s.SubscriptionData == nil || s.SubscriptionData.Topic != "T" {
				t.Errorf("member %d: %+v", i, s)
			}
			s = protocol.GroupSubscription{}
			g.inspect(i, 345, &s, fields("group", "g", "topic", "U"))
			if s.SubscriptionData != nil {
				t.Errorf("member %d: %+v of a topic that it does not consume", i, s)
			}
		}
		g.refused(protocol.SystemError, 343, nil)
		g.refused(protocol.SystemError, 345, fields("topic", "T"))
	})
}

func TestOffsetsAreCopied(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		copied := protocol.DefaultSubscriptionGroupConfig("h")
		g.inspect(leader, 200, nil, nil, copied.Encode()...)
		for i, topic := range []string{"T", "", "T"} {
			g.commit(leader, int64(7+i), protocol.Success)
			g.inspect(i, 314, nil, fields("srcGroup", "g", "destGroup", "h", "topic", topic, "offline", false))
			if o, _, ok := g.members[leader].broker.State().ConsumerOffset("h", "T", 0); !ok || int(o) != 7+i {
				t.Errorf("through member %d, topic %q: offset %d, %v", i, topic, o, ok)
			}
		}
		g.commit(leader, 4, protocol.Success)
		for i := range g.members {
			var lowest protocol.CorrectionOffsets
			g.inspect(i, 308, &lowest, fields("topic", "T", "compareGroup", "h"))
			if lowest.CorrectionOffsets[0] != 4 {
				t.Errorf("member %d: %v", i, lowest)
			}
			g.inspect(i, 308, &lowest, fields("topic", "T", "compareGroup", "g", "filterGroups", "x,g"))
			if lowest.CorrectionOffsets[0] != 1<<63-1 {
				t.Errorf("member %d: %v, g is behind", i, lowest)
			}
			var table protocol.ConsumerOffsetTable
			g.inspect(i, 43, &table, nil)
			if table.OffsetTable["T@h"][0] != 9 || table.OffsetTable["T@g"][0] != 4 {
				t.Errorf("member %d: %v", i, table)
			}
		}
		g.refused(protocol.InvalidParameter, 314, fields("srcGroup", "g", "destGroup", "no.body"))
		g.refused(protocol.SystemError, 314, fields("srcGroup", "g"))
		g.refused(protocol.SystemError, 308, fields("topic", "T"))
	})
}

func TestMembersStand(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		g.alike()
		g.pass(time.Second)
		for i := range g.members {
			var ha protocol.HAStatus
			g.inspect(i, 907, &ha, nil)
			if i != leader {
				if ha.Master || ha.HAClientRuntimeInfo.MasterAddr != g.told(leader) || ha.HAClientRuntimeInfo.MaxOffset == 0 {
					t.Errorf("follower %d: %+v", i, ha)
				}
				continue
			}
			if !ha.Master || ha.InSyncSlaveNums != 2 || len(ha.HAConnectionInfo) != 2 || ha.HAConnectionInfo[0].Diff != 0 ||
				ha.HAConnectionInfo[1].SlaveAckOffset != ha.MasterCommitLogMaxOffset {
				t.Errorf("leader: %+v", ha)
			}
		}
		g.kill(leader)
		next := g.leader(leader)
		g.send(next, "T", 0, "", "in the second term", protocol.Success)
		var epochs protocol.EpochCache
		g.inspect(next, 1007, &epochs, nil)
		n := len(epochs.EpochList)
		if n < 2 || epochs.EpochList[n-1].Epoch <= epochs.EpochList[n-2].Epoch ||
			epochs.EpochList[n-1].StartOffset != epochs.EpochList[n-2].EndOffset || epochs.EpochList[n-1].EndOffset != epochs.MaxOffset {
			t.Errorf("epochs %+v", epochs)
		}
		g.pass(5 * time.Second)
		var ha protocol.HAStatus
		g.inspect(next, 907, &ha, nil)
		if ha.InSyncSlaveNums != 1 {
			t.Errorf("with a dead member: %+v", ha)
		}
		var replicas protocol.BrokerReplicas
		g.inspect(next, 1006, &replicas, nil, protocol.BrokerNames{"RaftNode00", "another"}.Encode()...)
		if r := replicas.ReplicasInfoTable["RaftNode00"]; len(replicas.ReplicasInfoTable) != 1 || len(r.InSyncReplicas) != 2 ||
			len(r.NotInSyncReplicas) != 1 || r.NotInSyncReplicas[0].Alive {
			t.Errorf("replicas %+v", replicas)
		}
	})
}

func TestLeadershipIsHandedOver(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		elect := func(id int) protocol.Fields {
			return fields("clusterName", g.members[0].broker.options.Cluster, "brokerName", "RaftNode00", "brokerId", id)
		}
		for i := range g.members {
			resp := g.inspect(i, 1005, nil, nil)
			if addr, _ := resp.Ext.Get("controllerLeaderAddress"); addr != g.told(leader) {
				t.Errorf("member %d names %s as the leader", i, addr)
			}
		}
		for _, id := range []int{1, 2, 0} {
			var group protocol.ElectedGroup
			resp := g.inspect((leader+1)%3, 1002, &group, elect(id))
			next := g.leader()
			if addr, _ := resp.Ext.Get("masterAddress"); addr != g.told(next) || group.BrokerAddrs[0] != addr || len(group.BrokerAddrs) != 3 {
				t.Errorf("id %d: answered %s and %v, but %s leads", id, addr, group, g.told(next))
			}
			if (next == leader) != (id == 0) {
				t.Errorf("id %d: member %d led and %d does", id, leader, next)
			}
			leader = next
		}
		g.refused(protocol.InvalidParameter, 1002, elect(3))
		g.refused(protocol.InvalidParameter, 1002, elect(0).Set("brokerName", "another"))
		g.refused(protocol.SystemError, 1002, fields("brokerId", 1))
	})
}

func TestConsumersSayWhereTheyAre(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		queue := protocol.MessageQueue{Topic: "T", BrokerName: "RaftNode00"}
		var asked atomic.Int32
		consumer := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("consumer").Dial, Language: protocol.Java,
			Version: 401, Handler: remoting.HandlerFunc(func(r *remoting.Request) {
				if r.Code != protocol.CodeGetConsumerStatusFromClient {
					return
				}
				asked.Add(1)
				r.Reply(&remoting.Command{Body: protocol.ConsumerStatus{MessageQueueTable: map[protocol.MessageQueue]int64{queue: 5}}.Encode()})
			})})
		defer consumer.Close()
		beat := &remoting.Command{Code: 34, Language: protocol.Java, Version: 401, Body: consumerHeartbeat("c", "g", "T")}
		if resp, err := consumer.Invoke(context.Background(), g.members[(leader+1)%3].addr(), beat); err != nil || resp.Code != 0 {
			t.Fatal(resp, err)
		}
		for i := range g.members {
			var status protocol.ConsumerStatus
			g.inspect(i, 223, &status, fields("group", "g", "topic", "T"))
			if status.ConsumerTable["c"][queue] != 5 || int(asked.Load()) != i+1 {
				t.Errorf("member %d: %v after %d questions", i, status, asked.Load())
			}
		}
		g.refused(protocol.ConsumerNotOnline, 223, fields("group", "g", "topic", "T", "clientAddr", "another"))
		g.refused(protocol.SystemError, 223, fields("topic", "T"))
	})
}

func TestGivenUpTransactionsAreResumedOnce(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		producer := newTransactional(g, leader)
		resume := func(i int, id string) *remoting.Command { return g.administer(i, 323, fields("msgId", id)) }
		half := func(id string) string {
			text, _ := g.send(leader, "T", 2, halfProperties(id), "body of "+id, protocol.Success).Ext.Get("msgId")
			return text
		}
		waiting := half("w")
		if resp := resume(leader, waiting); resp.Code != protocol.Success {
			t.Errorf("a half message that waits: %d %q", resp.Code, resp.Remark)
		}
		lost := half("lost")
		g.pass(20 * time.Second) // nobody ends them
		if resp := resume(leader, lost); resp.Code != protocol.IllegalOperation {
			t.Errorf("where a message was before it was given up: %d %q", resp.Code, resp.Remark)
		}
		checks := producer.times("lost")
		given := g.drain(leader, message.CheckMaxTimeTopic, 0)
		if len(given) != 2 {
			t.Fatalf("%d given up, want 2", len(given))
		}
		id := ""
		for _, m := range given {
			if string(m.Body) == "body of lost" {
				id = message.OffsetID(m.StoreHost, m.PhysicalOffset)
			}
		}
		producer.decide("lost", message.FlagCommit)
		if resp := resume((leader+1)%3, id); resp.Code != protocol.Success {
			t.Fatalf("resume: %d %q", resp.Code, resp.Remark)
		}
		g.pass(10 * time.Second)
		for i := range g.members {
			if resp := resume(i, id); resp.Code != protocol.IllegalOperation {
				t.Errorf("again: %d %q", resp.Code, resp.Remark)
			}
		}
		g.kill(leader)
		leader = g.leader(leader)
		if resp := resume(leader, id); resp.Code != protocol.IllegalOperation {
			t.Errorf("again at the next leader: %d %q", resp.Code, resp.Remark)
		}
		g.pass(20 * time.Second)
		if all := g.drain(leader, "T", 2); len(all) != 1 || string(all[0].Body) != "body of lost" || producer.times("lost") <= checks {
			t.Errorf("%d messages came after %d and %d checks", len(all), checks, producer.times("lost"))
		}
		plain, _ := g.send(leader, "T", 0, "", "plain", protocol.Success).Ext.Get("msgId")
		for id, want := range map[string]int32{plain: protocol.IllegalOperation, "nonsense": protocol.InvalidParameter, "": protocol.SystemError} {
			if resp := resume(leader, id); resp.Code != want {
				t.Errorf("%q: %d %q, want %d", id, resp.Code, resp.Remark, want)
			}
		}
	})
}

// TestAResumptionThatWasLostCanBeRepeated: the leader is cut off before any other member has it, and leads again later.
func TestAResumptionThatWasLostCanBeRepeated(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		const way = 20 * time.Millisecond
		g.waitTransactions()
		producer := newTransactional(g, leader)
		g.half(leader, "T", "x")
		g.pass(20 * time.Second) // nobody ends it
		given := g.drain(leader, message.CheckMaxTimeTopic, 0)
		if len(given) != 1 {
			t.Fatalf("%d given up, want 1", len(given))
		}
		id := message.OffsetID(given[0].StoreHost, given[0].PhysicalOffset)
		resume := func() *remoting.Command { return g.administer(leader, 323, fields("msgId", id)) }
		others := []int{(leader + 1) % 3, (leader + 2) % 3}
		for _, i := range others {
			g.net.SetLatency(g.members[leader].name, g.members[i].name, way)
		}
		g.pass(time.Second)
		last := func() offset.Index { return g.members[leader].broker.Status().Raft.LastIndex }
		before, answered := last(), make(chan *remoting.Command)
		go func() { answered <- resume() }()
		for last() == before {
			time.Sleep(way / 20)
		}
		for _, i := range others {
			g.net.Cut(g.members[leader].name, g.members[i].name)
		}
		if resp := <-answered; resp.Code == protocol.Success {
			t.Fatal("a leader without a majority resumed a transaction")
		}
		next := g.leader(leader)
		g.net.HealAll()
		g.alike()
		if err := g.members[next].broker.Node().TransferLeadership(t.Context(), g.members[leader].name); err != nil {
			t.Fatal(err)
		}
		g.leader(others...)
		producer.beat(leader)
		producer.decide("x", message.FlagCommit)
		if resp := resume(); resp.Code != protocol.Success {
			t.Errorf("again: %d %q", resp.Code, resp.Remark)
		}
		g.eventually("the commit", func() bool { return len(g.drain(leader, "T", 2)) == 1 })
		if resp := resume(); resp.Code != protocol.IllegalOperation {
			t.Errorf("once more: %d %q", resp.Code, resp.Remark)
		}
	})
}

// TestNothingIsSaidOfMessagesWhoseKeysLack: while the index of keys is made again nobody knows whether a given-up
// transaction was resumed, or a timed message waits.
func TestNothingIsSaidOfMessagesWhoseKeysLack(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		m := g.members[0].broker.member.Load()
		scheduled, halves := m.scheduled, m.halfMessages
		newest := func(uint32, offset.Physical, int) ([]offset.Physical, bool, error) { return nil, false, nil }
		scheduled.FindByKey, halves.FindByKey = newest, newest
		if found, err := scheduled.ScheduledCopies("T", "x", 0); found != nil || !errors.Is(err, rpc.ErrUnavailable) {
			t.Errorf("a recall: %v, %v", found, err)
		}
		if resumed, err := halves.FindByID("x", func(*message.Message) bool { return true }); resumed || !errors.Is(err, rpc.ErrUnavailable) {
			t.Errorf("a transaction to resume: %t, %v", resumed, err)
		}
	})
}

func TestWhatWaitsIsCounted(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		g.send(leader, "T", 0, "", "makes the topic", protocol.Success)
		for i := range 3 {
			g.send(leader, "T", 0, fmt.Sprint("TIMER_DELAY_SEC\x01600\x02UNIQ_KEY\x01", i, "\x02"), "timed", protocol.Success)
		}
		g.send(leader, "T", 0, "DELAY\x011\x02", "delayed", protocol.Success)
		g.pass(3 * time.Second)
		for i := range g.members {
			var timed protocol.TimerMetrics
			g.inspect(i, 61, &timed, nil)
			if timed.TimingCount["T"].Count != 3 || len(timed.TimingCount) != 1 {
				t.Errorf("member %d: %+v", i, timed)
			}
			var delayed protocol.DelayOffsetTable
			g.inspect(i, 45, &delayed, nil)
			if delayed.OffsetTable[1] != 1 {
				t.Errorf("member %d: %+v", i, delayed)
			}
		}
	})
}

// Without a leader, what a follower can tell is told, and everything else ends with 14.
func TestInspectionWithoutALeader(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		left := (leader + 1) % 3
		g.kill(leader)
		g.kill((leader + 2) % 3)
		g.pass(10 * time.Second)
		all := fields("topic", "T", "group", "g", "queueId", 0, "index", 0, "count", 1, "isOrder", false, "srcGroup", "g", "destGroup", "g", "compareGroup", "g",
			"msgId", "x", "clusterName", "c", "brokerName", "b", "brokerId", 1)
		for code, want := range map[int32]int32{321: 0, 907: 0, 1007: 0, 317: 14, 303: 14, 343: 14, 345: 14, 314: 14, 308: 14,
			323: 14, 223: 14, 43: 14, 45: 14, 61: 14, 1002: 14, 1005: 14, 1006: 14} {
			if resp := g.administer(left, code, all); resp.Code != want {
				t.Errorf("%d: %d %q, want %d", code, resp.Code, resp.Remark, want)
			}
		}
	})
}

// exportConfigs of RocketMQ 4.x ends with an error if one of these keys is missing.
func TestConfigurationHasWhatToolsRead(t *testing.T) {
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range g.members {
			text := "\n" + string(g.inspect(i, protocol.CodeGetBrokerConfig, nil, nil).Body)
			for _, key := range strings.Fields("brokerClusterName brokerId brokerName brokerRole fileReservedTime filterServerNums flushDiskType maxMessageSize messageDelayLevel " +
				"msgTraceTopicName slaveReadEnable traceOn traceTopicEnable useTLS autoCreateTopicEnable autoCreateSubscriptionGroup") {
				if !strings.Contains(text, "\n"+key+"=") {
					t.Errorf("member %d lacks %s", i, key)
				}
			}
			if leads := strings.Contains(text, "\nbrokerId=0\n") && strings.Contains(text, "\nbrokerRole=SYNC_MASTER\n"); leads != (i == leader) {
				t.Errorf("member %d, where %d leads: %s", i, leader, text)
			}
		}
	})
}

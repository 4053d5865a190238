//go:build linux

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/deadletter"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	oldTopic      = "old"      // has messages whose properties release 0.6 stored as data
	prefixedTopic = "%LMQ%old" // an ordinary topic, because release 0.6 created it
	prefixedGroup = "%LMQ%readers"
	oldLightQueue = "%LMQ%copied" // only copies name it, so it stays empty
	oldQueue      = 1             // no priority of the old messages would choose it
	nameServer    = "namesrv"
	kvNamespace   = "upgrade"
)

// oldProperties are names and values that release 0.6 accepts without acting on them.
var oldProperties = [][]string{
	{message.PropertyPriority, "high"},
	{message.PropertyPriority, "3", message.PropertyShardingKey, "a"},
	{message.PropertyKeys, "a", "TOMBSTONE", "true"},
	{message.PropertyDeadLetter, "g/b/0/0", message.PropertyPriority, "3", message.PropertyLiteTopic, "a", message.PropertyMultiDispatch, oldLightQueue},
}

// topicKinds follows what release 0.7 adds through a rolling upgrade from 0.6: priorities, light queues, lite,
// compacted and static topics, and the replicated key-value entries of the NameServers.
type topicKinds struct {
	g          *group
	b          *broker
	brokerName string
	stored     map[string][]oldMessage // by topic, in the order of oldQueue
	commit     ending                  // of a half message that release 0.6 has stored
}

type oldMessage struct {
	body       string
	properties []string
}

// call is a request to a broker.
type call struct {
	code   int32
	header protocol.Header
	body   []byte
}

func createTopic(name, attributes string) call {
	return call{code: protocol.CodeUpdateAndCreateTopic, header: topicHeader(name, attributes)}
}

func topicHeader(name, attributes string) *protocol.CreateTopicHeader {
	return &protocol.CreateTopicHeader{Topic: name, ReadQueueNums: 4, WriteQueueNums: 4, Perm: protocol.PermRead | protocol.PermWrite,
		TopicFilterType: "SINGLE_TAG", Attributes: attributes}
}

func createGroup(name, attribute, value string) call {
	g := protocol.DefaultSubscriptionGroupConfig(name)
	g.Attributes = map[string]string{attribute: value}
	return call{code: protocol.CodeUpdateAndCreateSubscriptionGroup, body: g.Encode()}
}

// sendTo sends a message with the given names and values of properties to oldQueue.
func sendTo(topic, body string, flags int32, properties ...string) call {
	all := []message.KeyValue{{Name: message.PropertyUniqueKey, Value: body}}
	for pair := range slices.Chunk(properties, 2) {
		all = append(all, message.KeyValue{Name: pair[0], Value: pair[1]})
	}
	h := &protocol.SendMessageHeader{ProducerGroup: featuresTopic, Topic: topic, QueueID: oldQueue, SysFlag: flags, Properties: message.EncodeProperties(all...)}
	if slices.Contains(properties, message.PropertyDeadLetter) {
		h.ProducerGroup = deadletter.ProducerGroup
	}
	return call{protocol.CodeSendMessageV2, h, []byte(body)}
}

func pullFrom(topic string, queue int32) call {
	h := &protocol.PullMessageHeader{ConsumerGroup: prefixedGroup, Topic: topic, QueueID: queue, MaxMsgNums: 1024,
		SysFlag: protocol.PullSubscription, Subscription: "*"}
	return call{code: protocol.CodePullMessage, header: h}
}

var (
	createPriorityTopic  = createTopic("jobs", "+message.type=PRIORITY")
	createLiteParent     = createTopic("chat", "+message.type=LITE,+lite.topic.expiration=60")
	createCompactedTopic = createTopic("settings", "+cleanup.policy=COMPACTION")
	createLiteGroup      = createGroup("gateways", "+lite.bind.topic", "chat")
	createFactorGroup    = createGroup("workers", "+priority.factor", "50")
	sendToLightQueue     = sendTo(oldTopic, "light", 0, message.PropertyMultiDispatch, "%LMQ%alice")
	subscribeLite        = call{code: protocol.CodeLiteSubscriptionCtl, body: (&protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{
		{Action: protocol.LitePartialAdd, ClientID: "c", Group: "gateways", Topic: "chat", LiteTopics: []string{"session"}},
	}}).Encode()}
	popLite = call{code: protocol.CodePopLiteMessage, header: &protocol.PopLiteMessageHeader{
		ClientID: "c", ConsumerGroup: "gateways", Topic: "chat", MaxMsgNum: 1, InvisibleTime: 10_000, PollTime: 1000,
	}}
)

func (k *topicKinds) createStaticTopic() call {
	return call{protocol.CodeUpdateAndCreateStaticTopic, topicHeader("clicks", ""),
		topicattr.NewMapping(1, 4, []int32{0, 1, 2, 3}).EncodeDetail("clicks", k.brokerName)}
}

// openTopicKinds stores on release 0.6 what has a meaning in 0.7. For any other release it returns nil, on which mixed
// and upgraded do nothing.
func (g *group) openTopicKinds(b *broker) *topicKinds {
	if g.old != release06 {
		return nil
	}
	k := &topicKinds{g: g, b: b, stored: map[string][]oldMessage{}}
	k.awaitRoute()
	k.must(createTopic(prefixedTopic, ""))
	k.must(createTopic(oldTopic, ""))
	k.must(createGroup(prefixedGroup, "+lite.sub.model", "Shared"))
	k.storeOld("before")
	g.insist("an offset is committed", func(ctx context.Context) error { return b.CommitOffset(ctx, prefixedGroup, k.prefixedQueue(), 1) })
	k.putEntry("on-0.6")

	copied := append([]string{message.PropertyTransaction, "true", message.PropertyProducerGroup, featuresTopic}, oldProperties[len(oldProperties)-1]...)
	var half protocol.SendMessageResponseHeader
	err := half.Decode(k.must(sendTo(oldTopic, "half", message.FlagPrepared, copied...)).Ext)
	_, position, badID := message.ParseOffsetID(half.MsgID)
	if err := errors.Join(err, badID); err != nil {
		g.t.Fatal(err)
	}
	k.commit = func(ctx context.Context) error {
		h := &protocol.EndTransactionHeader{ProducerGroup: featuresTopic, HalfOffset: half.QueueOffset, Position: int64(position), Outcome: message.FlagCommit}
		_, err := b.request(ctx, protocol.CodeEndTransaction, h, nil)
		return err
	}
	return k
}

// awaitRoute waits until the NameServer, which may just have started, knows the broker group.
func (k *topicKinds) awaitRoute() {
	k.g.t.Helper()
	k.g.until("the route", func() bool {
		route, err := k.b.RefreshRoute(k.g.t.Context(), featuresTopic)
		if err == nil {
			k.brokerName = route.Brokers[0].Name
		}
		return err == nil
	})
}

func (k *topicKinds) prefixedQueue() client.Queue {
	return client.Queue{Topic: prefixedTopic, Broker: k.brokerName, ID: oldQueue}
}

// storeOld makes the requests that release 0.6 accepts. Every later stage must accept them too.
func (k *topicKinds) storeOld(when string) {
	k.g.t.Helper()
	k.must(createTopic(oldTopic, "+lite.topic.expiration=-1,+cleanup.policy=DELETE"))
	k.must(createTopic(prefixedTopic, "+message.type=NORMAL"))
	k.must(createGroup("unordered", "+priority.factor", "0"))
	for _, topic := range []string{oldTopic, prefixedTopic} {
		for i, properties := range oldProperties {
			m := oldMessage{fmt.Sprint(when, "-", i), properties}
			k.must(sendTo(topic, m.body, 0, properties...))
			k.stored[topic] = append(k.stored[topic], m)
		}
	}
}

// mixed checks a broker group in which some members still run release 0.6. Before the last one is replaced, it upgrades
// the NameServer and makes an upgraded member the leader.
func (k *topicKinds) mixed(upgraded map[string]bool) {
	if k == nil {
		return
	}
	k.g.t.Helper()
	k.wantEntry("on-0.6")
	if len(upgraded) == len(k.g.Members)-1 {
		k.g.replace(nameServer, present)
		k.awaitRoute()
		k.putEntry("while-mixed")
		k.g.lead(slices.Min(slices.Collect(maps.Keys(upgraded))))
	}
	k.storeOld(fmt.Sprint("with-", len(upgraded)))
	const unsupported, needs07 = "not supported", "release 0.7 or later"
	for _, c := range []call{
		createLiteParent, createCompactedTopic, k.createStaticTopic(), createLiteGroup, createFactorGroup, sendToLightQueue, subscribeLite, popLite,
		createTopic(oldTopic, "+lite.topic.expiration=60"),
	} {
		k.refused(c, unsupported, needs07)
	}
	k.refused(createPriorityTopic, unsupported, "runs a release that has priorities")
	k.refused(sendTo(oldTopic, "urgent", 0, message.PropertyPriority, "3"), unsupported, "PRIORITY")
	k.refused(sendTo(oldTopic, "lite", 0, message.PropertyLiteTopic, "session"), unsupported, "has no lite topics")
	k.refused(pullFrom("%LMQ%alice", 0), "not exist", needs07)
	k.must(call{code: protocol.CodeDeleteTopicInBroker, header: &protocol.TopicHeader{Topic: "%LMQ%missing"}})
	k.checkOld()
}

// upgraded uses each feature, kills the leader, and checks the old and the new data.
func (k *topicKinds) upgraded() {
	if k == nil {
		return
	}
	g := k.g
	g.t.Helper()
	k.storeOld("after")
	g.insist("the half message is committed", k.commit)
	k.stored[oldTopic] = append(k.stored[oldTopic], oldMessage{"half", oldProperties[len(oldProperties)-1]})
	for _, c := range []call{
		createPriorityTopic, createLiteParent, createCompactedTopic, createLiteGroup, createFactorGroup, sendToLightQueue,
		sendTo("jobs", "routine", 0), sendTo("jobs", "urgent", 0, message.PropertyPriority, "3"),
		sendTo("chat", "other", 0, message.PropertyLiteTopic, "other"), sendTo("chat", "lite", 0, message.PropertyLiteTopic, "session"),
		sendTo("settings", "blue", 0, message.PropertyKeys, "colour"),
	} {
		k.must(c)
	}
	k.stored[oldTopic] = append(k.stored[oldTopic], oldMessage{body: "light"})
	k.refused(createTopic("%LMQ%new", ""), "light queue")
	k.refused(sendTo(oldTopic, "listed", 0, message.PropertyMultiDispatch, prefixedTopic), "is an ordinary topic")

	g.until("the NameServer hands its entry over", func() bool { return strings.Contains(g.Log(nameServer), "KV entry handed over") })
	k.putEntry("after")
	k.must(k.createStaticTopic())

	k.killLeader()
	k.checkOld()
	k.wantBodies(pullFrom(oldLightQueue, 0))
	k.wantBodies(pullFrom("%LMQ%alice", 0), "light")
	k.wantBodies(pullFrom("settings", oldQueue), "blue")
	k.refused(sendTo("settings", "keyless", 0), "is compacted")
	k.checkPriorities()
	k.checkLiteTopic()
	k.checkStaticTopic()
	k.wantEntry("while-mixed")
	k.wantEntry("after")
}

// killLeader kills the leader, and the NameServer with it, and starts both again.
func (k *topicKinds) killLeader() {
	g, leader := k.g, k.g.next(nil)
	g.lead(leader)
	for _, name := range []string{leader, nameServer} {
		g.Dev("kill", name, "--signal", "KILL")
	}
	g.dev(present, "start", nameServer)
	k.awaitRoute()
	g.served()
	g.dev(present, "start", leader)
	g.goesOn()
}

// checkOld compares the messages and the offset that storeOld and openTopicKinds have stored.
func (k *topicKinds) checkOld() {
	k.g.t.Helper()
	for topic, want := range k.stored {
		got := k.read(pullFrom(topic, oldQueue), len(want))
		if !slices.EqualFunc(got, want, func(got message.Message, want oldMessage) bool {
			for pair := range slices.Chunk(want.properties, 2) {
				if value, _ := message.Property(got.Properties, pair[0]); value != pair[1] {
					return false
				}
			}
			return string(got.Body) == want.body
		}) {
			k.g.t.Fatalf("topic %s has %q, want %q with their properties", topic, bodies(got), want)
		}
	}
	k.g.insist("the offset is read", func(ctx context.Context) error {
		at, _, err := k.b.CommittedOffset(ctx, prefixedGroup, k.prefixedQueue())
		if err == nil && at != 1 {
			k.g.t.Errorf("the offset of %s in %s is %d, want 1", prefixedGroup, prefixedTopic, at)
		}
		return err
	})
}

// checkPriorities pops with a new consumer group in each attempt, because a pop whose response is lost hides its
// messages.
func (k *topicKinds) checkPriorities() {
	attempt := 0
	k.g.insist("a pop of the priority topic", func(ctx context.Context) error {
		attempt++
		h := &protocol.PopMessageHeader{ConsumerGroup: fmt.Sprint("jobs-", attempt), Topic: "jobs", QueueID: protocol.AnyQueue,
			MaxMsgNums: 32, InvisibleTime: within.Milliseconds()}
		response, err := k.b.request(ctx, protocol.CodePopMessage, h, nil)
		if err != nil {
			return err
		}
		if got := bodies(k.messages(response)); !slices.Equal(got, []string{"urgent", "routine"}) {
			k.g.t.Errorf("popped %q, want the urgent message first", got)
		}
		return nil
	})
}

func (k *topicKinds) checkLiteTopic() {
	var got []string
	k.g.until("a lite message is delivered", func() bool {
		k.must(subscribeLite)
		got = bodies(k.messages(k.must(popLite, protocol.PollingTimeout)))
		return len(got) > 0
	})
	if got[0] != "lite" {
		k.g.t.Errorf("the subscriber got %q", got)
	}
}

func (k *topicKinds) checkStaticTopic() {
	k.must(sendTo("clicks", "click", 0))
	k.wantBodies(pullFrom("clicks", oldQueue), "click")
	k.g.until("the route has the logical queues", func() bool {
		response, err := k.b.InvokeNameServer(k.g.t.Context(), protocol.CodeGetRouteInfoByTopic, &protocol.RouteHeader{Topic: "clicks"}, nil)
		return err == nil && strings.Contains(string(response.Body), `"totalQueues":4`)
	})
}

// must repeats a request to the leader until it succeeds or gets one of the codes.
func (k *topicKinds) must(c call, codes ...int32) (response *remoting.Command) {
	k.g.t.Helper()
	k.g.insist(fmt.Sprintf("request %d %+v", c.code, c.header), func(ctx context.Context) (err error) {
		response, err = k.b.request(ctx, c.code, c.header, c.body, append(codes, protocol.Success)...)
		return err
	})
	return response
}

// refused checks that every member refuses a request for one of the reasons. Other errors, such as those of an
// election, lead to another attempt.
func (k *topicKinds) refused(c call, reasons ...string) {
	k.g.t.Helper()
	for name, addr := range k.g.Members {
		what, seen := fmt.Sprintf("%s refuses request %d %+v with one of %q", name, c.code, c.header, reasons), ""
		k.g.until(what, func() bool {
			_, err := k.b.Invoke(k.g.t.Context(), addr, c.code, c.header, c.body)
			if err == nil {
				k.g.t.Fatalf("it is accepted; want that %s", what)
			}
			if says(err, reasons) {
				return true
			}
			if err.Error() != seen {
				seen = err.Error()
				k.g.t.Logf("%s: %v", what, err)
			}
			return false
		})
	}
}

// read repeats a pull until it returns at least count messages. After an election the route may name a follower, which
// may be behind.
func (k *topicKinds) read(pull call, count int) (got []message.Message) {
	k.g.t.Helper()
	k.g.until(fmt.Sprintf("%d messages for %+v", count, pull.header), func() bool {
		response, err := k.b.request(k.g.t.Context(), pull.code, pull.header, nil, protocol.Success, protocol.PullNotFound)
		if err != nil {
			return false
		}
		if got = k.messages(response); len(got) < count {
			k.g.t.Logf("only %q of %d messages", bodies(got), count)
		}
		return len(got) >= count
	})
	return got
}

// messages decodes a response, without the duplicates that repeated sends leave.
func (k *topicKinds) messages(response *remoting.Command) (all []message.Message) {
	for rest := response.Body; len(rest) > 0; {
		m, size, err := message.DecodeStored(rest)
		if err != nil {
			k.g.t.Fatal(err)
		}
		rest = rest[size:]
		if !slices.Contains(bodies(all), string(m.Body)) {
			all = append(all, m)
		}
	}
	return all
}

func bodies(messages []message.Message) (all []string) {
	for _, m := range messages {
		all = append(all, string(m.Body))
	}
	return all
}

func (k *topicKinds) wantBodies(pull call, want ...string) {
	k.g.t.Helper()
	if got := bodies(k.read(pull, len(want))); !slices.Equal(got, want) {
		k.g.t.Errorf("%+v: got %q, want %q", pull.header, got, want)
	}
}

// putEntry stores a key-value entry whose value is its key.
func (k *topicKinds) putEntry(key string) {
	k.g.t.Helper()
	k.g.insist("entry "+key+" is stored", func(ctx context.Context) error {
		_, err := k.b.InvokeNameServer(ctx, protocol.CodePutKVConfig, &protocol.PutKVHeader{Namespace: kvNamespace, Key: key, Value: key}, nil)
		return err
	})
}

func (k *topicKinds) wantEntry(key string) {
	k.g.t.Helper()
	k.g.insist("entry "+key+" is read", func(ctx context.Context) error {
		response, err := k.b.InvokeNameServer(ctx, protocol.CodeGetKVConfig, &protocol.KVHeader{Namespace: kvNamespace, Key: key}, nil)
		if err != nil {
			return err
		}
		if value, _ := response.Ext.Get("value"); value != key {
			k.g.t.Errorf("entry %s has the value %q", key, value)
		}
		return nil
	})
}

package broker

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/dispatch"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// producers are the stock clients, with the codes after which a synchronous send goes to another broker or queue.
var producers = []struct {
	name  string
	again []int32 // nil: all
}{
	{"Java before 5.3", []int32{1, 14, 16, 17, 204, 205}}, // DefaultMQProducer, retryResponseCodes
	{"Java from 5.3", []int32{1, 2, 14, 16, 17, 204, 205}},
	{"Go 2.1.2", []int32{1, 14, 16, 17}},       // needRetryCode; earlier ones after none
	{"C++", nil},                               // sendDefaultImpl
	{"Node", []int32{1, 14, 16, 17, 204, 205}}, // ali-ons, MQProducer#send
}

// refusedSend is an answer to a send that was not stored, or of which that is not known.
type refusedSend struct {
	why       string
	elsewhere bool  // another broker or queue, or the same one later, may take the message
	err       error // of what the test cannot bring about with one request: other tests do

	topic      string // "" is T
	queue      int
	properties string
	body       string // "" is x
	more       []any
	code       int32
}

// refusedSends are all of them. The page docs/compat.md is made from this list.
var refusedSends = []refusedSend{
	{why: "the broker group has no leader for 2 s, or the broker is starting or stopping", elsewhere: true, err: rpc.ErrNoLeader},
	{why: "the leader is overloaded for 2 s: its disk is too slow or its proposal queue is full", elsewhere: true, err: rpc.ErrOverload},
	{why: "the forwarding stream to the leader is full for 2 s", elsewhere: true, err: dispatch.ErrStreamFull},
	{why: "the disk is full", elsewhere: true, err: raftlog.ErrDiskFull},
	{why: "the leader changed during the write; the message may have been stored", elsewhere: true, err: rpc.ErrOutcomeUnknown},
	{why: "the broker is not writable (brokerPermission)", elsewhere: true, err: rpc.ErrNoPermission},
	{why: "the topic does not exist and is not created automatically", elsewhere: true, topic: "new1",
		more: []any{"c", "NoSuchTopic"}, code: protocol.TopicNotExist},
	{why: "the default topic that the send names cannot be inherited from", elsewhere: true, topic: "new2",
		more: []any{"c", "BenchmarkTest"}, code: protocol.TopicNotExist},
	{why: "the queue does not exist in the topic", elsewhere: true, queue: 4, code: protocol.TopicNotExist},
	{why: "the topic is the retry topic (%RETRY%) of a consumer group that does not exist", elsewhere: true, topic: "%RETRY%nobody", code: protocol.TopicNotExist},
	{why: "the topic is an internal topic of the broker", topic: "SCHEDULE_TOPIC_XXXX", code: protocol.NoPermission},
	{why: "the message is a half or scheduled message, which a member's release does not support", err: ingest.ErrNotEnabled},
	{why: "the user or the topic is over [quota](security.md#quotas)", err: rpc.ErrOverQuota},
	{why: "the delivery time is beyond `delay.max`", properties: "TIMER_DELAY_SEC\x019999999\x02", code: protocol.MessageIllegal},
	{why: "a numeric header field is not a number", more: []any{"e", "two"}, code: protocol.SystemError},
	{why: "the topic name is invalid", topic: "a/b", code: protocol.InvalidParameter},
	{why: "the body is empty", body: "none", code: protocol.MessageIllegal},
	{why: "the body is longer than `limits.message_size`", body: strings.Repeat("x", 65_537), code: protocol.MessageIllegal},
	{why: "the properties exceed 32,767 bytes", properties: "K\x01" + strings.Repeat("p", 32_765) + "\x02", code: protocol.MessageIllegal},
	{why: "the properties leave no room for those that a delay adds", properties: "DELAY\x013\x02K\x01" + strings.Repeat("p", 32_700) + "\x02",
		code: protocol.MessageIllegal},
	{why: "the delay level is not a number", properties: "DELAY\x01soon\x02", code: protocol.MessageIllegal},
	{why: "a property requests [an unsupported feature](instructions.md)", properties: "__LITE_TOPIC\x01a\x02", code: protocol.MessageIllegal},
	{why: "the batch cannot be decoded", more: []any{"m", true}, code: protocol.MessageIllegal},
}

func (f *refusedSend) answered() int32 {
	if f.err != nil {
		code, _ := rpc.ReplyOf(f.err)
		return code
	}
	return f.code
}

// refusalsPage is the section of docs/compat.md about them.
func refusalsPage() string {
	var b strings.Builder
	b.WriteString(`
## Refused sends

If another broker or queue might accept the message, the send is refused with a code that every stock producer retries. A message that no broker
would accept gets the same code as in RocketMQ. Asynchronous sends in Java and Go are not retried: they pass every code to the callback.

| Code | Causes |
|---|---|
`)
	causes := map[int32][]string{}
	for _, f := range refusedSends {
		causes[f.answered()] = append(causes[f.answered()], strings.ToUpper(f.why[:1])+f.why[1:])
	}
	for _, code := range slices.Sorted(maps.Keys(causes)) {
		fmt.Fprintf(&b, "| %d | %s |\n", code, strings.Join(causes[code], ". "))
	}
	b.WriteString("\n| Producer | Retries on |\n|---|---|\n")
	for _, p := range producers {
		codes := "every code"
		if p.again != nil {
			codes = strings.Trim(strings.ReplaceAll(fmt.Sprint(p.again), " ", ", "), "[]")
		}
		fmt.Fprintf(&b, "| %s | %s |\n", p.name, codes)
	}
	return b.String()
}

func sentAgainBy(code int32) string {
	var names []string
	for _, p := range producers {
		if p.again == nil || slices.Contains(p.again, code) {
			names = append(names, p.name)
		}
	}
	if len(names) == len(producers) {
		return "all"
	}
	return strings.Join(names, ", ")
}

func TestWhatAnotherBrokerMayTakeIsSentToIt(t *testing.T) {
	for _, f := range refusedSends {
		if by := sentAgainBy(f.answered()); f.elsewhere && by != "all" {
			t.Errorf("%s: %d is sent again by %s only", f.why, f.answered(), by)
		}
	}
}

func TestRefusedSends(t *testing.T) {
	one(t, func(o *Options) { o.MessageBytesMax, o.AutoCreateGroup = 65_536, false }, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "first", protocol.Success)
		for _, f := range refusedSends {
			if f.err != nil {
				continue
			}
			topic, body := f.topic, "x"
			if topic == "" {
				topic = "T"
			}
			if f.body != "" {
				body = strings.TrimPrefix(f.body, "none")
			}
			resp := g.call(0, 310, sendFields(topic, f.queue, f.properties, f.more...), []byte(body))
			if resp.Code != f.code || resp.Remark == "" {
				t.Errorf("%s: %d %q, want %d", f.why, resp.Code, resp.Remark, f.code)
			}
			if region, _ := resp.Ext.Get("MSG_REGION"); region != "DefaultRegion" {
				t.Errorf("%s: no region in the answer", f.why)
			}
		}
		if resp := g.send(0, "T", 0, "", "second", protocol.Success); number(t, resp, "queueOffset") != 1 {
			t.Error("a refused send was stored, or took a queue offset")
		}
	})
}

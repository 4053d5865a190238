package light

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The parent topic and the lite group of the tests of lite consumers.
const (
	liteParent = "chat"
	liteGroup  = "readers"
)

// simulateLite starts a broker group that has liteParent, and liteGroup with the given names and values of attributes.
func simulateLite(t *testing.T, members int, attributes []string, test func(c *cluster)) {
	simulate(t, members, func(c *cluster) {
		c.startLite(attributes...)
		test(c)
	})
}

func (c *cluster) startLite(attributes ...string) {
	c.T.Helper()
	c.Start()
	c.Must(c.at().putTopic(liteParent, 2, "+message.type=LITE"))
	c.Must(c.at().putLiteGroup(liteGroup, attributes...))
}

func (to target) putLiteGroup(name string, attributes ...string) error {
	return to.putGroup(name, func(g *protocol.SubscriptionGroupConfig) {
		g.Attributes = map[string]string{"+lite.bind.topic": liteParent}
		for pair := range slices.Chunk(attributes, 2) {
			g.Attributes["+"+pair[0]] = pair[1]
		}
	})
}

var (
	exclusiveGroup = []string{"lite.sub.model", "Exclusive"}
	wildcardGroup  = []string{"lite.sub.wildcard", "true"}
)

// say sends the words of text. A word such as a2 goes to the lite topic a.
func (c *cluster) say(text string) {
	c.T.Helper()
	for word := range strings.FieldsSeq(text) {
		c.Must(c.at().send(liteParent, word, message.PropertyLiteTopic, strings.TrimRight(word, "0123456789")))
	}
}

// liteClient does what the proxy does for one lite consumer. Its methods with a plain name fail the test on an error.
type liteClient struct {
	c         *cluster
	id, group string
	via       func() target
	header    protocol.PopLiteMessageHeader // the template of its pops
	fields    protocol.Fields               // further fields of its pops
}

func (c *cluster) liteClient(id string) *liteClient {
	return &liteClient{c: c, id: id, group: liteGroup, via: c.at, header: protocol.PopLiteMessageHeader{MaxMsgNum: 32, InvisibleTime: 10_000}}
}

// trySync returns the lite topics that the client has lost, separated by blanks.
func (lc *liteClient) trySync(action, names string, option *protocol.LiteOffsetOption) (lost string, err error) {
	body := protocol.LiteSubscriptionRequest{Subscriptions: []protocol.LiteSubscription{
		{Action: action, ClientID: lc.id, Group: lc.group, Topic: liteParent, LiteTopics: strings.Fields(names), OffsetOption: option},
	}}
	resp, err := lc.via().invoke(protocol.CodeLiteSubscriptionCtl, nil, body.Encode())
	if err != nil {
		return "", err
	}
	var result protocol.LiteSubscriptionResponse
	err = result.Decode(resp.Body)
	return strings.Join(result.Unsubscribed, " "), err
}

func (lc *liteClient) sync(action, names string) (lost string) {
	lc.c.T.Helper()
	lost, err := lc.trySync(action, names, nil)
	lc.c.Must(err)
	return lost
}

func (lc *liteClient) subscribe(names string) *liteClient {
	lc.c.T.Helper()
	lc.sync(protocol.LitePartialAdd, names)
	return lc
}

// liteMessage is a delivered message.
type liteMessage struct {
	body, liteTopic string
	earlier         int32 // deliveries
	receipt         protocol.Receipt
}

// liteBatch is the result of a pop.
type liteBatch struct {
	messages []liteMessage
	lost     string
	err      error
}

// String lists the bodies, each with an apostrophe for every earlier delivery, and then the lost lite topics.
func (b liteBatch) String() string {
	var words []string
	for _, m := range b.messages {
		words = append(words, m.body+strings.Repeat("'", int(m.earlier)))
	}
	if b.lost != "" {
		words = append(words, "lost:"+b.lost)
	}
	if b.err != nil {
		words = append(words, b.err.Error())
	}
	return strings.Join(words, " ")
}

// withFields is a header with further fields.
type withFields struct {
	protocol.Header
	further protocol.Fields
}

func (h withFields) AppendFields(dst protocol.Fields) protocol.Fields {
	return append(h.Header.AppendFields(dst), h.further...)
}

func (lc *liteClient) tryPop(wait time.Duration) (b liteBatch) {
	h := lc.header
	h.ClientID, h.ConsumerGroup, h.Topic, h.PollTime = lc.id, lc.group, liteParent, wait.Milliseconds()
	resp, err := lc.via().invoke(protocol.CodePopLiteMessage, withFields{&h, lc.fields}, nil, protocol.PollingTimeout)
	if err != nil {
		return liteBatch{err: err}
	}
	var header protocol.PopLiteMessageResponseHeader
	b.err = header.Decode(resp.Ext)
	b.lost = header.Unsubscribed
	for _, m := range lc.c.decodeMessages(resp.Body) {
		name, _ := message.Property(m.Properties, message.PropertyLiteTopic)
		if m.Topic != liteParent || m.QueueID != 0 {
			b.err = fmt.Errorf("a message of queue %d of topic %s", m.QueueID, m.Topic)
		}
		b.messages = append(b.messages, liteMessage{string(m.Body), name, m.ReconsumeTimes, header.Receipt("g0", int64(m.QueueOffset))})
	}
	return b
}

// gets pops without waiting and compares the result with want, which is written as liteBatch.String does.
func (lc *liteClient) gets(want string) []liteMessage {
	lc.c.T.Helper()
	return lc.c.wantBatch(lc.tryPop(0), want)
}

func (c *cluster) wantBatch(b liteBatch, want string) []liteMessage {
	c.T.Helper()
	if b.String() != want {
		c.T.Fatalf("popped %q, want %q", b, want)
	}
	return b.messages
}

// poll starts a long poll of 30 s and returns when it is parked or answered.
func (lc *liteClient) poll() <-chan liteBatch {
	result, fixed, to := make(chan liteBatch, 1), *lc, lc.via()
	fixed.via = func() target { return to }
	lc.c.Go(func() { result <- fixed.tryPop(30 * time.Second) })
	lc.c.Pass(20 * time.Millisecond)
	return result
}

// answered returns the results of those polls that have one, or get it in the next 100 ms.
func (c *cluster) answered(polls ...<-chan liteBatch) (all []liteBatch) {
	c.Pass(100 * time.Millisecond)
	synctest.Wait()
	for _, p := range polls {
		if len(p) > 0 {
			all = append(all, <-p)
		}
	}
	return all
}

// oneGets checks that exactly one of the polls is answered, with want.
func (c *cluster) oneGets(want string, polls ...<-chan liteBatch) []liteMessage {
	c.T.Helper()
	all := c.answered(polls...)
	if len(all) != 1 {
		c.T.Fatalf("the polls got %q, want one to get %q", all, want)
	}
	return c.wantBatch(all[0], want)
}

func (c *cluster) stillWait(polls ...<-chan liteBatch) {
	c.T.Helper()
	if all := c.answered(polls...); len(all) > 0 {
		c.T.Fatalf("the polls got %q, want them to wait", all)
	}
}

func (lc *liteClient) tryAck(m liteMessage, deadLetter bool) error {
	return lc.via().ask(protocol.CodeAckMessage, &protocol.AckMessageHeader{
		ConsumerGroup: lc.group, Topic: liteParent, LiteTopic: m.liteTopic, Receipt: m.receipt.String(), Offset: m.receipt.QueueOffset, DeadLetter: deadLetter}, nil)
}

func (lc *liteClient) ack(messages ...liteMessage) {
	lc.c.T.Helper()
	for _, m := range messages {
		lc.c.Must(lc.tryAck(m, false))
	}
}

// tryChange sends h for m, and returns m with its new receipt.
func (lc *liteClient) tryChange(m liteMessage, h protocol.ChangeInvisibleTimeHeader) (liteMessage, error) {
	h.ConsumerGroup, h.Topic, h.LiteTopic, h.Receipt, h.Offset = lc.group, liteParent, m.liteTopic, m.receipt.String(), m.receipt.QueueOffset
	resp, err := lc.via().invoke(protocol.CodeChangeMessageInvisibleTime, &h, nil)
	if err != nil {
		return m, err
	}
	var changed protocol.ChangeInvisibleTimeResponseHeader
	err = changed.Decode(resp.Ext)
	m.receipt.PopTime = changed.PopTime
	return m, err
}

// putBack makes messages visible again after d. With suspend their delivery does not count.
func (lc *liteClient) putBack(d time.Duration, suspend bool, messages ...liteMessage) {
	lc.c.T.Helper()
	for _, m := range messages {
		_, err := lc.tryChange(m, protocol.ChangeInvisibleTimeHeader{InvisibleTime: d.Milliseconds(), Suspend: suspend})
		lc.c.Must(err)
	}
}

// liteInfo sends an admin request and decodes the response.
func (to target) liteInfo(code int32, header protocol.Header, into interface{ Decode([]byte) error }) {
	to.c.T.Helper()
	resp, err := to.invoke(code, header, nil)
	to.c.Must(err)
	to.c.Must(into.Decode(resp.Body))
}

// liteLag returns the lag of liteGroup.
func (c *cluster) liteLag() int64 {
	c.T.Helper()
	var info protocol.LiteGroupInfo
	c.at().liteInfo(protocol.CodeGetLiteGroupInfo, &protocol.LiteGroupHeader{Group: liteGroup}, &info)
	return info.Lag
}

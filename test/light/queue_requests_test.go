package light

import (
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	parentTopic = "events"
	queueA      = "%LMQ%a"
	queueB      = "%LMQ%events%+%" // as rocketmq-mqtt writes the topic filter events/+/
	deviceGroup = "%LMQ%device@1"
)

// startWithParent starts the cluster and creates parentTopic in its first broker group.
func (c *cluster) startWithParent() {
	c.T.Helper()
	c.Start()
	c.Must(c.at().putTopic(parentTopic, 2, ""))
}

// dispatch sends a message to parentTopic and lists it in light queues, whose names are separated by commas.
func (to target) dispatch(queues, body string, properties ...string) error {
	return to.send(parentTopic, body, append(properties, message.PropertyMultiDispatch, queues)...)
}

// dispatchAll is dispatch for several bodies that must be stored.
func (to target) dispatchAll(queues string, bodies ...string) {
	to.c.T.Helper()
	for _, body := range bodies {
		to.c.Must(to.dispatch(queues, body))
	}
}

// queuePull is the response to a pull.
type queuePull struct {
	code     int32
	next     int64
	messages []message.Message
}

// pullQueue pulls a light queue as deviceGroup. more overrides fields of the request.
func (to target) pullQueue(queue string, from int64, wait time.Duration, more ...any) (p queuePull, err error) {
	header := fields{"consumerGroup", deviceGroup, "topic", queue, "queueId", 0, "queueOffset", from, "maxMsgNums", 32,
		"sysFlag", protocol.PullSuspend | protocol.PullSubscription,
		"commitOffset", 0, "suspendTimeoutMillis", wait.Milliseconds(), "subscription", "*", "subVersion", 0, "expressionType", "TAG"}
	resp, err := to.invoke(protocol.CodePullMessage, append(header, more...), nil, protocol.PullNotFound, protocol.PullRetryImmediately, protocol.PullOffsetMoved)
	if err != nil {
		return p, err
	}
	return queuePull{resp.Code, numberField(resp, "nextBeginOffset"), to.c.decodeMessages(resp.Body)}, nil
}

func numberField(resp *remoting.Command, name string) int64 {
	text, _ := resp.Ext.Get(name)
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}

// wantQueue fails the test unless a light queue has these bodies from an offset on.
func (to target) wantQueue(queue string, from int64, want string, more ...any) {
	to.c.T.Helper()
	var all []message.Message
	for {
		p, err := to.pullQueue(queue, from, 0, more...)
		to.c.Must(err)
		all = append(all, p.messages...)
		if p.next == from {
			break
		}
		from = p.next
	}
	if got := bodiesOf(all); got != want {
		to.c.T.Fatalf("%s has %q, want %q", queue, got, want)
	}
}

// queueOffset sends a request whose response has one number, an offset or a timestamp.
func (to target) queueOffset(code int32, queue string, more ...any) (int64, error) {
	resp, err := to.invoke(code, append(fields{"consumerGroup", deviceGroup, "topic", queue, "queueId", 0}, more...), nil)
	if err != nil {
		return 0, err
	}
	return numberField(resp, "offset") + numberField(resp, "timestamp"), nil
}

// wantStartOfJava500 checks that the Java client 5.0.0, which never asks for offset 0, gets it all the same.
func (to target) wantStartOfJava500(queue string) {
	to.c.T.Helper()
	java := remoting.NewClient(remoting.ClientOptions{Dial: to.c.Net.Host(simcluster.ClientHost).Dial})
	defer java.Close()
	resp, err := java.Invoke(to.c.Ctx, to.addr, &remoting.Command{
		Code:     protocol.CodeQueryConsumerOffset,
		Language: protocol.Java,
		Version:  protocol.VersionOffsetNotFound,
		Ext:      fields{"consumerGroup", deviceGroup, "topic", queue, "queueId", 0, "setZeroIfNotFound", false}.AppendFields(nil),
	})
	to.c.Must(err)
	if resp.Code != protocol.Success || numberField(resp, "offset") != 0 {
		to.c.T.Fatalf("Java 5.0.0 gets code %d with %v", resp.Code, resp.Ext)
	}
}

func (to target) wantOffset(code int32, queue string, want int64, more ...any) {
	to.c.T.Helper()
	if got, err := to.queueOffset(code, queue, more...); err != nil || got != want {
		to.c.T.Fatalf("request %d for %s with %v: %d, %v; want %d", code, queue, more, got, err, want)
	}
}

func (to target) commitQueue(queue, group string, at int64) error {
	return to.ask(protocol.CodeUpdateConsumerOffset, fields{"consumerGroup", group, "topic", queue, "queueId", 0, "commitOffset", at}, nil)
}

// queueInvisible is the invisibility timeout of popQueue.
const queueInvisible = 3 * time.Second

// popQueue pops from a light queue. more overrides fields of the request.
func (to target) popQueue(queue, group string, wait time.Duration, more ...any) ([]message.Message, error) {
	header := fields{"consumerGroup", group, "topic", queue, "queueId", 0, "maxMsgNums", 32,
		"invisibleTime", queueInvisible.Milliseconds(), "pollTime", wait.Milliseconds()}
	resp, err := to.invoke(protocol.CodePopMessage, append(header, more...), nil, protocol.PollingTimeout)
	if err != nil {
		return nil, err
	}
	return to.c.decodeMessages(resp.Body), nil
}

func (to target) wantPopped(queue, group string, wait time.Duration, want string, more ...any) []message.Message {
	to.c.T.Helper()
	got, err := to.popQueue(queue, group, wait, more...)
	if err != nil || bodiesOf(got) != want {
		to.c.T.Fatalf("%s popped %q from %s, want %q: %v", group, bodiesOf(got), queue, want, err)
	}
	return got
}

// receiptFields names the delivery of a popped message.
func receiptFields(queue, group string, m message.Message, more ...any) fields {
	receipt, _ := message.Property(m.Properties, message.PropertyPopCheckpoint)
	return append(fields{"consumerGroup", group, "topic", queue, "queueId", 0, "offset", int64(m.QueueOffset), "extraInfo", receipt}, more...)
}

func (to target) ackQueue(queue, group string, m message.Message) error {
	return to.ask(protocol.CodeAckMessage, receiptFields(queue, group, m), nil)
}

// firstLeader returns the leader of the first broker group, as the client of to reaches it.
func (to target) firstLeader() admin.Leader {
	return admin.RegisteredLeader(to.cl, simcluster.Name, to.c.Name)
}

func (to target) listQueues(r lightadmin.Request) (page lightadmin.Page, err error) {
	return lightadmin.List(to.c.Ctx, to.firstLeader(), r)
}

// wantQueues fails the test unless the broker group has exactly these light queues, separated by blanks.
func (to target) wantQueues(want string) {
	to.c.T.Helper()
	page, err := to.listQueues(lightadmin.Request{})
	to.c.Must(err)
	if got := queueNames(page); got != want {
		to.c.T.Fatalf("the light queues are %q, want %q", got, want)
	}
}

func queueNames(page lightadmin.Page) string {
	var names []string
	for _, q := range page.Queues {
		names = append(names, q.Name)
	}
	return strings.Join(names, " ")
}

// inBackground runs a request that waits, and returns when it does so. The returned function waits for its end.
func (c *cluster) inBackground(request func()) (wait func()) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		request()
	}()
	c.Pass(50 * time.Millisecond)
	return func() { <-done }
}

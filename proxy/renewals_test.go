package proxy

import (
	"cmp"
	"context"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc/peer"

	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// pushClient is a push consumer of a scripted broker.
type pushClient struct {
	*script
	language   string
	version    string
	headers    []string // further names and values
	connection *session.Connection
	batch      int32 // 0: that of receiveRequest
}

func (c *pushClient) context() context.Context {
	ctx := peer.NewContext(c.t.Context(), &peer.Peer{AuthInfo: c.connection})
	return c.clientWith(ctx, append([]string{"x-mq-language", c.language, "x-mq-client-version", c.version}, c.headers...)...)
}

// receive gets the messages at offsets from a queue, over a stream that breaks at an element, and returns their
// handles.
func (c *pushClient) receive(attempt string, queue int32, breaks int, offsets ...int64) (handles []string) {
	ctx, cancel := context.WithTimeout(c.context(), 23*time.Second)
	defer cancel()
	req, a, done := receiveRequest(attempt), &answerStream{ctx: ctx, breaks: breaks}, make(chan error)
	req.MessageQueue.Id, req.BatchSize = queue, cmp.Or(c.batch, req.BatchSize)
	go func() { done <- c.ask(req, a) }()
	if r := <-c.pops; len(offsets) > 0 {
		c.give(r, offsets...)
	} else {
		r.ReplyCode(protocol.PollingTimeout, "")
	}
	<-done
	for _, element := range a.got {
		if m := element.GetMessage(); m != nil {
			handles = append(handles, m.SystemProperties.GetReceiptHandle())
		}
	}
	return handles
}

// ask makes a receive, and like a stock client one more if that has succeeded without a message.
func (s *script) ask(req *pb.ReceiveMessageRequest, a *answerStream) error {
	err := s.proxy.ReceiveMessage(req, a)
	if err != nil || len(a.got) == 0 || slices.ContainsFunc(a.got, func(r *pb.ReceiveMessageResponse) bool { return r.GetMessage() != nil }) {
		return err
	}
	a.got = nil
	return s.proxy.ReceiveMessage(req, a)
}

func (c *pushClient) ack(handle string) {
	if _, err := c.proxy.AckMessage(c.context(),
		&pb.AckMessageRequest{Group: groupG, Topic: topicT, Entries: []*pb.AckMessageEntry{{ReceiptHandle: handle}}}); err != nil {
		c.t.Error(err)
	}
}

func newConnection() *session.Connection {
	ours, _ := net.Pipe()
	return &session.Connection{Conn: ours}
}

func (c *pushClient) reconnect() {
	_ = c.connection.Close()
	c.connection = newConnection()
}

// renewedOffsets lets the client live for a minute and returns the messages that were renewed meanwhile.
func (c *pushClient) renewedOffsets() (offsets []int64) {
	c.changed()
	c.alive(c.t.Context(), time.Minute)
	for _, change := range c.changed() {
		offsets = append(offsets, change.Offset)
	}
	return slices.Compact(offsets)
}

func TestOnlyMessagesThatArrivedAreRenewed(t *testing.T) {
	all := []int64{10, 11, 12}
	for _, tt := range []struct {
		name, language string
		then           func(c *pushClient, handles []string)
		want           []int64
	}{
		{"the connection stays open", "GO", func(*pushClient, []string) {}, all},
		{"the connection breaks", "GO", func(c *pushClient, _ []string) { c.reconnect(); c.receive("next", 0, 0) }, nil},
		{"the next receive comes before it breaks", "GO", func(c *pushClient, _ []string) { c.receive("next", 0, 0); c.reconnect() }, all},
		{"a receive for another queue proves nothing", "GO", func(c *pushClient, _ []string) { c.receive("next", 1, 0); c.reconnect() }, nil},
		{"an acknowledgement proves the whole answer", "GO", func(c *pushClient, h []string) { c.reconnect(); c.ack(h[1]) }, []int64{10, 12}},
		{"for C++ it proves the earlier messages only", "CPP", func(c *pushClient, h []string) { c.reconnect(); c.ack(h[1]) }, []int64{10}},
		{"the client times out", "GO", func(c *pushClient, _ []string) { pass(24 * time.Second); c.receive("next", 0, 0) }, nil},
		{"the client waits for room in its cache", "GO", func(c *pushClient, h []string) {
			c.receive("fills the cache", 0, 0, 20)
			pass(24 * time.Second)
			c.ack(h[0])
			c.receive("next", 0, 0)
		}, []int64{11, 12, 20}},
		{"the client times out while it works on another queue", "GO", func(c *pushClient, _ []string) {
			other := c.receive("other", 1, 0, 20)
			pass(24 * time.Second)
			c.ack(other[0])
			c.receive("next", 0, 0)
		}, nil},
		{"the telemetry stream ends", "GO", func(c *pushClient, _ []string) {
			session.Of(c.context()).Consumer.StreamEnded()
			c.receive("next", 0, 0)
		}, nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &pushClient{script: newScript(t), language: tt.language, connection: newConnection()}
				tt.then(c, c.receive("first", 0, 0, all...))
				if got := c.renewedOffsets(); !slices.Equal(got, tt.want) {
					t.Errorf("renewed %v, want %v", got, tt.want)
				}
			})
		})
	}
}

// The client for C++ consumes what arrived before a stream broke, so nobody else may get that at once.
func TestCPPKeepsWhatWasWrittenBeforeAStreamBroke(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &pushClient{script: newScript(t), language: "CPP", connection: newConnection()}
		c.receive("first", 0, 3, 10, 11, 12) // the status and one message get through
		isBack(t, c.changed(), 11, 12)
		c.receive("next", 0, 0)
		if got := c.renewedOffsets(); len(got) > 0 {
			t.Errorf("renewed %v, which may not have arrived", got)
		}
	})
}

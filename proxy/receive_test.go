package proxy

import (
	"bytes"
	"compress/zlib"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/proxy/internal/consume"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// script is the other end of a proxy's connections: a NameServer that knows topic T, and broker b, whose answers a test
// decides. What a real broker does with the same requests is tested in package broker and with the stock clients.
type script struct {
	hidesGroups bool // it does not tell the settings of consumer groups

	t      *testing.T
	proxy  *Proxy
	server *remoting.Server
	pops   chan *remoting.Request // those that wait for their answer

	clients    func(*remoting.Request) // serves what is said of clients; nil: it is refused
	reconsumed int32                   // of the messages that it gives
	heldAcks   chan *remoting.Request  // unless nil, it gets the acknowledgements, and the test answers them

	mu        sync.Mutex
	consumers []string // of the group, through other members
	changes   []protocol.ChangeInvisibleTimeHeader
	acks      []protocol.AckMessageHeader
	batches   []protocol.BatchAckRequest
	refuses   map[string]bool // receipts of messages that somebody else has
}

func newScript(t *testing.T, configure ...func(*Options)) *script {
	s := &script{t: t, pops: make(chan *remoting.Request, 16), refuses: map[string]bool{}}
	s.server = remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(s.serve)})
	o := Options{
		Listener: struct{ net.Listener }{}, NameServers: []string{"ns:9876"}, // nobody listens: the methods are called
		Members: map[string]func(context.Context, net.Conn) error{"b": s.server.ServeConn},
		Dial: func(context.Context, string) (net.Conn, error) {
			ours, theirs := net.Pipe()
			go s.server.ServeConn(context.Background(), theirs)
			return ours, nil
		},
	}
	for _, change := range configure {
		change(&o)
	}
	p, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	s.proxy = p
	t.Cleanup(func() {
		p.sessions.Close()
		p.cluster.Close()
	})
	return s
}

func (s *script) serve(r *remoting.Request) {
	if s.clients != nil && (r.Code == protocol.CodeHeartBeat || r.Code == protocol.CodeUnregisterClient) {
		s.clients(r)
		return
	}
	if s.heldAcks != nil && (r.Code == protocol.CodeAckMessage || r.Code == protocol.CodeBatchAckMessage) {
		s.heldAcks <- r
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	switch r.Code {
	case protocol.CodeGetRouteInfoByTopic:
		var route protocol.TopicRouteData
		for name := range s.proxy.options.Members {
			route.BrokerDatas = append(route.BrokerDatas, protocol.BrokerData{BrokerName: name, BrokerAddrs: map[int64]string{0: name + ":1"}})
			route.QueueDatas = append(route.QueueDatas, protocol.QueueData{BrokerName: name, ReadQueueNums: 4, WriteQueueNums: 4, Perm: 6})
		}
		r.Reply(&remoting.Command{Body: route.Encode()})
	case protocol.CodeGetBrokerClusterInfo:
		r.Reply(&remoting.Command{Body: protocol.ClusterInfo{
			BrokerAddrTable: map[string]protocol.BrokerData{"b": {BrokerName: "b", BrokerAddrs: map[int64]string{0: "b:1"}}},
		}.Encode()})
	case protocol.CodeSendMessageV2:
		r.Reply(&remoting.Command{Ext: (&protocol.SendMessageResponseHeader{MsgID: "id"}).AppendFields(nil)})
	case protocol.CodeGetSubscriptionGroupConfig:
		if s.hidesGroups {
			r.ReplyCode(protocol.SystemError, "not ready")
			return
		}
		r.ReplyCode(protocol.SubscriptionGroupNotExist, "")
	case protocol.CodePopMessage:
		s.pops <- r
	case protocol.CodeChangeMessageInvisibleTime:
		var h protocol.ChangeInvisibleTimeHeader
		s.decode(&h, r)
		s.changes = append(s.changes, h)
		if s.refuses[h.Receipt] {
			r.ReplyCode(protocol.NoMessage, "somebody else has it")
			return
		}
		r.Reply(&remoting.Command{Ext: (&protocol.ChangeInvisibleTimeResponseHeader{PopTime: 2000, InvisibleTime: h.InvisibleTime}).AppendFields(nil)})
	case protocol.CodeAckMessage:
		var h protocol.AckMessageHeader
		s.decode(&h, r)
		s.acks = append(s.acks, h)
		if s.refuses[h.Receipt] {
			r.ReplyCode(protocol.NoMessage, "somebody else has it")
			return
		}
		r.ReplyCode(protocol.Success, "")
	case protocol.CodeBatchAckMessage:
		var body protocol.BatchAckRequest
		if err := body.Decode(r.Body); err != nil {
			s.t.Error(err)
		}
		s.batches = append(s.batches, body)
		r.Reply(&remoting.Command{Ext: (&protocol.BatchAckResponseHeader{Lost: "0 1 11,12"}).AppendFields(nil)})
	case protocol.CodeGetConsumerListByGroup:
		r.Reply(&remoting.Command{Body: protocol.ConsumerList{ConsumerIDList: s.consumers}.Encode()})
	case protocol.CodeCheckClientConfig, protocol.CodeUnregisterClient:
		r.ReplyCode(protocol.Success, "")
	default:
		r.ReplyCode(protocol.RequestCodeNotSupported, "")
	}
}

func (s *script) decode(h interface{ Decode(protocol.Fields) error }, r *remoting.Request) {
	if err := h.Decode(r.Ext); err != nil {
		s.t.Error(err)
	}
}

// give answers a request for messages with those at some offsets of queue 1.
func (s *script) give(r *remoting.Request, offsets ...int64) {
	s.giveBody(r, []byte("body"), 0, offsets...)
}

// giveBody is give for messages with the given body and system flags.
func (s *script) giveBody(r *remoting.Request, stored []byte, flags int32, offsets ...int64) {
	h := protocol.PopMessageResponseHeader{PopTime: 1000, InvisibleTime: 60000}
	h.AddQueue(protocol.MarkTopic, 1, offsets)
	var body []byte
	for _, at := range offsets {
		host := netip.MustParseAddrPort("10.0.0.1:10911")
		m := &message.Message{Topic: "T", QueueID: 1, Body: stored, SysFlag: flags, Properties: "UNIQ_KEY\x01id\x02", BornHost: host, StoreHost: host}
		m.ReconsumeTimes = s.reconsumed
		start := len(body)
		body = message.AppendStored(body, m)
		message.StampOffsets(body[start:], offset.Queue(at), 4096)
	}
	r.Reply(&remoting.Command{Ext: h.AppendFields(nil), Body: body})
}

// changed returns the changes of leases since the last call.
func (s *script) changed() []protocol.ChangeInvisibleTimeHeader {
	s.mu.Lock()
	defer s.mu.Unlock()
	changes := s.changes
	s.changes = nil
	slices.SortFunc(changes, func(a, b protocol.ChangeInvisibleTimeHeader) int { return int(a.Offset - b.Offset) })
	return changes
}

// client returns the context of the requests of one client.
func (s *script) client(ctx context.Context) context.Context { return s.clientWith(ctx) }

// clientWith is client with further headers.
func (s *script) clientWith(ctx context.Context, headers ...string) context.Context {
	ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(append(headers, "x-mq-client-id", "c")...))
	ses, err := s.proxy.sessions.Of(ctx)
	if err != nil {
		s.t.Fatal(err)
	}
	return session.NewContext(ctx, ses)
}

// answerStream is the stream of a client's request.
type answerStream struct {
	grpc.ServerStream
	ctx    context.Context
	breaks int // the number of the element at which the connection breaks
	got    []*pb.ReceiveMessageResponse
}

func (a *answerStream) Context() context.Context { return a.ctx }
func (a *answerStream) Send(r *pb.ReceiveMessageResponse) error {
	if a.got = append(a.got, r); len(a.got) == a.breaks {
		return errors.New("broken pipe")
	}
	return nil
}

func receiveRequest(attempt string) *pb.ReceiveMessageRequest {
	return &pb.ReceiveMessageRequest{
		Group: &pb.Resource{Name: "g"}, BatchSize: 4, AutoRenew: true, AttemptId: &attempt,
		MessageQueue: &pb.MessageQueue{Topic: &pb.Resource{ResourceNamespace: "ns", Name: "T"}, Broker: &pb.Broker{Name: "b"}},
	}
}

// receive asks for messages, and returns the stream and the outcome.
func (s *script) receive(ctx context.Context, breaks int) (*answerStream, chan error) {
	a, done := &answerStream{ctx: s.client(ctx), breaks: breaks}, make(chan error, 1)
	go func() { done <- s.proxy.ReceiveMessage(receiveRequest("attempt"), a) }()
	return a, done
}

// isBack checks that messages were given back: at once, uncounted, and so that a late acknowledgement still counts.
func isBack(t *testing.T, changes []protocol.ChangeInvisibleTimeHeader, offsets ...int64) {
	t.Helper()
	var got []int64
	for _, c := range changes {
		got = append(got, c.Offset)
		if c.InvisibleTime != 0 || !c.Suspend || !c.Renew {
			t.Errorf("lease was changed with %+v", c)
		}
	}
	if !slices.Equal(got, offsets) {
		t.Errorf("given back are the messages at %v, want %v", got, offsets)
	}
}

func TestReceive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t)
		ctx, cancel := context.WithTimeout(t.Context(), 23*time.Second)
		defer cancel()
		a, done := s.receive(ctx, 0)
		r := <-s.pops
		var h protocol.PopMessageHeader
		s.decode(&h, r)
		want := protocol.PopMessageHeader{ConsumerGroup: "g", Topic: "T", QueueID: -1, MaxMsgNums: 4, InvisibleTime: 60000, PollTime: 20000, InitMode: 1,
			ExpressionType: "TAG", AttemptID: "attempt", OnePerMessageGroup: true}
		if h != want {
			t.Errorf("the broker was asked with %+v, want %+v", h, want)
		}
		s.give(r, 10, 11)
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		if len(a.got) != 4 || a.got[0].GetStatus().GetCode() != pb.Code_OK || a.got[3].GetDeliveryTimestamp() == nil {
			t.Fatalf("the answer is %v", a.got)
		}
		m := a.got[2].GetMessage()
		if m.Topic.ResourceNamespace != "ns" || m.SystemProperties.GetReceiptHandle() != "10 1000 60000 0 0 b 1 11" {
			t.Errorf("message %v", m)
		}
	})
}

// finishQuickly widens the client's window, as if it had just finished count messages.
func (s *script) finishQuickly(count int) {
	if count == 0 {
		return
	}
	offsets := make([]int64, count)
	for i := range offsets {
		offsets[i] = int64(1000 + i)
	}
	a, done := s.receive(s.t.Context(), 0)
	s.give(<-s.pops, offsets...) // more than was asked for, which the proxy does not check
	<-done
	ack := &pb.AckMessageRequest{Group: groupG, Topic: topicT}
	for _, element := range a.got[1 : count+1] {
		ack.Entries = append(ack.Entries, &pb.AckMessageEntry{ReceiptHandle: element.GetMessage().SystemProperties.GetReceiptHandle()})
	}
	if _, err := s.proxy.AckMessage(a.ctx, ack); err != nil {
		s.t.Error(err)
	}
}

func TestOnlyQuickPushConsumersPrefetch(t *testing.T) {
	for _, c := range []struct {
		isPush   bool
		size     int32
		finished int
		want     string
	}{{true, 32, 500, ""}, {true, 100, 500, "100"}, {true, 5000, 500, "256"}, {true, 256, 60, "80"}, {true, 256, 12, ""}, {false, 100, 500, ""}} {
		synctest.Test(t, func(t *testing.T) {
			s, req := newScript(t), receiveRequest("attempt")
			s.finishQuickly(c.finished)
			req.AutoRenew, req.BatchSize, req.InvisibleDuration = c.isPush, c.size, durationpb.New(time.Minute)
			done := make(chan error)
			go func() { done <- s.proxy.ReceiveMessage(req, &answerStream{ctx: s.client(t.Context())}) }()
			r := <-s.pops
			most, _ := r.Ext.Get("maxMsgNums") // a broker of release 0.8 refuses more than 32
			if got, _ := r.Ext.Get(protocol.FieldPrefetch); got != c.want || most != "32" {
				t.Errorf("%+v: got maxMsgNums %s and prefetch %q", c, most, got)
			}
			s.give(r, 10)
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
	}
}

// A broker limits the stored bytes of an answer, and the proxy decompresses them.
func TestPrefetchingEndsWhenTheBodiesGrowLarge(t *testing.T) {
	var offsets []int64
	for at := range int64(consume.PrefetchMax) {
		offsets = append(offsets, at)
	}
	for size, want := range map[int]int{4 << 10: consume.PrefetchMax, 128 << 10: 64, 512 << 10: consume.BatchMax} {
		var stored bytes.Buffer
		w := zlib.NewWriter(&stored)
		_, err := w.Write(make([]byte, size))
		if err = errors.Join(err, w.Close()); err != nil {
			t.Fatal(err)
		}
		synctest.Test(t, func(t *testing.T) {
			s, req := newScript(t), receiveRequest("attempt")
			req.BatchSize = consume.PrefetchMax
			s.finishQuickly(consume.PrefetchMax)
			a, done := &answerStream{ctx: s.client(t.Context())}, make(chan error)
			go func() { done <- s.proxy.ReceiveMessage(req, a) }()
			s.giveBody(<-s.pops, stored.Bytes(), message.FlagCompressed, offsets...)
			if err := <-done; err != nil {
				t.Fatal(err)
			}
			if got := len(a.got) - 2; got != want { // the status and the time of delivery are no messages
				t.Fatalf("bodies of %d bytes: got %d messages, want %d", size, got, want)
			}
			isBack(t, s.changed(), offsets[want:]...)
		})
	}
}

// What a client does not get is given back, however it fails to.
func TestWhatDoesNotArriveIsGivenBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t)
		_, done := s.receive(t.Context(), 2)
		s.give(<-s.pops, 10, 11)
		if err := <-done; err == nil {
			t.Error("a broken stream is no error")
		}
		isBack(t, s.changed(), 10, 11)

		ctx, leave := context.WithCancel(t.Context())
		_, done = s.receive(ctx, 0)
		late := <-s.pops
		leave()
		if err := <-done; !errors.Is(err, context.Canceled) {
			t.Error(err)
		}
		s.give(late, 12)
		synctest.Wait()
		isBack(t, s.changed(), 12)

		_, done = s.receive(t.Context(), 0)
		s.give(<-s.pops, 13)
		<-done
		_, done = s.receive(t.Context(), 0) // the same attempt: the client has not got the answer
		s.give(<-s.pops, 13)
		<-done
		isBack(t, s.changed(), 13)
	})
}

// A broker that is asked after another one has died waits for the rest of the time only: later it would take messages
// for nobody.
func TestNoBrokerWaitsLongerThanTheClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t)
		ctx, cancel := context.WithTimeout(t.Context(), 23*time.Second)
		defer cancel()
		_, done := s.receive(ctx, 0)
		first := <-s.pops
		time.Sleep(15 * time.Second)
		_ = first.Conn.Close()
		first.Discard()
		var h protocol.PopMessageHeader
		second := <-s.pops
		s.decode(&h, second)
		if left := 8 * time.Second; h.PollTime < 4900 || h.PollTime > left.Milliseconds() {
			t.Errorf("the second waits for %d ms", h.PollTime)
		}
		second.ReplyCode(protocol.PollingTimeout, "")
		if err := <-done; convert.CodeOf(err) != pb.Code_MESSAGE_NOT_FOUND {
			t.Error(err)
		}
	})
}

func TestAnEmptyAnswerLeavesInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScript(t)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, done := s.receive(ctx, 0)
		begin := time.Now()
		if err := <-done; convert.CodeOf(err) != pb.Code_MESSAGE_NOT_FOUND { // the broker does not answer at all
			t.Error(err)
		}
		if took := time.Since(begin); took < 4*time.Second || took > 4900*time.Millisecond {
			t.Errorf("answered after %v", took)
		}
		(<-s.pops).ReplyCode(protocol.PollingTimeout, "")
	})
}

func TestReceiveRefusesWhatCannotBe(t *testing.T) {
	s := newScript(t)
	for want, change := range map[pb.Code]func(r *pb.ReceiveMessageRequest){
		pb.Code_ILLEGAL_CONSUMER_GROUP:    func(r *pb.ReceiveMessageRequest) { r.Group = nil },
		pb.Code_ILLEGAL_TOPIC:             func(r *pb.ReceiveMessageRequest) { r.MessageQueue = nil },
		pb.Code_BAD_REQUEST:               func(r *pb.ReceiveMessageRequest) { r.BatchSize = 0 },
		pb.Code_ILLEGAL_FILTER_EXPRESSION: func(r *pb.ReceiveMessageRequest) { r.FilterExpression = &pb.FilterExpression{Type: 9} },
		pb.Code_ILLEGAL_INVISIBLE_TIME: func(r *pb.ReceiveMessageRequest) {
			r.AutoRenew, r.InvisibleDuration = false, durationpb.New(13*time.Hour)
		},
	} {
		req := receiveRequest("")
		change(req)
		if err := s.proxy.ReceiveMessage(req, &answerStream{ctx: s.client(t.Context())}); convert.CodeOf(err) != want {
			t.Errorf("%v: %v, want %v", req, err, want)
		}
	}
}

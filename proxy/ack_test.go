package proxy

import (
	"testing"
	"testing/synctest"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/proxy/internal/convert"
)

var (
	groupG = &pb.Resource{Name: "g"}
	topicT = &pb.Resource{Name: "T"}
)

func TestAcknowledgements(t *testing.T) {
	s := newScript(t)
	const first, lost, wrong = "10 1000 60000 0 0 b 1 10", "10 1000 60000 0 0 b 1 11", "nonsense"
	s.refuses[lost] = true
	for _, c := range []struct {
		handles []string
		overall pb.Code
		entries []pb.Code
	}{
		{[]string{first}, pb.Code_OK, []pb.Code{pb.Code_OK}},
		{[]string{lost}, pb.Code_INVALID_RECEIPT_HANDLE, []pb.Code{pb.Code_INVALID_RECEIPT_HANDLE}},
		{[]string{wrong}, pb.Code_INVALID_RECEIPT_HANDLE, []pb.Code{pb.Code_INVALID_RECEIPT_HANDLE}},
		{[]string{first, lost, wrong}, pb.Code_MULTIPLE_RESULTS, []pb.Code{pb.Code_OK, pb.Code_INVALID_RECEIPT_HANDLE, pb.Code_INVALID_RECEIPT_HANDLE}},
	} {
		req := &pb.AckMessageRequest{Group: groupG, Topic: topicT}
		for _, handle := range c.handles {
			req.Entries = append(req.Entries, &pb.AckMessageEntry{MessageId: "id " + handle, ReceiptHandle: handle})
		}
		resp, err := s.proxy.AckMessage(s.client(t.Context()), req)
		if err != nil || resp.Status.Code != c.overall {
			t.Errorf("%q: %v, %v, want %v", c.handles, resp, err, c.overall)
			continue
		}
		for i, e := range resp.Entries {
			if e.Status.Code != c.entries[i] || e.ReceiptHandle != c.handles[i] || e.MessageId != "id "+c.handles[i] {
				t.Errorf("%q: entry %d is %v, want %v", c.handles, i, e, c.entries[i])
			}
		}
	}
	if len(s.acks) != 2 || len(s.batches) != 1 || len(s.batches[0].Acks) != 1 {
		t.Errorf("the broker was asked %v, %v", s.acks, s.batches)
	}
	if _, err := s.proxy.AckMessage(s.client(t.Context()), &pb.AckMessageRequest{Group: groupG, Topic: topicT}); convert.CodeOf(err) != pb.Code_BAD_REQUEST {
		t.Errorf("a request without entries: %v", err)
	}
}

// Go's simple consumer keeps the handle of any answer, so there has to be one.
func TestChangesAlwaysHaveAHandle(t *testing.T) {
	s := newScript(t)
	const held, lost = "10 1000 60000 0 0 b 1 10", "10 1000 60000 0 0 b 1 11"
	s.refuses[lost] = true
	for _, c := range []struct {
		handle string
		lasts  time.Duration
		want   pb.Code
		after  string
	}{
		{held, 0, pb.Code_OK, "10 2000 0 0 0 b 1 10"},
		{held, time.Minute, pb.Code_OK, "10 2000 60000 0 0 b 1 10"},
		{lost, time.Minute, pb.Code_INVALID_RECEIPT_HANDLE, lost},
		{"nonsense", time.Minute, pb.Code_INVALID_RECEIPT_HANDLE, "nonsense"},
		{held, -time.Second, pb.Code_ILLEGAL_INVISIBLE_TIME, held},
		{held, 13 * time.Hour, pb.Code_ILLEGAL_INVISIBLE_TIME, held},
	} {
		resp, err := s.proxy.ChangeInvisibleDuration(s.client(t.Context()), &pb.ChangeInvisibleDurationRequest{
			Group: groupG, Topic: topicT, ReceiptHandle: c.handle, InvisibleDuration: durationpb.New(c.lasts)})
		if err != nil || resp.Status.Code != c.want || resp.ReceiptHandle != c.after {
			t.Errorf("%q for %v: %v, %v; want %v, %q", c.handle, c.lasts, resp, err, c.want, c.after)
		}
	}
}

func TestDeadLetters(t *testing.T) {
	s := newScript(t)
	handle := s.holding(t)
	for _, req := range []*pb.ForwardMessageToDeadLetterQueueRequest{
		{Group: groupG, Topic: topicT, MessageId: "id"}, // C++ does not say which delivery
		{Group: groupG, Topic: topicT, MessageId: "id", ReceiptHandle: handle},
	} {
		if _, err := s.proxy.ForwardMessageToDeadLetterQueue(s.client(t.Context()), req); err != nil {
			t.Error(err)
		}
	}
	if len(s.acks) != 2 || !s.acks[0].DeadLetter || s.acks[0].Receipt != handle || !s.acks[1].DeadLetter {
		t.Errorf("the broker was asked %+v", s.acks)
	}
	_, err := s.proxy.ForwardMessageToDeadLetterQueue(s.client(t.Context()),
		&pb.ForwardMessageToDeadLetterQueueRequest{Group: groupG, Topic: topicT, MessageId: "id"})
	if convert.CodeOf(err) != pb.Code_INVALID_RECEIPT_HANDLE {
		t.Errorf("a message that the client does not have: %v", err)
	}
}

func TestAnIDThatTwoMessagesHaveGivesNeitherUp(t *testing.T) {
	s := newScript(t)
	_, done := s.receive(t.Context(), 0)
	s.give(<-s.pops, 10, 11)
	<-done
	_, err := s.proxy.ForwardMessageToDeadLetterQueue(s.client(t.Context()),
		&pb.ForwardMessageToDeadLetterQueueRequest{Group: groupG, Topic: topicT, MessageId: "id"})
	if err == nil || len(s.acks) > 0 {
		t.Errorf("%v; the broker was asked %+v", err, s.acks)
	}
}

// Node's push consumers ask for a thousandth of the time that the group's policy says: 5 s, 10 s and so on.
func TestMessagesStayAwayFromNode(t *testing.T) {
	for _, c := range []struct {
		language string
		delivery int32 // 0: of a simple consumer
		asked    time.Duration
		want     time.Duration
	}{
		{"HTTP", 1, 5 * time.Millisecond, 5 * time.Second},
		{"HTTP", 3, 20 * time.Millisecond, 20 * time.Second},
		{"HTTP", 99, time.Millisecond, 2 * time.Hour},
		{"HTTP", 1, time.Minute, time.Minute},
		{"HTTP", 0, 0, 0},
		{"JAVA", 1, time.Second, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScript(t)
			ctx := s.clientWith(t.Context(), "x-mq-language", c.language)
			s.reconsumed = c.delivery - 1
			handle := "10 1000 60000 0 0 b 1 10"
			if c.delivery > 0 {
				handle = s.holding(t)
			}
			if _, err := s.proxy.ChangeInvisibleDuration(ctx, &pb.ChangeInvisibleDurationRequest{
				Group: groupG, Topic: topicT, ReceiptHandle: handle, InvisibleDuration: durationpb.New(c.asked)}); err != nil {
				t.Fatal(err)
			}
			if got := time.Duration(s.changed()[0].InvisibleTime) * time.Millisecond; got != c.want {
				t.Errorf("%v, delivery %d, asked for %v: %v, want %v", c.language, c.delivery, c.asked, got, c.want)
			}
		})
	}
}

package grpcapp

import (
	"context"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
	"google.golang.org/protobuf/types/known/timestamppb"
)

// Outcome is what the local transaction of a half message comes to.
type Outcome int

// The zero Outcome is that of a message without a transaction.
const (
	Commit Outcome = iota + 1
	Rollback
	Undecided // for ever
)

// Message is what a producer sends.
type Message struct {
	ID, Topic, Tag string
	MessageGroup   string // not empty: the message is ordered
	Size           int
	Delay          time.Duration
	Outcome        Outcome
	Silent         bool // the producer tells the outcome only when it is asked
}

// Producer sends messages. It knows the outcomes of its own transactions only, as an instance that keeps them in its
// memory.
type Producer struct {
	*Client
	outcomes sync.Map // by message id
}

// NewProducer starts a producer.
func NewProducer(o Options, topics ...string) (*Producer, error) {
	c, err := dial(o)
	if err != nil {
		return nil, err
	}
	p, publishing := &Producer{Client: c}, &pb.Publishing{}
	for _, topic := range topics {
		publishing.Topics = append(publishing.Topics, named(topic))
	}
	c.introduce(&pb.Settings{ClientType: pb.ClientType_PRODUCER.Enum(), PubSub: &pb.Settings_Publishing{Publishing: publishing}}, p.check)
	return p, nil
}

// Send repeats a send until it is acknowledged or ctx ends. It makes one attempt also if ctx has ended.
func (p *Producer) Send(ctx context.Context, m Message) error {
	p.ledger.Sending(m)
	p.outcomes.Store(m.ID, m.Outcome)
	req := &pb.SendMessageRequest{Messages: []*pb.Message{m.encode()}}
	for {
		resp, err := call(p.ctx, p.rpc.SendMessage, req)
		if err == nil {
			p.ledger.Sent(m.ID)
			if m.Outcome != 0 && !m.Silent {
				p.end(m.Topic, m.ID, resp.GetEntries()[0].GetTransactionId(), pb.TransactionSource_SOURCE_CLIENT)
			}
			return nil
		}
		if !pause(ctx, retryPause/4) {
			return err
		}
	}
}

func (m Message) encode() *pb.Message {
	s := &pb.SystemProperties{MessageId: m.ID, MessageType: pb.MessageType_NORMAL, BornTimestamp: timestamppb.Now(),
		BornHost: "app", BodyEncoding: pb.Encoding_IDENTITY}
	if m.Tag != "" {
		s.Tag = &m.Tag
	}
	switch {
	case m.MessageGroup != "":
		s.MessageType, s.MessageGroup = pb.MessageType_FIFO, &m.MessageGroup
	case m.Delay > 0:
		s.MessageType, s.DeliveryTimestamp = pb.MessageType_DELAY, timestamppb.New(time.Now().Add(m.Delay))
	case m.Outcome != 0:
		s.MessageType = pb.MessageType_TRANSACTION
	}
	return &pb.Message{Topic: named(m.Topic), SystemProperties: s, Body: make([]byte, max(m.Size, 1))}
}

func (p *Producer) check(q *pb.RecoverOrphanedTransactionCommand) {
	id := q.GetMessage().GetSystemProperties().GetMessageId()
	p.ledger.checked(id)
	p.end(q.GetMessage().GetTopic().GetName(), id, q.GetTransactionId(), pb.TransactionSource_SOURCE_SERVER_CHECK)
}

// end tells the outcome of a transaction once, if it is known. The broker asks again if that fails.
func (p *Producer) end(topic, id, transaction string, source pb.TransactionSource) {
	req := &pb.EndTransactionRequest{Topic: named(topic), MessageId: id, TransactionId: transaction, Source: source}
	switch outcome, _ := p.outcomes.Load(id); outcome {
	case Commit:
		req.Resolution = pb.TransactionResolution_COMMIT
	case Rollback:
		req.Resolution = pb.TransactionResolution_ROLLBACK
	default:
		return
	}
	_, _ = call(p.ctx, p.rpc.EndTransaction, req)
}

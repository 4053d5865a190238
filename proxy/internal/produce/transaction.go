package produce

import (
	"context"
	"encoding/base64"
	"strings"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// transactionID names the half message that a broker has stored.
func transactionID(broker string, stored *protocol.SendMessageResponseHeader) (string, error) {
	_, position, err := message.ParseOffsetID(stored.MsgID)
	return session.Half{Broker: broker, Offset: stored.QueueOffset, Position: int64(position)}.String(), err
}

// EndTransaction commits or rolls back a transaction. The request is safe to repeat.
//
// Source: EndTransactionActivity. Difference: the answer comes when the transaction has ended.
func (p *Service) EndTransaction(ctx context.Context, req *pb.EndTransactionRequest) (*pb.EndTransactionResponse, error) {
	if err := convert.CheckTopic(req.GetTopic()); err != nil {
		return nil, err
	}
	h, err := session.ParseHalf(req.GetTransactionId())
	if err != nil {
		return nil, err
	}
	end := protocol.EndTransactionHeader{
		Topic:         req.Topic.Name,
		ProducerGroup: req.Topic.Name,
		HalfOffset:    h.Offset,
		Position:      h.Position,
		FromCheck:     req.GetSource() == pb.TransactionSource_SOURCE_SERVER_CHECK,
		MsgID:         req.GetMessageId(),
		TransactionID: req.GetMessageId(),
	}
	switch req.GetResolution() {
	case pb.TransactionResolution_COMMIT:
		end.Outcome = message.FlagCommit
	case pb.TransactionResolution_ROLLBACK:
		end.Outcome = message.FlagRollback
	}
	_, err = session.Of(ctx).Brokers.InvokeIdempotent(ctx, h.Broker, brokers.Command(protocol.CodeEndTransaction, &end, nil))
	return &pb.EndTransactionResponse{}, err
}

// RecallMessage takes a message back that is not delivered yet.
//
// Source: RecallMessageActivity.
func (p *Service) RecallMessage(ctx context.Context, req *pb.RecallMessageRequest) (*pb.RecallMessageResponse, error) {
	if err := convert.CheckTopic(req.GetTopic()); err != nil {
		return nil, err
	}
	topic := req.Topic.Name
	if err := p.checkType(ctx, topic, pb.MessageType_DELAY); err != nil {
		return nil, err
	}
	text, err := base64.URLEncoding.DecodeString(req.GetRecallHandle())
	parts := strings.Split(string(text), " ") // version, topic, broker, time and id
	if err != nil || len(parts) != 5 || parts[1] != topic {
		return nil, convert.Refuse(pb.Code_BAD_REQUEST, "recall handle %q is not one that a send to topic %s returned", convert.Clip(req.GetRecallHandle()), topic)
	}
	header := protocol.RecallMessageHeader{ProducerGroup: topic, Topic: topic, Handle: req.RecallHandle}
	resp, err := session.Of(ctx).Brokers.Invoke(ctx, parts[2], brokers.Command(protocol.CodeRecallMessage, &header, nil))
	if err != nil {
		return nil, err
	}
	id, _ := resp.Ext.Get("msgId")
	return &pb.RecallMessageResponse{MessageId: id}, nil
}

package proxy

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// half names a half message. Its text is the transaction id of clients, so that any proxy can end the transaction.
type half struct {
	broker           string
	offset, position int64 // in the half topic, and in the log
}

func (h half) String() string { return fmt.Sprintf("%d@%d@%s", h.offset, h.position, h.broker) }

func parseHalf(id string) (h half, err error) {
	parts := strings.SplitN(id, "@", 3)
	if len(parts) == 3 && parts[2] != "" {
		h.broker = parts[2]
		if h.offset, err = strconv.ParseInt(parts[0], 10, 64); err == nil {
			if h.position, err = strconv.ParseInt(parts[1], 10, 64); err == nil && h.offset >= 0 && h.position >= 0 {
				return h, nil
			}
		}
	}
	return h, convert.Refuse(pb.Code_INVALID_TRANSACTION_ID, "transaction id %q is not one that a send returned", convert.Clip(id))
}

// transactionID names the half message that a broker has stored.
func transactionID(broker string, stored *protocol.SendMessageResponseHeader) (string, error) {
	_, position, err := message.ParseOffsetID(stored.MsgID)
	return half{broker, stored.QueueOffset, int64(position)}.String(), err
}

// EndTransaction commits or rolls back. Saying it twice does no harm.
//
// Source: EndTransactionActivity. Difference: the answer comes when the transaction has ended.
func (p *Proxy) EndTransaction(ctx context.Context, req *pb.EndTransactionRequest) (*pb.EndTransactionResponse, error) {
	if err := convert.CheckTopic(req.GetTopic()); err != nil {
		return nil, err
	}
	h, err := parseHalf(req.GetTransactionId())
	if err != nil {
		return nil, err
	}
	end := protocol.EndTransactionHeader{
		Topic: req.Topic.Name, ProducerGroup: req.Topic.Name, HalfOffset: h.offset, Position: h.position,
		FromCheck: req.GetSource() == pb.TransactionSource_SOURCE_SERVER_CHECK, MsgID: req.GetMessageId(), TransactionID: req.GetMessageId(),
	}
	switch req.GetResolution() {
	case pb.TransactionResolution_COMMIT:
		end.Outcome = message.FlagCommit
	case pb.TransactionResolution_ROLLBACK:
		end.Outcome = message.FlagRollback
	}
	_, err = sessionOf(ctx).brokers.invokeIdempotent(ctx, h.broker, command(protocol.CodeEndTransaction, &end, nil))
	return &pb.EndTransactionResponse{}, err
}

// checkTransaction passes on a broker's question what became of a transaction, and tells the broker whether it was
// written to a stream of the client: only then does the check count. The client answers with EndTransaction.
func (t *telemetryRelay) checkTransaction(r *remoting.Request) {
	var h protocol.CheckTransactionHeader
	m, _, err := message.DecodeStored(r.Body)
	if err == nil {
		err = h.Decode(r.Ext)
	}
	if err != nil {
		t.session.proxy.logger.Warn("cannot decode a transaction check request", "error", err)
		r.ReplyCode(protocol.SystemError, "the transaction check does not decode: "+err.Error())
		return
	}
	check := outgoing{broker: h.BrokerName, expires: time.Now().Add(questionTime)}
	check.command = &pb.TelemetryCommand{Command: &pb.TelemetryCommand_RecoverOrphanedTransactionCommand{
		RecoverOrphanedTransactionCommand: &pb.RecoverOrphanedTransactionCommand{
			Message: convert.Delivery(&m), TransactionId: half{h.BrokerName, h.HalfOffset, h.Position}.String(),
		},
	}}
	check.done = func(written bool) {
		if written {
			r.ReplyCode(protocol.Success, "")
		} else {
			r.ReplyCode(protocol.SystemBusy, "no telemetry stream of the producer accepted the transaction check")
		}
	}
	if !t.queue(check) {
		check.done(false)
	}
}

// RecallMessage takes a message back that is not delivered yet.
//
// Source: RecallMessageActivity.
func (p *Proxy) RecallMessage(ctx context.Context, req *pb.RecallMessageRequest) (*pb.RecallMessageResponse, error) {
	if err := convert.CheckTopic(req.GetTopic()); err != nil {
		return nil, err
	}
	topic := req.Topic.Name
	if err := p.validator.checkType(ctx, topic, pb.MessageType_DELAY); err != nil {
		return nil, err
	}
	text, err := base64.URLEncoding.DecodeString(req.GetRecallHandle())
	parts := strings.Split(string(text), " ") // version, topic, broker, time and id
	if err != nil || len(parts) != 5 || parts[1] != topic {
		return nil, convert.Refuse(pb.Code_BAD_REQUEST, "recall handle %q is not one that a send to topic %s returned", convert.Clip(req.GetRecallHandle()), topic)
	}
	header := protocol.RecallMessageHeader{ProducerGroup: topic, Topic: topic, Handle: req.RecallHandle}
	resp, err := sessionOf(ctx).brokers.invoke(ctx, parts[2], command(protocol.CodeRecallMessage, &header, nil))
	if err != nil {
		return nil, err
	}
	id, _ := resp.Ext.Get("msgId")
	return &pb.RecallMessageResponse{MessageId: id}, nil
}

package session

import (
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

// Half names a half message. Its text is the transaction id of clients, so that any proxy can end the transaction.
type Half struct {
	Broker           string
	Offset, Position int64 // in the half topic, and in the log
}

func (h Half) String() string { return fmt.Sprintf("%d@%d@%s", h.Offset, h.Position, h.Broker) }

func ParseHalf(id string) (h Half, err error) {
	parts := strings.SplitN(id, "@", 3)
	if len(parts) == 3 && parts[2] != "" {
		h.Broker = parts[2]
		if h.Offset, err = strconv.ParseInt(parts[0], 10, 64); err == nil {
			if h.Position, err = strconv.ParseInt(parts[1], 10, 64); err == nil && h.Offset >= 0 && h.Position >= 0 {
				return h, nil
			}
		}
	}
	return h, convert.Refuse(pb.Code_INVALID_TRANSACTION_ID, "transaction id %q is not one that a send returned", convert.Clip(id))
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
		t.session.Cluster.Logger.Warn("cannot decode a transaction check request", "error", err)
		r.ReplyCode(protocol.SystemError, "the transaction check does not decode: "+err.Error())
		return
	}
	check := outgoing{broker: h.BrokerName, expires: time.Now().Add(questionTime)}
	check.command = &pb.TelemetryCommand{Command: &pb.TelemetryCommand_RecoverOrphanedTransactionCommand{
		RecoverOrphanedTransactionCommand: &pb.RecoverOrphanedTransactionCommand{
			Message:       convert.Delivery(&m),
			TransactionId: Half{h.BrokerName, h.HalfOffset, h.Position}.String(),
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

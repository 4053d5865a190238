package deadletter

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/reqcode"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// CodeAuditResend is the request that writes a Summary, its JSON body, to the audit log. The extField "group" names
// the consumer group.
const CodeAuditResend int32 = reqcode.AuditResend

// Summary describes a resend, or a redelivery if it has an ID. Brokers see only the single sends.
type Summary struct {
	Count   int64  `json:"count,omitempty"`
	ToTopic bool   `json:"to_topic,omitempty"`
	Topic   string `json:"topic,omitempty"`
	ID      string `json:"id,omitempty"`
}

// Audit records s in the first broker group that accepts it, even if ctx has ended. It is no error if the brokers are
// too old for that.
func (s Summary) Audit(ctx context.Context, r Reader) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.Timeout)
	defer cancel()
	leaders, err := admin.Registered(ctx, r.Client, "")
	if err == nil {
		body, _ := json.Marshal(s) // a Summary is always encodable
		record := admin.Request(CodeAuditResend, admin.WithField{Key: "group", Value: r.Group}, body)
		for _, leader := range leaders.All {
			if err = admin.EachLeader(ctx, []admin.Leader{leader}, admin.Policy{Retry: true, Timeout: r.Timeout / 2}, record)[0].Err; err == nil {
				break
			}
		}
	}
	if err == nil || client.IsCode(err, protocol.RequestCodeNotSupported) {
		return nil
	}
	return fmt.Errorf("the audit log may lack this action: %w", err)
}

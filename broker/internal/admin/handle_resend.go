package admin

import (
	"encoding/json"
	"fmt"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/deadletter"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// summaryBytesMax bounds the body of a request to audit a resend.
const summaryBytesMax = 1 << 10

// resendAudit writes the same audit rows for raftmq dlq resend and message redeliver as the console does.
type resendAudit struct{ *Deps }

func newResendAudit(d *Deps) *resendAudit { return &resendAudit{d} }

func (a *resendAudit) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: deadletter.CodeAuditResend, Name: "AUDIT_RESEND", Class: protocol.Consume, Needs: rpc.OnGroup(access.Sub),
		Follower: rpc.FollowerForwards, ConfirmLeader: true, MayPropose: true, Handle: a.record}}
}

func (a *resendAudit) record(r *rpc.Request) error {
	var s deadletter.Summary
	group, _ := r.Ext.Get("group")
	decoded := len(r.Body) <= summaryBytesMax && json.Unmarshal(r.Body, &s) == nil
	hasInvalidTopic := s.ID != "" && message.ValidateTopic(s.Topic) != nil
	if group == "" || !decoded || hasInvalidTopic {
		return rpc.Refuse(rpc.ErrBadParameter, "the request needs a consumer group, and a valid summary of at most %d bytes", summaryBytesMax)
	}

	action, _ := r.Ext.Get(client.FieldAction)
	c := events.Change{
		Request: "RESEND_DEAD_LETTERS",
		On:      "Group:" + group,
		By:      r.Account.UserName(),
		From:    r.Origin(),
		Action:  rpc.TruncateTo(action, 32),
	}
	switch {
	case s.ID != "":
		c.Request = "REDELIVER_MESSAGE"
		c.On = "Topic:" + s.Topic + " " + c.On
		c.With = "id=" + s.ID
	case s.ToTopic:
		c.With = fmt.Sprintf("count=%d to=topic", s.Count)
	default:
		c.With = fmt.Sprintf("count=%d to=group", s.Count)
	}

	a.Events.RecordChange(c)
	r.Succeed(nil, nil)
	return nil
}

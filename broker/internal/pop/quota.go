package pop

import (
	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// deferForQuota reports whether a pop is over quota. If so, it is served again when its turn comes. Otherwise grant
// limits the scan that follows. A notification returns no messages and is exempt.
func (lp *longPolls) deferForQuota(req *request) (grant *quota.Grant, deferred bool) {
	if !lp.quotas.Active() || req.notify {
		return nil, false
	}
	r := req.rpc
	grant, admitted := lp.quotas.AdmitRead(r, quota.Read{
		Subjects: quota.Subjects{User: r.Account.UserName(), Topic: req.topic.Name, Group: req.group.Name},
		Messages: req.messagesMax(),
		Bytes:    lease.ResponseBytesMax,
		PollTime: lease.PollTime(r.Ext),
		Resume:   func() { lp.serveAgain(req) },
		Expire:   func(remark string) { req.respondEmpty(protocol.PollingTimeout, remark) },
	})
	return grant, !admitted
}

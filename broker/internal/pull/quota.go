package pull

import (
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// deferForQuota reports whether the pull is over quota and has messages to read. If so, it is served again when its
// turn comes. Otherwise q.grant limits the read that follows.
func (p *puller) deferForQuota(r *rpc.Request, q *pull) bool {
	q.grant = nil
	if !p.quotas.Active() {
		return false
	}
	read := quota.Read{
		Subjects: quota.Subjects{User: r.Account.UserName(), Topic: q.topic.Name, Group: q.group.Name},
		Messages: q.max,
		Bytes:    q.bytesMax,
		Pull:     true,
		Idle:     !p.hasMessages(q),
		Resume:   func() { p.resumeAfterQuota(r, q) },
		Expire:   func(remark string) { p.answer(r, q, overQuotaResult(q, q.held(p.State), remark)) },
	}
	if q.header.SysFlag&protocol.PullSuspend != 0 {
		read.PollTime = q.suspendTime()
	}
	grant, admitted := p.quotas.AdmitRead(r, read)
	if admitted { // otherwise q belongs to another goroutine
		q.grant = grant
	}
	return !admitted
}

// hasMessages reports whether a read for q can return messages. Any other pull must not wait for a quota: a follower
// forwards or redirects it on arrival only.
func (p *puller) hasMessages(q *pull) bool {
	held := q.held(p.State)
	return held.Min <= q.from && q.from < held.Max && (q.leads || !p.replicas.View().Stale)
}

// resumeAfterQuota serves a pull whose turn has come. Its connection may have filled up while it waited.
func (p *puller) resumeAfterQuota(r *rpc.Request, q *pull) {
	if !p.deferForBackpressure(r, q) {
		p.look(&parked{r: r, pull: q, key: q.key}, wakeDeadline)
	}
}

// overQuotaResult tells the client to pull again. PULL_NOT_FOUND would make tools believe that they have read the whole
// queue.
func overQuotaResult(q *pull, held offset.Range, remark string) pullResult {
	return pullResult{
		status: pullStatus{remark: remark, code: protocol.PullRetryImmediately, corrects: true},
		next:   q.from,
		held:   held,
	}
}

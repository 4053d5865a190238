package lite

import (
	"math/rand/v2"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// 200070 POP_LITE_MESSAGE, and 200054 NOTIFICATION with isLiteConsumer.
//
// Source: PopLiteMessageProcessor. Differences from RocketMQ:
//   - A consumer group without an offset starts at the first message of a lite topic.
//   - A pop that repeats an attempt id gets the same messages, if its lease.FreeLimit covers them.
//   - A client at its limit of unacknowledged messages is not refused, but gets one message of each lite topic at a
//     time.
//   - A client of a wildcard group needs no subscription.

func (h *handler) pop(r *rpc.Request) (err error) {
	p := &poll{rpc: r}
	if err := p.header.Decode(r.Ext); err != nil {
		return err
	}
	if n := p.header.MaxMsgNum; n < 1 || n > lease.MessagesMax {
		return rpc.Refuse(rpc.ErrBadParameter, "maxMsgNum is %d, 1 to %d are possible", n, lease.MessagesMax)
	}
	if err := lease.CheckInvisibleTime(p.header.InvisibleTime, 1); err != nil {
		return err
	}
	if p.freeLimit, err = lease.DecodeFreeLimit(r.Ext); err != nil {
		return err
	}
	return h.admit(p)
}

func (h *handler) notify(r *rpc.Request) error {
	var header protocol.NotificationHeader
	if err := header.Decode(r.Ext); err != nil {
		return err
	}
	if header.Expression != "" && header.Expression != "*" {
		return rpc.Refuse(rpc.ErrBadParameter, "a lite consumer cannot filter messages")
	}
	return h.admit(&poll{
		rpc:    r,
		notify: true,
		header: protocol.PopLiteMessageHeader{
			ClientID:      header.ClientID,
			ConsumerGroup: header.ConsumerGroup,
			Topic:         header.Topic,
		},
	})
}

// admit validates a decoded poll and adds it to the index.
func (h *handler) admit(p *poll) error {
	if err := h.validate(p); err != nil {
		return err
	}
	if err := h.checkClient(p.rpc, p.header.ConsumerGroup, p.header.ClientID); err != nil {
		return err
	}
	isSuperseded, err := h.latest.Note(p.binding.group.Name, p.binding.parent.Name, p.rpc.Ext)
	if err != nil {
		return err
	}
	if isSuperseded {
		p.respondEmpty(&emptyResponse{code: protocol.PollingTimeout})
		return nil
	}

	pop := rand.Uint32()
	if p.header.AttemptID != "" {
		pop = hash32(p.header.AttemptID)
	}
	p.attempt = attemptOf(p.header.ClientID, pop)
	if p.deadline = rpc.PollEnd(p.rpc.Received, lease.PollTime(p.rpc.Ext)); p.rpc.Deadline.Before(p.deadline) {
		p.deadline = p.rpc.Deadline
	}
	ix, err := h.currentIndex()
	if err != nil {
		return err
	}
	serveNow, err := p.enter(ix)
	if serveNow && !h.serveBacklog(p) {
		h.serve(p)
	}
	return err
}

// serveBacklog passes p to the workers for backlogs if its client's last pop has got old messages, and reports whether
// it did. Which lite topics a pop reads is decided only when it is served.
func (h *handler) serveBacklog(p *poll) bool {
	return !p.notify && p.session.lags.Load() && h.Workers.SubmitBacklog(p.rpc, func() { h.resume(p) })
}

// validate checks what may change while a poll waits, and sets p.binding.
func (h *handler) validate(p *poll) (err error) {
	if err := h.Settings.RequirePermission(protocol.PermRead, "pop message"); err != nil {
		return err
	}
	switch p.binding, err = bind(h.State, p.header.ConsumerGroup, p.header.Topic); {
	case err != nil:
		return err
	case p.binding.parent.Perm&protocol.PermRead == 0:
		return rpc.Refuse(rpc.ErrNoPermission, "the topic [%s] peeking message is forbidden", p.header.Topic)
	case !p.binding.group.ConsumeEnable:
		return rpc.Refuse(rpc.ErrNoPermission, "subscription group no permission, %s", p.header.ConsumerGroup)
	}
	return nil
}

// resume serves a poll that has been woken.
func (h *handler) resume(p *poll) {
	defer p.rpc.Recover()
	err := h.Auth.Reauthorize(p.rpc)
	if err == nil {
		err = h.validate(p)
	}
	switch {
	case p.rpc.Conn.Closed():
		p.leave()
		p.rpc.Discard()
	case err != nil:
		p.leave()
		p.rpc.Fail(err)
	case !p.group.matches(&p.binding):
		p.leave()
		h.Gate.Retry(p.rpc)
	default:
		h.serve(p)
	}
}

// serve looks for messages for a poll that is in the index.
func (h *handler) serve(p *poll) {
	if p.notify {
		p.wait()
		return
	}
	grant, admitted := h.admitRead(p)
	if !admitted {
		p.leave()
		return
	}
	b := &batch{Deps: h.Deps, poll: p, bytesMax: grant.Bytes(lease.ResponseBytesMax)}
	b.collect(grant)
	grant.Settle(b.count, b.bytes)
	p.session.lags.Store(b.isCold)
	switch {
	case len(b.parts) > 0:
		b.propose()
	case b.awaited > 0:
		p.leave()
		p.rpc.AwaitReply(b.awaited, func() { h.popAgain(p.rpc) })
	default:
		p.rpc.ReleaseReply()
		p.wait()
	}
}

// popAgain serves a pop anew that has waited outside the index.
func (h *handler) popAgain(r *rpc.Request) {
	err := h.Auth.Reauthorize(r)
	if err == nil {
		err = h.pop(r)
	}
	if err != nil {
		h.Gate.RetryOrFail(r, err)
	}
}

// admitRead reports false if p is over quota. Its request is then served anew when its turn comes.
func (h *handler) admitRead(p *poll) (grant *quota.Grant, admitted bool) {
	if !h.Quotas.Active() {
		return nil, true
	}
	r, empty := p.rpc, p.responseHeader(0, "")
	return h.Quotas.AdmitRead(r, quota.Read{
		Subjects: quota.Subjects{User: r.Account.UserName(), Topic: p.binding.parent.Name, Group: p.binding.group.Name},
		Messages: int(p.header.MaxMsgNum),
		Bytes:    lease.ResponseBytesMax,
		PollTime: lease.PollTime(r.Ext),
		Resume:   func() { h.popAgain(r) },
		Expire:   func(remark string) { r.Respond(protocol.PollingTimeout, remark, empty.AppendFields(nil), nil) },
	})
}

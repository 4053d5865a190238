package rpc

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// entryBytes is charged with each proposal, for the headers of its log entry.
const entryBytes = 64

// Cost is what a proposal adds to the log.
type Cost struct {
	Messages int // copies of stored messages; 0 for a proposal that only changes tables
	Bytes    int
	Purpose  Purpose // set by the Payer
}

// Purpose selects the budget and the credit that pay for a proposal without messages.
type Purpose int

const (
	ForOther    Purpose = iota
	ForLocks            // queue locks
	ForLeases           // pops, acknowledgements and invisibility changes
	ForProgress         // offset commits that move a consumer group past further messages
)

func purposeOf(code int32) Purpose {
	switch code {
	case protocol.CodeLockBatchMQ, protocol.CodeUnlockBatchMQ:
		return ForLocks
	case protocol.CodePopMessage, protocol.CodePopLiteMessage, protocol.CodeNotification,
		protocol.CodeAckMessage, protocol.CodeBatchAckMessage, protocol.CodeChangeMessageInvisibleTime:
		return ForLeases
	}
	return ForOther
}

// Urgency says how a Meter treats the proposal of a user who is over quota.
type Urgency int

const (
	Deferrable  Urgency = iota // no client waits for it, and it is repeated if it is refused
	Awaited                    // a client waits for it
	Unavoidable                // it is never refused
)

// Meter keeps the accounts of what users add to the log. quota.Storage implements it.
type Meter interface {
	// Charge charges c to user, or returns ErrOverQuota. Either way, the client's response should wait for pause.
	Charge(user string, c Cost, u Urgency) (pause time.Duration, err error)
	// Refund takes back a Charge whose proposal was not made.
	Refund(user string, c Cost)
	// Limits reports whether user has a limit on bytes.
	Limits(user string) bool
}

// Payer proposes on behalf of a client, and charges the client's user (invariant 5). The zero Payer charges nothing.
type Payer struct {
	proposer Proposer
	meter    Meter
	user     string
	purpose  Purpose
	urgency  Urgency
	request  *Request // set if urgency is Awaited
}

// ChargedTo returns the Payer for the proposals that serve r. Only the goroutine that owns r may use it.
func (d *Replicated) ChargedTo(r *Request) Payer {
	return Payer{
		proposer: d.Proposer,
		meter:    d.Meter,
		user:     r.Account.UserName(),
		purpose:  purposeOf(r.Code),
		urgency:  Awaited,
		request:  r,
	}
}

// ForCommit returns p for an offset commit. Pulled messages pay only for one that advances.
func (p Payer) ForCommit(advances bool) Payer {
	if advances {
		p.purpose = ForProgress
	}
	return p
}

// Deferrable returns p for proposals that no client waits for. The result may outlive the request.
func (p Payer) Deferrable() Payer {
	p.urgency, p.request = Deferrable, nil
	return p
}

// Unavoidable returns p for proposals that must not be refused. Their number must be bounded by proposals that can be.
// The result may outlive the request.
func (p Payer) Unavoidable() Payer {
	p.urgency, p.request = Unavoidable, nil
	return p
}

// ChargedToUser returns a deferrable Payer for a leader task that acts for a user. The empty name pays nothing.
func (d *Replicated) ChargedToUser(user string) Payer {
	return Payer{proposer: d.Proposer, meter: d.Meter, user: user}
}

// AdmitSeries checks the quota once for a request that makes several proposals and must not stop half-way. It returns
// the Payer for them.
func (p Payer) AdmitSeries() (Payer, error) { return p.Unavoidable(), p.Charge(Cost{}) }

// IsLimited reports whether the user has a limit on bytes.
func (p Payer) IsLimited() bool { return p.user != "" && p.meter.Limits(p.user) }

// Charge charges c, or returns ErrOverQuota. It is for commands that are proposed later, together with others.
func (p Payer) Charge(c Cost) error {
	if p.user == "" {
		return nil
	}
	c.Purpose = p.purpose
	pause, err := p.meter.Charge(p.user, c, p.urgency)
	if pause > 0 && p.request != nil {
		p.request.delayReply(pause)
	}
	return err
}

// Pay charges c and calls propose, or returns ErrOverQuota. A proposal that returns an error costs nothing.
func (p Payer) Pay(c Cost, propose func() error) error {
	c.Bytes, c.Purpose = c.Bytes+entryBytes, p.purpose
	if err := p.Charge(c); err != nil {
		return err
	}
	err := propose()
	if err != nil && p.user != "" {
		p.meter.Refund(p.user, c)
	}
	return err
}

// Propose is Proposer.Propose, and may also return ErrOverQuota.
func (p Payer) Propose(commands []byte, count int, done raftlog.Completion) error {
	return p.Pay(Cost{Bytes: len(commands)}, func() error { return p.proposer.Propose(commands, count, done) })
}

// ProposeReserved is Proposer.ProposeReserved, and may also return ErrOverQuota.
func (p Payer) ProposeReserved(commands []byte, count int, done raftlog.Completion) error {
	return p.Pay(Cost{Bytes: len(commands)}, func() error { return p.proposer.ProposeReserved(commands, count, done) })
}

// delayReply slows the client of r down. It spares sends, which are recycled as soon as Reply returns, and the reports
// of other members, which speak for many clients.
func (r *Request) delayReply(pause time.Duration) {
	if !r.IsOneway() && r.Rule.Class != protocol.Produce && r.Rule.Class != protocol.Peer {
		r.replyAfter = min(time.Since(r.Received)+pause, r.Deadline.Sub(r.Received)-relayTime)
	}
}

// replyLater sends a copy of resp, whose buffers the caller may reuse, when the pause of delayReply is over.
func (r *Request) replyLater(resp remoting.Command) {
	resp.Ext, resp.Body = slices.Clone(resp.Ext), slices.Clone(resp.Body)
	time.AfterFunc(r.replyAfter-time.Since(r.Received), func() { r.Request.Reply(&resp) })
}

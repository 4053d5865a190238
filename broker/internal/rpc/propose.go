package rpc

import (
	"context"
	"fmt"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
)

// Proposer is the part of a raftlog.Node with which handlers and leader tasks change the state. commands holds count encoded commands, which go into one Raft
// entry; done gets one result for each. Propose and ProposeFunc are refused while the disk is full. ProposeReserved may use as much of the disk
// reserve as state.DiskPriority grants its commands.
type Proposer interface {
	Propose(commands []byte, count int, done raftlog.Completion) error
	ProposeFunc(size, count int, encode func(dst []byte) []byte, done raftlog.Completion) error
	ProposeReserved(commands []byte, count int, done raftlog.Completion) error
}

// OutcomeChan hands an outcome to a goroutine that waits: for leader services and administration, not for requests.
type OutcomeChan chan raftlog.Outcome

// Done implements raftlog.Completion. The channel must have room for the outcome.
func (c OutcomeChan) Done(o raftlog.Outcome) { c <- o }

// OutcomeFunc adapts a function to raftlog.Completion.
type OutcomeFunc func(o raftlog.Outcome)

// Done implements raftlog.Completion.
func (done OutcomeFunc) Done(o raftlog.Outcome) { done(o) }

// ProposeAndWait proposes and returns the results once applied. The error wraps raftlog.ErrNotAppended or raftlog.ErrUnknown; the
// end of ctx leaves the outcome unknown.
func ProposeAndWait(ctx context.Context, propose func([]byte, int, raftlog.Completion) error, commands []byte, count int) ([]raftlog.Result, error) {
	done := make(OutcomeChan, 1)
	if err := propose(commands, count, done); err != nil {
		return nil, err
	}
	select {
	case o := <-done:
		return o.Results, o.Err
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: %w", raftlog.ErrUnknown, ctx.Err())
	}
}

// ResultError converts the result of a command to an error for the client. It returns nil if the command had its effect.
func ResultError(r raftlog.Result) error {
	switch r.Code {
	case state.OK:
		return nil
	case state.NoSuchTopic:
		return ErrNoTopic
	case state.NoSuchGroup:
		return ErrNoGroup
	case state.Invalid:
		return ErrBadParameter
	case state.Stale:
		return Refuse(ErrSystem, "the state changed meanwhile, try again")
	default:
		return Refuse(ErrSystem, "result %d", r.Code)
	}
}

// Responder is the completion of a proposal whose request needs no more than a yes: it replies or, when the proposal certainly had no
// effect, lets the request try again.
type Responder struct {
	Request *Request
	Gate    *Gate
	// BeforeReply, if set, lets the answer wait until the NameServers know what changed.
	BeforeReply func(then func())
	// ServeAgain: the proposal made what the request needs, so the request is served once more instead of answered.
	ServeAgain bool
	// AlsoOK is a result that counts as success, besides OK.
	AlsoOK int32
}

// Done implements raftlog.Completion.
func (a *Responder) Done(o raftlog.Outcome) {
	defer a.Request.Recover()
	if o.Err != nil {
		a.Gate.RetryOrFail(a.Request, o.Err)
		return
	}
	for _, result := range o.Results {
		if result.Code == a.AlsoOK {
			continue
		}
		if err := ResultError(result); err != nil {
			a.Request.Fail(err)
			return
		}
	}
	if a.BeforeReply != nil {
		a.BeforeReply(a.finish)
		return
	}
	a.finish()
}

func (a *Responder) finish() {
	defer a.Request.Recover()
	if a.ServeAgain {
		a.Gate.Retry(a.Request)
		return
	}
	a.Request.Succeed(nil, nil)
}

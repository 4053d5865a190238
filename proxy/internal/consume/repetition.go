package consume

import (
	"context"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// An unanswered pop may have leased messages, which only the same attempt can free. A client names a new attempt after
// an empty answer, so its receive fails instead, and the client repeats it.
//
// The unanswered pop may also be still on its way, and must then not free what the repetition has got. So a receive
// fails only if all its pops were unconfirmed (protocol.FieldUnconfirmed), and it confirms none once it has ended.

// mayBeRepeated reports whether the client of a push receive can be made to repeat it. Ordered messages block others,
// so for them it is enough that the client may do so.
//
// A balancer may take the repetition to another proxy, and a leader of 0.11 treats every pop as confirmed. So a receive
// that has visibly passed a balancer is left out.
func (r *receive) mayBeRepeated() bool {
	switch {
	case r.lite, r.push.queue != brokers.AnyQueue, !r.push.isDirect():
		return false
	case r.push.isOrdered:
		return !r.consumer.hidesLostAnswers()
	}
	return r.consumer.repeatsFailedReceives()
}

// failsIfUnanswered reports whether an unanswered pop fails the receive. As long as it does, its pops are unconfirmed.
func (r *receive) failsIfUnanswered() bool { return r.isRepeatable && !r.push.mayFreeMessages.Load() }

// needsConfirmation reports whether the broker has taken a pop for the repetition of an attempt.
func needsConfirmation(resp *remoting.Command) bool {
	_, ok := resp.Ext.Get(protocol.FieldNeedsConfirmation)
	return ok
}

// confirm lets the further pops of the receive free messages. If it returns an error, wanted has ended, and no further
// pop may be sent. The check comes last, because a receive that has ended may have failed already.
func (r *receive) confirm(wanted context.Context) error {
	r.push.mayFreeMessages.Store(true)
	return wanted.Err()
}

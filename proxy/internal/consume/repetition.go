package consume

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A pop that repeats an attempt frees the messages of that attempt. One that is only late must not, and the leader
// cannot tell them apart. So the pops of every push consumer are unconfirmed (protocol.FieldUnconfirmed) until the
// leader asks, and none is confirmed once the client may have repeated its attempt.

// isUnconfirmed reports whether the pops of the receive may free no message.
func (r *receive) isUnconfirmed() bool { return r.push != nil && !r.push.mayFreeMessages.Load() }

// failsIfUnanswered reports whether an unanswered pop fails the receive. That pop may have leased messages, which only
// the same attempt can free, and most clients name a new one after an empty answer. Ordered messages block others, so
// for them it is enough that the client may repeat its attempt. A confirmed pop may still be on its way, and would free
// what the repetition has got.
func (r *receive) failsIfUnanswered() bool {
	if !r.isUnconfirmed() || r.lite || r.push.queue != brokers.AnyQueue {
		return false
	}
	attempts := r.consumer.traits.attempts
	return attempts == sameAttempt || (attempts == anyAttempt && r.push.isOrdered)
}

// needsConfirmation reports whether the broker has taken a pop for the repetition of an attempt.
func needsConfirmation(resp *remoting.Command) bool {
	_, ok := resp.Ext.Get(protocol.FieldNeedsConfirmation)
	return ok
}

// confirm lets the further pops of the receive free messages. If it returns an error, the client may have repeated its
// attempt, and no further pop may be sent. The check comes last, because a receive that has ended may have failed
// already.
func (r *receive) confirm(wanted context.Context) error {
	r.push.mayFreeMessages.Store(true)
	if err := wanted.Err(); err != nil && r.mayHaveBeenRepeated() {
		return err
	}
	return nil
}

// mayHaveBeenRepeated reports whether the client may have named the attempt of an ended receive again. Some clients do
// that only after their deadline. On their own connection, only a repetition at this proxy counts.
func (r *receive) mayHaveBeenRepeated() bool {
	if r.consumer.traits.attempts != newAttempt || r.consumer.leases.renewals.hasRepetition(r.push) {
		return true
	}
	return !r.push.isDirect() && !time.Now().Before(r.answerBy)
}

// hasRepetition reports whether another receive with the attempt of a is under way, or has got messages that are held.
func (r *renewals) hasRepetition(a *pushAnswer) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for other := range r.receives {
		if other != a && other.attempt == a.attempt {
			return true
		}
	}
	for _, of := range r.held {
		if of.answer.attempt == a.attempt {
			return true
		}
	}
	return false
}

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
// already. It may wait until ctx ends.
func (r *receive) confirm(ctx, wanted context.Context) error {
	r.push.mayFreeMessages.Store(true)
	if err := wanted.Err(); err != nil && r.mayHaveBeenRepeated(ctx) {
		return err
	}
	return nil
}

// mayHaveBeenRepeated reports whether the client may have named the attempt of an ended receive again. Some clients do
// that only after their deadline, and perhaps at another proxy. From then on, only their next receive on their own
// connection speaks against it. A partition delays that receive too, so the answer waits for it until ctx ends.
func (r *receive) mayHaveBeenRepeated(ctx context.Context) bool {
	if r.consumer.traits.attempts != newAttempt {
		return true
	}
	for {
		next, began := r.consumer.leases.renewals.sequelOf(r.push)
		switch {
		case next == repeated:
			return true
		case time.Now().Before(r.answerBy):
			return false
		case !r.push.isDirect():
			return true
		case next == movedOn:
			return false
		}

		select {
		case <-began:
		case <-ctx.Done():
			return true
		}
	}
}

// sequel is what this proxy has seen a client do after a receive.
type sequel int

const (
	noSequel sequel = iota
	movedOn         // a receive with another attempt is under way for the same assignment, on the same connection
	repeated        // a receive with the same attempt is under way, or has got messages that are held
)

// sequelOf returns the sequel of the receive for a. It may be another once began is closed.
func (r *renewals) sequelOf(a *pushAnswer) (next sequel, began <-chan struct{}) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, of := range r.held {
		if of.answer.attempt == a.attempt {
			return repeated, nil
		}
	}
	for other := range r.receives {
		switch {
		case other == a:
		case other.attempt == a.attempt:
			return repeated, nil
		case other.assignment == a.assignment && other.connection == a.connection:
			next = movedOn
		}
	}
	return next, r.began.next()
}

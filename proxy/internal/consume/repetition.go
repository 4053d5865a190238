package consume

import (
	"context"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A pop that repeats an attempt frees the messages of that attempt. One that is only late must not, and the leader
// cannot tell them apart. So the pops of every push consumer are unconfirmed (protocol.FieldUnconfirmed) until the
// leader asks, and confirm decides what they may free then.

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

// confirm lets the further pops of the receive free messages; brokerTime is the value of
// protocol.FieldNeedsConfirmation. If it returns an error, no further pop may be sent. The check comes last, because a
// receive that has ended may have failed already.
func (r *receive) confirm(wanted context.Context, brokerTime string) error {
	r.push.mayFreeMessages.Store(true)
	ended := wanted.Err()
	if ended == nil {
		return nil
	}
	if r.consumer.traits.attempts != newAttempt || r.consumer.leases.renewals.hasRepetition(r.push) {
		return ended
	}

	// This client repeats its attempt only after its deadline, so older leases are not those of a repetition. The
	// broker's clock has gone on since it was read, which only makes the limit stricter.
	late := time.Since(r.answerBy)
	if late < 0 {
		return nil
	}
	millis, err := strconv.ParseInt(brokerTime, 10, 64)
	if err != nil {
		return ended // a broker of 0.12 takes no limit
	}
	r.freesBefore = time.UnixMilli(millis).Add(-late)
	return nil
}

// appendMandate adds the field that limits which messages a pop may free, unless it may free all of its attempt.
func (r *receive) appendMandate(ext protocol.Fields) protocol.Fields {
	switch {
	case r.isUnconfirmed():
		return append(ext, protocol.Field{Key: protocol.FieldUnconfirmed, Value: "true"})
	case !r.freesBefore.IsZero():
		return append(ext, protocol.Field{Key: protocol.FieldUnconfirmed, Value: strconv.FormatInt(r.freesBefore.UnixMilli(), 10)})
	}
	return ext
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

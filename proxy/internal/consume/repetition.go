package consume

import (
	"context"
	"strconv"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A pop that repeats an attempt frees the messages of that attempt. One that is only late must not, and the leader
// cannot tell them apart. So the pops of every push consumer free nothing that a repetition can have got, until the
// leader asks and the proxy confirms that the client still waits.

// isUnconfirmed reports whether the receive limits what its pops may free.
func (r *receive) isUnconfirmed() bool { return r.push != nil && !r.push.mayFreeMessages.Load() }

// appendFreeLimit adds the field of an unconfirmed pop. A client that names a new attempt after a failure never
// recovers a lost answer by itself, so its pops have to. They safely can, because it repeats an attempt only after its
// deadline.
func (r *receive) appendFreeLimit(ext protocol.Fields) protocol.Fields {
	switch {
	case !r.isUnconfirmed():
		return ext
	case r.consumer.traits.attempts == newAttempt:
		return append(ext, protocol.Field{Key: protocol.FieldFreeBefore, Value: strconv.FormatInt(r.answerBy.UnixMilli(), 10)})
	}
	return append(ext, protocol.Field{Key: protocol.FieldUnconfirmed, Value: "true"})
}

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

// confirm lets the further pops of the receive free all messages of their attempt. If it returns an error, wanted has
// ended, and no further pop may be sent. The check comes last, because a receive that has ended may have failed
// already.
func (r *receive) confirm(wanted context.Context) error {
	r.push.mayFreeMessages.Store(true)
	return wanted.Err()
}

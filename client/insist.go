package client

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The pause between two attempts of Insist grows from insistPause to insistPauseMax.
const (
	insistPause    = 100 * time.Millisecond
	insistPauseMax = time.Second
)

// Insist calls do until it succeeds, is refused, or ctx ends: a leader that dies meanwhile has a successor in a moment.
// do must be something that may be done twice. When ctx ends, the error is the last answer, not a later timeout.
func Insist(ctx context.Context, do func() error) error { return insist(ctx, do, final) }

func insist(ctx context.Context, do func() error, final func(error) bool) error {
	var last error
	var unreported attempts
	for began := time.Now(); ; {
		err := do()
		switch {
		case err == nil:
			return nil
		case last != nil && saysNothingNew(ctx, err, last):
			unreported.failed(err)
		case final(err):
			return err
		default:
			last = err
		}
		most := insistPauseMax
		if end, ok := ctx.Deadline(); ok {
			most = min(most, time.Until(end)/2) // so that the last attempt is close to the deadline
		}
		if !wait.Sleep(ctx, wait.Backoff(time.Since(began), insistPause, most)) {
			return unreported.outcome(last)
		}
	}
}

// saysNothingNew reports whether an attempt was cut short by the deadline, or timed out after an earlier one had been
// answered. Attempts divide the remaining time, so they also time out before the deadline.
func saysNothingNew(ctx context.Context, err, earlier error) bool {
	if errors.As(err, new(*ResponseError)) || errors.Is(err, context.Canceled) {
		return false
	}
	wasAnswered := !errors.Is(earlier, remoting.ErrNotSent) && !errors.Is(earlier, remoting.ErrConnClosed)
	return wait.Expired(ctx) || (timedOut(err) && wasAnswered)
}

func timedOut(err error) bool {
	return errors.Is(err, remoting.ErrTimeout) || errors.Is(err, context.DeadlineExceeded)
}

// final reports whether another attempt would end in the same way.
func final(err error) bool {
	var answer *ResponseError
	if errors.As(err, &answer) {
		return refusals[answer.Code] || answer.Code == protocol.ConsumerNotOnline || refusesAttribute(answer)
	}
	for _, target := range []error{ErrClosed, ErrMessage, context.Canceled} {
		if errors.Is(err, target) {
			return true
		}
	}
	return errors.Is(err, ErrNoNameServer) && !errors.Is(err, remoting.ErrTimeout) // one that is busy may answer
}

// refusesAttribute recognizes an invalid attribute, which as in RocketMQ has the same code as an unknown outcome.
func refusesAttribute(answer *ResponseError) bool {
	return answer.Code == protocol.SystemError && strings.HasPrefix(strings.TrimPrefix(answer.Remark, "consumer group "), "attribute")
}

package client

import (
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// insistPause is between two attempts of Insist.
const insistPause = 100 * time.Millisecond

// Insist calls do until it succeeds, is refused, or ctx ends: a leader that dies meanwhile has a successor in a moment.
// do must be something that may be done twice. The error is that of the last attempt which had its time.
func Insist(ctx context.Context, do func() error) error { return insist(ctx, do, final) }

func insist(ctx context.Context, do func() error, final func(error) bool) error {
	for last := error(nil); ; {
		err := do()
		if err == nil || final(err) {
			return err
		}
		if last != nil && ctx.Err() != nil {
			return last
		}
		last = err
		select {
		case <-ctx.Done():
			return err
		case <-time.After(insistPause):
		}
	}
}

// final reports whether another attempt would end in the same way.
func final(err error) bool {
	var answer *ResponseError
	if errors.As(err, &answer) {
		return refusals[answer.Code] || answer.Code == protocol.ConsumerNotOnline
	}
	for _, target := range []error{ErrClosed, ErrMessage, context.Canceled} {
		if errors.Is(err, target) {
			return true
		}
	}
	return errors.Is(err, ErrNoNameServer) && !errors.Is(err, remoting.ErrTimeout) // one that is busy may answer
}

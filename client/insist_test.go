package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestInsistReportsTheLastAnswer(t *testing.T) {
	busy := &ResponseError{Code: protocol.FlowControl}
	unsent := fmt.Errorf("%w: %w", remoting.ErrNotSent, remoting.ErrTimeout)
	for name, c := range map[string]struct {
		first, later, want error
		outcome            Outcome
	}{
		"a timeout does not hide a conclusion":     {ErrNoGroup, unsent, ErrNoGroup, Unknown},
		"a timeout does not hide an answer":        {busy, unsent, busy, NotSent},
		"an unanswered attempt leaves a doubt":     {busy, remoting.ErrTimeout, busy, Unknown},
		"an answer replaces a timeout":             {unsent, busy, busy, NotSent},
		"a failed connection is no answer to keep": {remoting.ErrNotSent, remoting.ErrTimeout, remoting.ErrTimeout, Unknown},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			next := c.first
			err := Insist(ctx, func() (err error) {
				err, next = next, c.later
				return err
			})
			if !errors.Is(err, c.want) || OutcomeOf(err) != c.outcome {
				t.Errorf("%s: %v (%v)", name, err, OutcomeOf(err))
			}
		})
	}
}

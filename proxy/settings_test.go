package proxy

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A consumer learns only when it starts whether its group consumes in order. While a leader is elected nobody can tell.
func TestWhoStartsDuringAnElectionIsToldTheTruth(t *testing.T) {
	for _, c := range []struct {
		name  string
		fails error
		until time.Duration // a broker answers
		want  string
		most  time.Duration // that it takes
	}{
		{"a leader", nil, 0, "in order", 0},
		{"an election", errors.New("no leader"), 2 * time.Second, "in order", 2200 * time.Millisecond},
		{"no leader for long", errors.New("no leader"), time.Hour, "unknown", startTime},
		{"somebody who may not ask", &client.ResponseError{Code: protocol.NoPermission}, time.Hour, "unknown", 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				s := newSettings("unknown", func(context.Context, string) (string, error) {
					if time.Since(began) < c.until {
						return "", c.fails
					}
					return "in order", nil
				})
				s.of(t.Context(), "g") // another request has asked just before
				if got := s.sure(t.Context(), "g"); got != c.want || time.Since(began) > c.most {
					t.Errorf("told %q after %v", got, time.Since(began))
				}
			})
		})
	}
}

package consume

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAnEndedReceiveConfirmsOnlyIfItsAttemptHasNotBeenRepeated(t *testing.T) {
	own, another := new(session.Connection).Begin().Begin(), new(session.Connection).Begin().Begin()
	movesOn := &pushAnswer{attempt: "other", connection: own}
	repeats := &pushAnswer{attempt: "own", connection: own}
	oldJava := traitsOf(protocol.Java, "5.0.7")

	for name, c := range map[string]struct {
		traits      traits
		isForwarded bool
		timeLeft    time.Duration
		held        string      // the attempt of a held message
		next        *pushAnswer // a later receive
		nextAfter   time.Duration
		confirms    bool
	}{
		"before the deadline":                 {traits: oldJava, timeLeft: time.Hour, confirms: true},
		"before the deadline, forwarded":      {traits: oldJava, timeLeft: time.Hour, isForwarded: true, confirms: true},
		"a repetition is under way":           {traits: oldJava, timeLeft: time.Hour, next: repeats},
		"a repetition has got a message":      {traits: oldJava, timeLeft: time.Hour, held: "own"},
		"it repeats after every failure":      {traits: traitsOf(protocol.Java, "5.2.2"), timeLeft: time.Hour, next: movesOn},
		"it is not known to repeat":           {traits: traitsOf(protocol.CPP, "5.0.0"), timeLeft: time.Hour, next: movesOn},
		"it has moved on":                     {traits: oldJava, held: "other", next: movesOn, confirms: true},
		"it moves on soon":                    {traits: oldJava, next: movesOn, nextAfter: time.Second, confirms: true},
		"it moves on too late":                {traits: oldJava, next: movesOn, nextAfter: time.Minute},
		"it has moved on, forwarded":          {traits: oldJava, next: movesOn, isForwarded: true},
		"it repeats soon":                     {traits: oldJava, next: repeats, nextAfter: time.Second},
		"it may be at another proxy":          {traits: oldJava},
		"it asks on another connection":       {traits: oldJava, next: &pushAnswer{attempt: "other", connection: another}},
		"it asks only for another assignment": {traits: oldJava, next: &pushAnswer{attempt: "other", connection: own, assignment: assignment{topic: "U"}}},
	} {
		synctest.Test(t, func(t *testing.T) {
			client := &consumer{Session: &session.Session{}, traits: c.traits}
			r := &receive{
				consumer: client,
				answerBy: time.Now().Add(c.timeLeft),
				push:     &pushAnswer{attempt: "own", connection: own, isForwarded: c.isForwarded},
			}
			renewals := &client.leases.renewals
			renewals.held = map[lease]*renewal{{}: {answer: &pushAnswer{attempt: c.held}}}
			if c.next != nil {
				c.next.consumer = client
				defer time.AfterFunc(c.nextAfter, func() { renewals.beginReceive(c.next, PollMax, time.Now()) }).Stop()
			}
			synctest.Wait()

			ended, end := context.WithCancel(t.Context())
			end()
			ctx, cancel := context.WithTimeout(t.Context(), brokers.RequestTimeout)
			defer cancel()
			if err := r.confirm(ctx, ended); (err == nil) != c.confirms {
				t.Errorf("%s: got %v", name, err)
			}
		})
	}
}

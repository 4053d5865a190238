package consume

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAnEndedReceiveFreesNothingThatARepetitionCanHaveGot(t *testing.T) {
	const all, nothing = "all", "nothing"
	oldJava := traitsOf(protocol.Java, "5.0.7")
	for name, c := range map[string]struct {
		traits        traits
		timeLeft      time.Duration
		brokerTime    string
		waiting, held string // the attempts of later receives
		frees         string // or the time before which the leases were granted
	}{
		"before the deadline":            {oldJava, time.Hour, "9000", "other", "other", all},
		"before it, with a 0.12 broker":  {oldJava, time.Hour, "true", "other", "other", all},
		"at the deadline":                {oldJava, 0, "9000", "other", "other", "9000"},
		"after the deadline":             {oldJava, -2 * time.Second, "9000", "other", "other", "7000"},
		"after it, with a 0.12 broker":   {oldJava, -2 * time.Second, "true", "other", "other", nothing},
		"a repetition is under way":      {oldJava, time.Hour, "9000", "own", "other", nothing},
		"a repetition has got a message": {oldJava, time.Hour, "9000", "other", "own", nothing},
		"it repeats after every failure": {traitsOf(protocol.Java, "5.2.2"), time.Hour, "9000", "other", "other", nothing},
		"it may repeat after a failure":  {traitsOf(protocol.CPP, "5.0.0"), time.Hour, "9000", "other", "other", nothing},
	} {
		synctest.Test(t, func(t *testing.T) {
			r := &receive{
				consumer: &consumer{traits: c.traits},
				answerBy: time.Now().Add(c.timeLeft),
				push:     &pushAnswer{attempt: "own"},
			}
			renewals := &r.consumer.leases.renewals
			renewals.receives = map[*pushAnswer]time.Time{r.push: {}, {attempt: c.waiting}: {}}
			renewals.held = map[lease]*renewal{{}: {answer: &pushAnswer{attempt: c.held}}}
			ended, end := context.WithCancel(t.Context())
			end()

			err := r.confirm(ended, c.brokerTime)
			frees, isLimited := r.appendMandate(nil).Get(protocol.FieldUnconfirmed)
			switch {
			case err != nil:
				frees = nothing
			case !isLimited:
				frees = all
			}
			if frees != c.frees {
				t.Errorf("%s: it frees %s, want %s", name, frees, c.frees)
			}
		})
	}
}

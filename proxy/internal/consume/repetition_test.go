package consume

import (
	"context"
	"testing"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestAnEndedReceiveConfirmsOnlyIfItsAttemptHasNotBeenRepeated(t *testing.T) {
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		language      protocol.Language
		version       string
		isForwarded   bool
		timeLeft      time.Duration
		waiting, held string // the attempts of later receives
		confirms      bool
	}{
		{protocol.Java, "5.0.7", false, 0, "other", "other", true},
		{protocol.Go, "5.1.4", true, time.Hour, "other", "other", true},
		{protocol.Go, "5.1.4", true, 0, "other", "other", false},
		{protocol.Java, "5.0.7", false, time.Hour, "own", "other", false},
		{protocol.Java, "5.0.7", false, time.Hour, "other", "own", false},
		{protocol.Java, "5.2.2", false, time.Hour, "other", "other", false},
		{protocol.CPP, "5.0.0", false, time.Hour, "other", "other", false},
	} {
		r := &receive{
			consumer: &consumer{traits: traitsOf(c.language, c.version)},
			answerBy: time.Now().Add(c.timeLeft),
			push:     &pushAnswer{attempt: "own", connection: new(session.Connection).Begin().Begin(), isForwarded: c.isForwarded},
		}
		renewals := &r.consumer.leases.renewals
		renewals.receives = map[*pushAnswer]time.Time{r.push: {}, {attempt: c.waiting}: {}}
		renewals.held = map[lease]*renewal{{}: {answer: &pushAnswer{attempt: c.held}}}

		if err := r.confirm(ended); (err == nil) != c.confirms {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

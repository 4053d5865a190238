package consume

import (
	"context"
	"testing"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestACancelledReceiveConfirmsOnlyIfItsAttemptCannotHaveBeenRepeated(t *testing.T) {
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, c := range []struct {
		language    protocol.Language
		version     string
		isForwarded bool
		timeLeft    time.Duration
		confirms    bool
	}{
		{protocol.Java, "5.0.7", false, time.Hour, true},
		{protocol.Go, "5.1.4", false, time.Hour, true},
		{protocol.Java, "5.0.7", false, 0, false},
		{protocol.Java, "5.0.7", true, time.Hour, false},
		{protocol.Java, "5.2.2", false, time.Hour, false},
		{protocol.Go, "9.0.0", false, time.Hour, false},
		{protocol.CPP, "5.0.0", false, time.Hour, false},
	} {
		r := &receive{
			consumer: &consumer{traits: traitsOf(c.language, c.version)},
			answerBy: time.Now().Add(c.timeLeft),
			push:     &pushAnswer{connection: new(session.Connection).Begin().Begin(), isForwarded: c.isForwarded},
		}
		if err := r.confirm(cancelled); (err == nil) != c.confirms {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

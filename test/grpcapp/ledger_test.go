package grpcapp

import (
	"strings"
	"testing"
	"time"
)

func TestLedgerFindsBrokenPromises(t *testing.T) {
	sent := func(l *Ledger, all ...Message) {
		for _, m := range all {
			l.Sending(m)
			l.Sent(m.ID)
		}
	}
	consumed := func(l *Ledger, ids ...string) {
		for _, id := range ids {
			l.Received("g", id)
			l.Processed("g", id)
		}
	}
	a, b := Message{ID: "a", Topic: "T", Tag: "x", MessageGroup: "k"}, Message{ID: "b", Topic: "T", Tag: "x", MessageGroup: "k"}
	for _, c := range []struct {
		name string
		do   func(l *Ledger)
		want string
	}{
		{"all is consumed in order", func(l *Ledger) { sent(l, a, b); consumed(l, "a", "b", "a") }, ""},
		{"a dead letter is done", func(l *Ledger) { sent(l, a, b); l.DeadLetter("g", "a"); consumed(l, "b") }, ""},
		{"a send without an answer is not owed", func(l *Ledger) { l.Sending(a) }, ""},
		{"a message is skipped", func(l *Ledger) { sent(l, a) }, "never got"},
		{"a failed message vanishes", func(l *Ledger) { sent(l, a); l.Received("g", "a") }, "no dead letters"},
		{"a message overtakes", func(l *Ledger) { sent(l, a, b); consumed(l, "b", "a") }, "before it was done with a"},
		{"another tag", func(l *Ledger) { sent(l, Message{ID: "a", Topic: "T", Tag: "y"}); consumed(l, "a") }, "filter excludes"},
		{"a rollback is delivered", func(l *Ledger) { sent(l, Message{ID: "a", Topic: "T", Tag: "x", Outcome: Rollback}); consumed(l, "a") }, "never committed"},
		{"too early", func(l *Ledger) { sent(l, Message{ID: "a", Topic: "T", Tag: "x", Delay: time.Hour}); consumed(l, "a") }, "early"},
		{"an unknown message", func(l *Ledger) { consumed(l, "a") }, "nobody sent"},
		{"nobody is asked", func(l *Ledger) { sent(l, Message{ID: "a", Topic: "T", Outcome: Undecided, Silent: true}) }, "too seldom"},
	} {
		l := Ledger{ChecksMin: 1}
		l.Subscribed(Subscription{Group: "g", Topic: "T", Tag: "x", Ordered: true})
		c.do(&l)
		if got := strings.Join(append(l.Broken(), l.Pending()...), "; "); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: found %q, want %q", c.name, got, c.want)
		}
	}
}

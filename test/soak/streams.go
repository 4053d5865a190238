package soak

import (
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/raftmq/raftmq/test/grpcapp"
	"github.com/raftmq/raftmq/test/harness"
)

// kind is a kind of message.
type kind struct {
	name  string
	lanes int // concurrent senders; for ordered messages, keys
	size  int // bytes of padding
}

var (
	plain         = kind{"plain", 2, 64 << 10} // these turn the log over
	ordered       = kind{"ordered", 4, 100}
	delayed       = kind{"delayed", 1, 100}
	transactional = kind{"transactional", 1, 100}

	kinds = []kind{plain, ordered, delayed, transactional}
)

// stream is the messages of one kind that one client sends and consumes.
type stream struct {
	client string
	kind   kind
}

// name is the name of the stream's topic, and of its consumer group.
func (s stream) name() string { return s.client + "-" + s.kind.name }

// message returns message n of a lane, and the request that sends it. One in a hundred fails once in its listener. A
// third of the transactions is rolled back, and a tenth ends only when the broker asks.
func (s stream) message(lane, n int) (grpcapp.Message, harness.Request) {
	m := grpcapp.Message{ID: fmt.Sprintf("%s/%d/%d", s.name(), lane, n), Topic: s.name()}
	r := harness.Request{Do: "send", Topic: m.Topic, Body: m.ID}
	if (n+17*lane)%100 == 99 {
		r.Body += " fails=1"
	}

	switch s.kind {
	case ordered:
		m.MessageGroup = fmt.Sprintf("%d/%s", lane, s.name())
		r.Lane = m.MessageGroup
	case delayed:
		m.Delay = 5 * time.Second
		r.After = m.Delay.Milliseconds()
	case transactional:
		m.Outcome, r.Verdict = grpcapp.Commit, "commit"
		if n%3 == 2 {
			m.Outcome, r.Verdict = grpcapp.Rollback, "rollback"
		}
		r.Body += " check=" + r.Verdict
		if n%10 == 5 {
			r.Verdict = "none"
		}
	}

	r.Body += " " + padding[:s.kind.size]
	return m, r
}

// padding is random, because the 4.x clients compress large bodies.
var padding = func() string {
	random := make([]byte, plain.size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random) // it never fails
	return base64.RawURLEncoding.EncodeToString(random)
}()

package soak

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/test/grpcapp"
	"github.com/raftmq/raftmq/test/harness"
)

// journal records what became of each message. It keeps no bodies.
type journal struct {
	ledger  grpcapp.Ledger
	began   time.Time
	streams []stream

	mu      sync.Mutex
	entries map[stream][]*entry // in the order of their first attempts
	byID    map[string]*entry
}

// entry is a message that has to be delivered. Its times count from the beginning of the run, and are zero until then.
type entry struct {
	id, group                     string
	delay                         time.Duration
	sent, acknowledged, processed time.Duration
	failures, duplicates          int // of listeners
	lost                          int // deliveries that a broker has counted, but that no listener has seen
}

// wait is defined by invariant 1. It is negative until the message is processed.
func (e *entry) wait() time.Duration { return e.processed - e.sent - e.delay }

func newJournal(clients []string) *journal {
	j := &journal{began: time.Now(), entries: map[stream][]*entry{}, byID: map[string]*entry{}}
	for _, client := range clients {
		for _, k := range kinds {
			s := stream{client, k}
			j.streams = append(j.streams, s)
			j.ledger.Subscribed(grpcapp.Subscription{Group: s.name(), Topic: s.name(), Ordered: k == ordered})
		}
	}
	return j
}

func (j *journal) now() time.Duration { return time.Since(j.began) }

func (j *journal) sending(s stream, m grpcapp.Message) {
	j.ledger.Sending(m)
	if m.Outcome == grpcapp.Rollback {
		return
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	e := &entry{id: m.ID, group: m.Topic, delay: m.Delay, sent: j.now()}
	j.entries[s] = append(j.entries[s], e)
	j.byID[m.ID] = e
}

func (j *journal) acknowledged(id string) {
	j.ledger.Sent(id)

	j.mu.Lock()
	defer j.mu.Unlock()
	if e := j.byID[id]; e != nil {
		e.acknowledged = j.now()
	}
}

func (j *journal) delivered(d harness.Delivery) {
	id, _, _ := strings.Cut(d.Body, " ")
	id = strings.Clone(id) // the ledger would otherwise keep the whole body
	j.ledger.Received(d.Group, id)
	if !d.Fails {
		j.ledger.Processed(d.Group, id)
	}

	j.mu.Lock()
	defer j.mu.Unlock()
	switch e := j.byID[id]; {
	case e == nil || e.group != d.Group: // only the ledger judges these
	case e.processed > 0:
		e.duplicates++
	case d.Fails:
		e.failures++
	default:
		e.processed = j.now()
		e.lost = max(0, d.Attempt-1-e.failures)
	}
}

// flowsSince returns an error unless every stream has processed a message that was sent after a time.
func (j *journal) flowsSince(since time.Duration) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	var stalled []error
	for _, s := range j.streams {
		if !slices.ContainsFunc(j.entries[s], func(e *entry) bool { return e.sent > since && e.processed > 0 }) {
			stalled = append(stalled, fmt.Errorf("%s delivers no new messages", s.name()))
		}
	}
	return errors.Join(stalled...)
}

// broken returns an error if a message was delivered out of order, early or after a rollback, or if one has waited for
// longer than patience.
func (j *journal) broken(patience time.Duration) error {
	problems := j.ledger.Broken()

	j.mu.Lock()
	defer j.mu.Unlock()
	now := j.now()
	isOverdue := func(e *entry) bool { return cmp.Or(e.processed, now)-e.sent-e.delay > patience }
	for _, s := range j.streams {
		if i := slices.IndexFunc(j.entries[s], isOverdue); i >= 0 {
			problems = append(problems, fmt.Sprintf("not delivered within %v: %s", patience, j.describe(j.entries[s][i])))
		}
	}
	return asError(problems)
}

// judgeRedeliveries returns an error if no listener of a stream has failed, so that its retries are untested, or if its
// duplicates exceed a tenth of its messages.
func (j *journal) judgeRedeliveries() error {
	j.mu.Lock()
	defer j.mu.Unlock()
	var problems []string
	for _, s := range j.streams {
		var failures, duplicates int
		for _, e := range j.entries[s] {
			failures += e.failures
			duplicates += e.duplicates
		}
		if failures == 0 {
			problems = append(problems, fmt.Sprintf("no listener of %s has failed", s.name()))
		}
		if messages := len(j.entries[s]); duplicates > messages/10 {
			problems = append(problems, fmt.Sprintf("%s has %d duplicates of %d messages", s.name(), duplicates, messages))
		}
	}
	return asError(problems)
}

// missing returns an error unless every consumer group has processed all acknowledged messages.
func (j *journal) missing() error { return asError(j.ledger.Pending()) }

// describe tells the story of a message, with the time of day as in the logs.
func (j *journal) describe(e *entry) string {
	after := func(at time.Duration) string {
		if at == 0 {
			return "never"
		}
		return fmt.Sprintf("after %.0f s", (at - e.sent).Seconds())
	}
	return fmt.Sprintf("%s, sent at %s, acknowledged %s, processed %s, failed listeners: %d, lost deliveries: %d",
		e.id, j.began.Add(e.sent).Format(time.TimeOnly), after(e.acknowledged), after(e.processed), e.failures, e.lost)
}

func asError(problems []string) error {
	if len(problems) == 0 {
		return nil
	}
	return errors.New(strings.Join(problems, "\n"))
}

package grpcapp

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"
)

// Ledger records what applications have done and seen. The zero Ledger is ready.
type Ledger struct {
	// ChecksMin is how often producers must be asked about a transaction that stays undecided.
	ChecksMin int

	mu     sync.Mutex
	sends  []*send // in the order in which they began
	byID   map[string]*send
	groups map[string]*group
	broken []string
}

type send struct {
	Message
	index    int
	due      time.Time
	acked    bool
	checks   int
	previous *send // of its message group
}

type group struct {
	Subscription
	from       int // the index of the first send that it is owed
	deliveries map[string]int
	done       map[string]bool // processed, or a dead letter
}

// Subscribed records that the cluster knows a consumer group: it is owed all that is sent from now on.
func (l *Ledger) Subscribed(s Subscription) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.groups == nil {
		l.groups = map[string]*group{}
	}
	l.groups[s.Group] = &group{Subscription: s, from: len(l.sends), deliveries: map[string]int{}, done: map[string]bool{}}
}

// Sending records that a producer begins to send a message.
func (l *Ledger) Sending(m Message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := &send{Message: m, index: len(l.sends), due: time.Now().Add(m.Delay).Truncate(time.Millisecond)}
	for i := len(l.sends) - 1; i >= 0 && m.MessageGroup != "" && s.previous == nil; i-- {
		if l.sends[i].MessageGroup == m.MessageGroup && l.sends[i].acked {
			s.previous = l.sends[i]
		}
	}
	if l.byID == nil {
		l.byID = map[string]*send{}
	}
	l.sends, l.byID[m.ID] = append(l.sends, s), s
}

// Sent records that the cluster has acknowledged a send.
func (l *Ledger) Sent(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byID[id].acked = true
}

func (l *Ledger) checked(id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.byID[id].checks++
}

// Received records a delivery, and returns how often the consumer group has been given the message.
func (l *Ledger) Received(name, id string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, s := l.groups[name], l.byID[id]
	switch {
	case s == nil:
		l.breaks("%s got %s, which nobody sent", name, id)
	case !g.wants(s):
		l.breaks("%s got %s of topic %s with tag %q, which its filter excludes", name, id, s.Topic, s.Tag)
	case s.Outcome == Rollback || s.Outcome == Undecided:
		l.breaks("%s got %s, which was never committed", name, id)
	case time.Now().Before(s.due):
		l.breaks("%s got %s %v early", name, id, time.Until(s.due))
	}
	g.deliveries[id]++
	return g.deliveries[id]
}

// Processed records that a listener has succeeded with a message.
func (l *Ledger) Processed(name, id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	g, s := l.groups[name], l.byID[id]
	g.done[id] = true
	if s == nil || !g.Ordered {
		return
	}
	before := s.previous
	for before != nil && !g.owed(before) {
		before = before.previous
	}
	if before != nil && !g.done[before.ID] {
		l.breaks("%s got %s before it was done with %s of the same message group", name, id, before.ID)
	}
}

// DeadLetter records that a message is in the dead-letter queue of a consumer group.
func (l *Ledger) DeadLetter(name, id string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups[name].done[id] = true
}

func (l *Ledger) breaks(format string, args ...any) {
	l.broken = append(l.broken, fmt.Sprintf(format, args...))
}

func (g *group) wants(s *send) bool { return s.Topic == g.Topic && (g.Tag == "" || s.Tag == g.Tag) }

func (g *group) owed(s *send) bool {
	isCommitted := s.Outcome == 0 || s.Outcome == Commit
	return s.acked && s.index >= g.from && g.wants(s) && isCommitted
}

// Broken returns the safety promises that were broken: filters, order, delays, and the isolation of transactions.
func (l *Ledger) Broken() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.broken[:min(len(l.broken), 10)])
}

// Pending returns the liveness promises that have not been kept yet: every consumer group is done with all that it is
// owed, and no transaction was given up without its producers being asked.
func (l *Ledger) Pending() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var pending []string
	report := func(what string, is func(*send) bool) {
		var ids []string
		for _, s := range l.sends {
			if is(s) {
				ids = append(ids, s.ID)
			}
		}
		if len(ids) > 0 {
			pending = append(pending, fmt.Sprintf("%s: %d, first %s", what, len(ids), ids[0]))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(l.groups)) {
		g := l.groups[name]
		report("messages that "+name+" never got", func(s *send) bool { return g.owed(s) && !g.done[s.ID] && g.deliveries[s.ID] == 0 })
		report("messages that "+name+" failed at, and that are no dead letters", func(s *send) bool { return g.owed(s) && !g.done[s.ID] && g.deliveries[s.ID] > 0 })
	}
	report("undecided transactions about which producers were asked too seldom", func(s *send) bool {
		return s.acked && s.Outcome == Undecided && s.checks < l.ChecksMin
	})
	return pending
}

// Acknowledged returns how many sends to a topic were acknowledged.
func (l *Ledger) Acknowledged(topic string) (n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, s := range l.sends {
		if s.acked && s.Topic == topic {
			n++
		}
	}
	return n
}

// Deliveries returns how often a consumer group has been given a message.
func (l *Ledger) Deliveries(name, id string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.groups[name].deliveries[id]
}

package quota

import "github.com/raftmq/raftmq/broker/internal/stats"

// countedMax is how many meters get counts of their own. That bounds the label values of the metrics.
const countedMax = 1000

// counts are the requests that a meter has throttled.
type counts struct{ delayed, refused int64 }

// countsLocked returns the counts of m. Meters beyond countedMax, and meters that were removed, share the counts of
// their direction.
func (l *Limiter) countsLocked(m *meter) *counts {
	key := m.meterKey
	if l.counts[key] == nil && (len(l.counts) >= countedMax || l.meters[key] == nil) {
		key = meterKey{direction: m.direction}
	}
	if l.counts[key] == nil {
		l.counts[key] = &counts{}
	}
	return l.counts[key]
}

// Throttled returns the counts of the quotas that have delayed or refused a request on this member.
func (l *Limiter) Throttled() []stats.Throttled {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make([]stats.Throttled, 0, len(l.counts))
	for key, c := range l.counts {
		t := stats.Throttled{Direction: string(key.direction), Delayed: c.delayed, Refused: c.refused}
		if key.subject.Name != "" {
			t.Subject = key.subject.String()
		}
		all = append(all, t)
	}
	return all
}

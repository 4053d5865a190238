package histories

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

const keys = 4 // of each topic

// sent is an acknowledged message. Its body is its number.
type sent struct {
	number      int
	first, last time.Time // the start of the first attempt, and the acknowledgement
	brokerGroup string
}

func (m sent) key() int { return m.number % keys }

// replay is the name of the reader that reads a topic from its start when the history ends.
const replay = "replay"

// excuse reports whether a reader may miss a message.
type excuse func(reader string, m sent) bool

// delivery identifies a message for one reader.
type delivery struct {
	reader string
	number int
}

// ledger is the delivery checker for one topic.
type ledger struct {
	mu        sync.Mutex
	sent      []sent
	processed map[delivery]int // the order of the first successful deliveries, from 1
	excuses   []excuse
}

func (l *ledger) acknowledge(m sent) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.sent = append(l.sent, m)
}

func (l *ledger) acknowledged() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.sent)
}

func (l *ledger) process(reader string, number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.processed == nil {
		l.processed = map[delivery]int{}
	}
	if d := (delivery{reader, number}); l.processed[d] == 0 {
		l.processed[d] = len(l.processed) + 1
	}
}

// allow excuses the messages for which e holds, among those whose first attempt has begun by now.
func (l *ledger) allow(e excuse) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := time.Now()
	l.excuses = append(l.excuses, func(reader string, m sent) bool { return !m.first.After(now) && e(reader, m) })
}

// problem returns what a reader is still owed or has got out of order, or "". The reader is not owed its dead letters.
func (l *ledger) problem(reader string, ordered bool, deadLetters []int) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var missing []string
	var latest [keys]int
	for _, m := range l.sent {
		switch at := l.processed[delivery{reader, m.number}]; {
		case slices.Contains(deadLetters, m.number) || slices.ContainsFunc(l.excuses, func(e excuse) bool { return e(reader, m) }):
		case at == 0:
			missing = append(missing, fmt.Sprintf("%d (%s, %s)", m.number, m.brokerGroup, clock(m.last)))
		case ordered && at < latest[m.key()]:
			return fmt.Sprintf("%s got message %d (%s, %s) before an earlier one of its key", reader, m.number, m.brokerGroup, clock(m.last))
		default:
			latest[m.key()] = at
		}
	}
	if len(missing) == 0 {
		return ""
	}
	return fmt.Sprintf("%s misses %d of %d messages: %s", reader, len(missing), len(l.sent), strings.Join(missing[:min(8, len(missing))], ", "))
}

func TestLedger(t *testing.T) {
	first := func(_ string, m sent) bool { return m.number == 0 }
	for _, tt := range []struct {
		name                   string
		processed, deadLetters []int
		ordered                bool
		excuse                 excuse
		want                   string
	}{
		{name: "duplicates are allowed", processed: []int{0, 1, 4, 0}, ordered: true},
		{name: "keys are independent", processed: []int{1, 0, 4}, ordered: true},
		{name: "a loss", processed: []int{1, 4}, want: "misses 1 of 3"},
		{name: "an allowed loss", processed: []int{1, 4}, excuse: first},
		{name: "an excuse covers no later message", processed: []int{0, 1}, excuse: everything, want: "misses 1 of 3"},
		{name: "a dead letter", processed: []int{1, 4}, deadLetters: []int{0}},
		{name: "a promised order is broken", processed: []int{4, 0, 1}, ordered: true, want: "got message 4"},
		{name: "no order was promised", processed: []int{4, 0, 1}},
	} {
		l := &ledger{sent: []sent{{number: 0}, {number: 1}, {number: 4, first: time.Now().Add(time.Hour)}}}
		l.process("another reader", 0)
		for _, number := range tt.processed {
			l.process("reader", number)
		}
		if tt.excuse != nil {
			l.allow(tt.excuse)
		}
		if got := l.problem("reader", tt.ordered, tt.deadLetters); !strings.Contains(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func everything(string, sent) bool { return true }

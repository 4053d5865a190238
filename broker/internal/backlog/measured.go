package backlog

import (
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
)

const (
	// queuesWaitedFor is the most light queues for whose scan a caller waits. With more, it gets the previous result,
	// unless the next one has been due for overdueMax.
	queuesWaitedFor = 20_000
	overdueMax      = time.Minute
)

// measured is the result of a scan of the light queues. Callers share it for reuseFactor times as long as the scan
// took, and must not modify it. The zero value is ready for use.
type measured[T any] struct {
	mu       sync.Mutex // held during a scan that a caller waits for, which reads only memory
	value    T
	applied  offset.Index
	until    time.Time // value is used until then even if the state has changed
	renewing bool      // the next scan runs in the background
}

func (m *measured[T]) current(s *state.State, scan func() T) T {
	return m.at(s.Applied(), s.Light().Usage().Queues, scan)
}

func (m *measured[T]) at(applied offset.Index, queues int, scan func() T) T {
	m.mu.Lock()
	defer m.mu.Unlock()
	began := time.Now()
	switch overdue := began.Sub(m.until); {
	case m.renewing, overdue < 0, m.applied == applied && !m.until.IsZero():
	case queues <= queuesWaitedFor, overdue > overdueMax:
		m.setLocked(scan(), applied, began)
	default:
		m.renewing = true
		go func() { // nobody waits for it: it reads only memory, and ends by itself
			value := scan()
			m.mu.Lock()
			defer m.mu.Unlock()
			m.setLocked(value, applied, began)
		}()
	}
	return m.value
}

// last returns the latest result, and the applied index at which its scan began.
func (m *measured[T]) last() (T, offset.Index) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.value, m.applied
}

func (m *measured[T]) setLocked(value T, applied offset.Index, began time.Time) {
	m.value = value
	m.applied = applied
	m.until = time.Now().Add(reuseFactor * time.Since(began))
	m.renewing = false
}

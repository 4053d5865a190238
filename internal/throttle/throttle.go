package throttle

import (
	"sync"
	"time"
)

const (
	window  = time.Minute
	keysMax = 1000
)

// PerKey allows one event a minute for each key. The zero value is ready for use.
type PerKey struct {
	mu    sync.Mutex
	began time.Time
	seen  map[string]bool
}

// Allow reports whether this is the first event of key in the present minute.
func (t *PerKey) Allow(key string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if time.Since(t.began) >= window {
		t.began, t.seen = time.Now(), map[string]bool{}
	}
	if t.seen[key] || len(t.seen) >= keysMax {
		return false
	}
	t.seen[key] = true
	return true
}

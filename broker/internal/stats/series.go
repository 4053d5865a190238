package stats

import (
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Histogram counts observations, their sum, and how many fall into each bucket. It is safe for concurrent use, and a
// nil Histogram counts nothing.
type Histogram struct {
	bounds  []int64        // inclusive, ascending
	buckets []atomic.Int64 // one more than bounds
	sum     atomic.Int64
}

// Observe counts n observations whose values add up to total.
func (h *Histogram) Observe(n int, total int64) {
	if h == nil || n == 0 {
		return
	}
	bucket, _ := slices.BinarySearch(h.bounds, total/int64(n))
	h.buckets[bucket].Add(int64(n))
	h.sum.Add(total)
}

func (h *Histogram) count() (n int64) {
	for i := range h.buckets {
		n += h.buckets[i].Load()
	}
	return n
}

// series holds a Histogram for each of up to countersMax keys. Further keys share that of others.
type series[K comparable] struct {
	bounds []int64
	others K

	mu    sync.RWMutex // no other is taken under it
	byKey map[K]*Histogram
}

func newSeries[K comparable](others K, bounds ...int64) *series[K] {
	return &series[K]{bounds: bounds, others: others, byKey: map[K]*Histogram{}}
}

func (s *series[K]) of(k K) *Histogram {
	s.mu.RLock()
	h := s.byKey[k]
	if h == nil && len(s.byKey) >= countersMax {
		k, h = s.others, s.byKey[s.others]
	}
	s.mu.RUnlock()
	if h != nil {
		return h
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey[k] == nil {
		s.byKey[k] = &Histogram{bounds: s.bounds, buckets: make([]atomic.Int64, len(s.bounds)+1)}
	}
	return s.byKey[k]
}

func (s *series[K]) all() map[K]*Histogram {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return maps.Clone(s.byKey)
}

// keep drops the keys that no longer exist.
func (s *series[K]) keep(exists func(K) bool) {
	for k := range s.all() {
		if k != s.others && !exists(k) {
			s.mu.Lock()
			delete(s.byKey, k)
			s.mu.Unlock()
		}
	}
}

package stats

import (
	"context"
	"errors"
	"iter"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// Tier is what the metrics show of the second tier.
type Tier struct {
	InUse           bool // it is configured, or the broker group has an archive
	HasProblem      bool
	State           string
	Intervals       int
	Damaged         int
	Lag             time.Duration
	LagBytes, Bytes int64
}

// The values of the label "method". A conditional write counts as a put, and a whole listing as one request.
const (
	methodGet = iota
	methodPut
	methodDelete
	methodList
)

var methodNames = [...]string{"get", "put", "delete", "list"}

// storeCounts counts the requests to the object store by method.
type storeCounts [len(methodNames)]struct{ requests, errors, bytes atomic.Int64 }

// add counts a request. An answer about an object's existence is no error, and neither is a request that its caller has
// cancelled.
func (c *storeCounts) add(method, bytes int, err error) {
	c[method].requests.Add(1)
	switch {
	case err == nil:
		c[method].bytes.Add(int64(bytes))
	case !errors.Is(err, objectstore.ErrNotFound) && !errors.Is(err, objectstore.ErrExists) && !errors.Is(err, context.Canceled):
		c[method].errors.Add(1)
	}
}

// CountedStore returns a store whose requests show in the metrics, or nil if store is nil.
func (m *Metrics) CountedStore(store objectstore.Store) objectstore.Store {
	if store == nil {
		return nil
	}
	return countedStore{store, &m.store}
}

type countedStore struct {
	store  objectstore.Store
	counts *storeCounts
}

func (s countedStore) Put(ctx context.Context, name string, data []byte) error {
	err := s.store.Put(ctx, name, data)
	s.counts.add(methodPut, len(data), err)
	return err
}

func (s countedStore) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	err := s.store.PutIfAbsent(ctx, name, data)
	s.counts.add(methodPut, len(data), err)
	return err
}

func (s countedStore) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	data, err := s.store.Get(ctx, name, offset, length)
	s.counts.add(methodGet, len(data), err)
	return data, err
}

func (s countedStore) Delete(ctx context.Context, name string) error {
	err := s.store.Delete(ctx, name)
	s.counts.add(methodDelete, 0, err)
	return err
}

func (s countedStore) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		var last error
		s.store.List(ctx, prefix)(func(object objectstore.Object, err error) bool {
			last = err
			return yield(object, err)
		})
		s.counts.add(methodList, 0, last)
	}
}

// collectTier exports nothing for a member without a tier.
func (c *collector) collectTier(out output) {
	t := c.sources.Tier()
	if !t.InUse {
		return
	}
	out.put(metricTierProblem, boolValue(t.HasProblem))
	out.put(metricTierState, 1, t.State)
	out.put(metricTierDamaged, float64(t.Damaged))
	out.put(metricTierLag, t.Lag.Seconds())
	out.put(metricTierLagBytes, float64(t.LagBytes))
	out.put(metricTierRecords, float64(t.Intervals))
	out.put(metricTierBytes, float64(t.Bytes))
	for method, name := range methodNames {
		counts := &c.counts.store[method]
		out.put(metricTierRequests, float64(counts.requests.Load()), name)
		out.put(metricTierErrors, float64(counts.errors.Load()), name)
		if method == methodGet || method == methodPut {
			out.put(metricTierTraffic, float64(counts.bytes.Load()), name)
		}
	}
}

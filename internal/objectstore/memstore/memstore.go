package memstore

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// Store implements objectstore.Store. The zero value is an empty store without faults.
type Store struct {
	mu      sync.Mutex
	objects map[string][]byte
	faults  func(Request) Fault
}

// Request describes a call to the store.
type Request struct {
	Method string // "Put", "PutIfAbsent", "Get", "Delete" or "List"
	Name   string // the name of the object, or the prefix
}

// Fault is what happens to a request. The zero value is no fault.
type Fault struct {
	Delay        time.Duration // before the request reaches the store
	Err          error         // returned instead of the result
	LoseResponse bool          // with Err: the request has its effect nevertheless
}

// SetFaults makes f decide the fate of every later request. It is called under the store's lock. Nil ends the faults.
func (s *Store) SetFaults(f func(Request) Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.faults = f
}

// serve runs effect under the lock, subject to the request's fault.
func (s *Store) serve(ctx context.Context, r Request, effect func() error) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("object %s: %w", r.Name, err)
		}
	}()
	if err := objectstore.CheckName(r.Name); err != nil && r.Method != "List" {
		return err
	}

	var fault Fault
	s.mu.Lock()
	if s.faults != nil {
		fault = s.faults(r)
	}
	s.mu.Unlock()

	if fault.Delay > 0 {
		select {
		case <-time.After(fault.Delay):
		case <-ctx.Done():
		}
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}

	if fault.Err == nil || fault.LoseResponse {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.objects == nil {
			s.objects = map[string][]byte{}
		}
		err = effect()
	}
	if fault.Err != nil {
		return fault.Err
	}
	return err
}

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.serve(ctx, Request{"Put", name}, func() error {
		s.objects[name] = slices.Clone(data)
		return nil
	})
}

// PutIfAbsent implements objectstore.Store.
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.serve(ctx, Request{"PutIfAbsent", name}, func() error {
		if _, ok := s.objects[name]; ok {
			return objectstore.ErrExists
		}
		s.objects[name] = slices.Clone(data)
		return nil
	})
}

// Get implements objectstore.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	var data []byte
	err := s.serve(ctx, Request{"Get", name}, func() error {
		object, ok := s.objects[name]
		if !ok {
			return objectstore.ErrNotFound
		}
		data = object[min(offset, int64(len(object))):]
		if length != objectstore.ToEnd {
			data = data[:min(length, int64(len(data)))]
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return slices.Clone(data), nil
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	return s.serve(ctx, Request{"Delete", name}, func() error {
		delete(s.objects, name)
		return nil
	})
}

// List implements objectstore.Store.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		var found []objectstore.Object
		err := s.serve(ctx, Request{"List", prefix}, func() error {
			for name, data := range s.objects {
				if strings.HasPrefix(name, prefix) {
					found = append(found, objectstore.Object{Name: name, Size: int64(len(data))})
				}
			}
			return nil
		})
		if err != nil {
			yield(objectstore.Object{}, err)
			return
		}
		slices.SortFunc(found, func(a, b objectstore.Object) int { return strings.Compare(a.Name, b.Name) })
		for _, object := range found {
			if !yield(object, nil) {
				return
			}
		}
	}
}

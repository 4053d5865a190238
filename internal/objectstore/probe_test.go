package objectstore_test

import (
	"context"
	"errors"
	"iter"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/objectstore/storetest"
)

func TestProbeNamesTheFailingOperationAndLeavesNothing(t *testing.T) {
	refused := errors.New("refused")
	for method, want := range map[string]string{"List": "cannot list", "Delete": "cannot delete", "PutIfAbsent": "cannot write", "Get": "cannot read",
		"Put": "cannot overwrite"} {
		store := &memstore.Store{}
		store.SetFaults(func(r memstore.Request) memstore.Fault {
			if r.Method == method {
				return memstore.Fault{Err: refused, LoseResponse: method == "PutIfAbsent"}
			}
			return memstore.Fault{}
		})
		if err := objectstore.Probe(t.Context(), store, "probe"); !errors.Is(err, refused) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s fails: %v", method, err)
		}
		store.SetFaults(nil)
		if left := storetest.Names(t, store, ""); len(left) > 0 {
			t.Errorf("%s fails: left %v", method, left)
		}
	}
}

type overwriting struct{ objectstore.Store }

func (s overwriting) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.Put(ctx, name, data)
}

type wrongRange struct{ objectstore.Store }

func (s wrongRange) Get(ctx context.Context, name string, _, length int64) ([]byte, error) {
	return s.Store.Get(ctx, name, 0, length)
}

type staleListing struct{ objectstore.Store }

func (staleListing) List(context.Context, string) iter.Seq2[objectstore.Object, error] {
	return func(func(objectstore.Object, error) bool) {}
}

type undeleting struct{ objectstore.Store }

func (undeleting) Delete(context.Context, string) error { return nil }

func TestProbeRefusesUnsuitableStores(t *testing.T) {
	for want, store := range map[string]objectstore.Store{
		"ignores conditional writes": overwriting{&memstore.Store{}},
		"for a part of object":       wrongRange{&memstore.Store{}},
		"just been deleted":          undeleting{&memstore.Store{}},
		"listing lacks":              staleListing{&memstore.Store{}},
	} {
		if err := objectstore.Probe(t.Context(), store, "probe"); !errors.Is(err, objectstore.ErrMisconfigured) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

package storetest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// Run tests an empty store.
func Run(t *testing.T, store objectstore.Store) {
	for _, test := range []struct {
		name string
		run  func(*testing.T, objectstore.Store)
	}{
		{"the probe passes and leaves nothing", probe},
		{"Get returns any range", ranges},
		{"Put replaces and Delete removes", replaceAndDelete},
		{"one of several conditional writes succeeds", racingWrites},
		{"List is ordered and matches any prefix", listing},
		{"writes succeed while their neighbours are deleted", writesBesideDeletions},
		{"invalid names are refused", invalidNames},
		{"an ended context is an error", endedContext},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, store) })
	}
}

// Names lists the objects with a prefix, and fails the test on an error.
func Names(t *testing.T, store objectstore.Store, prefix string) (names []string) {
	t.Helper()
	for object, err := range store.List(t.Context(), prefix) {
		must(t, err)
		names = append(names, object.Name)
	}
	return names
}

// ListError returns the error with which a listing ends, if any.
func ListError(ctx context.Context, store objectstore.Store, prefix string) error {
	for _, err := range store.List(ctx, prefix) {
		if err != nil {
			return err
		}
	}
	return nil
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func expect(t *testing.T, store objectstore.Store, name, want string) {
	t.Helper()
	if got, err := store.Get(t.Context(), name, 0, objectstore.ToEnd); err != nil || string(got) != want {
		t.Errorf("%s has %q, %v; want %q", name, got, err, want)
	}
}

func probe(t *testing.T, store objectstore.Store) {
	must(t, objectstore.Probe(t.Context(), store, "probe"))
	if left := Names(t, store, ""); len(left) > 0 {
		t.Errorf("left %v", left)
	}
}

func ranges(t *testing.T, store objectstore.Store) {
	for _, size := range []int64{0, 1, 1<<20 + 3} {
		name, data := fmt.Sprintf("ranges/%d", size), make([]byte, size)
		rand.NewChaCha8([32]byte{}).Read(data)
		reused := slices.Clone(data)
		must(t, store.Put(t.Context(), name, reused))
		clear(reused)
		for _, offset := range []int64{0, 1, size / 2, max(size-1, 0), size, size + 5} {
			for _, length := range []int64{1, 1000, size + 1, math.MaxInt64, objectstore.ToEnd} {
				want := data[min(offset, size):]
				if length != objectstore.ToEnd {
					want = want[:min(length, int64(len(want)))]
				}
				if got, err := store.Get(t.Context(), name, offset, length); err != nil || !bytes.Equal(got, want) {
					t.Errorf("Get(%s, %d, %d) returned %d bytes, %v; want %d other bytes", name, offset, length, len(got), err, len(want))
				}
			}
		}
	}
}

func replaceAndDelete(t *testing.T, store objectstore.Store) {
	const name = "replace/deep/er/object-1.x_y"
	ctx := t.Context()
	must(t, store.Delete(ctx, name))
	must(t, store.Put(ctx, name, []byte("the first")))
	must(t, store.Put(ctx, name, []byte("second")))
	if err := store.PutIfAbsent(ctx, name, []byte("third")); !errors.Is(err, objectstore.ErrExists) || !strings.Contains(err.Error(), name) {
		t.Errorf("PutIfAbsent of an existing object: %v", err)
	}
	expect(t, store, name, "second")
	must(t, store.Delete(ctx, name))
	must(t, store.Delete(ctx, name))
	for _, length := range []int64{1, objectstore.ToEnd} {
		if _, err := store.Get(ctx, name, 0, length); !errors.Is(err, objectstore.ErrNotFound) || !strings.Contains(err.Error(), name) {
			t.Errorf("Get of a deleted object: %v", err)
		}
	}
	if left := Names(t, store, "replace/"); len(left) > 0 {
		t.Errorf("listed %v after the deletion", left)
	}
	must(t, store.PutIfAbsent(ctx, name, []byte("fourth")))
	expect(t, store, name, "fourth")
}

func racingWrites(t *testing.T, store objectstore.Store) {
	const name = "owners/1"
	errs := make([]error, 4) // SeaweedFS takes a second for each writer that loses
	var writers sync.WaitGroup
	for i := range errs {
		writers.Go(func() { errs[i] = store.PutIfAbsent(t.Context(), name, fmt.Append(nil, i)) })
	}
	writers.Wait()
	winner := slices.Index(errs, nil)
	for i, err := range errs {
		if i != winner && !errors.Is(err, objectstore.ErrExists) {
			t.Errorf("%s: writer %d has won, and writer %d got %v", name, winner, i, err)
		}
	}
	expect(t, store, name, fmt.Sprint(winner))
}

func listing(t *testing.T, store objectstore.Store) {
	all := []string{"list/a/01/data-0-1", "list/a/01/data-0-10", "list/a/01/index", "list/a/02/index", "list/a0", "list/ab/c", "list/b", "listed"}
	for _, name := range slices.Backward(all) {
		must(t, store.Put(t.Context(), name, []byte(name)))
	}
	for _, prefix := range []string{"list", "list/", "list/a", "list/a/", "list/a/0", "list/a/01/data-0-1", "list/b", "list/b/", "list/c", "list/c/d/"} {
		want := slices.DeleteFunc(slices.Clone(all), func(name string) bool { return !strings.HasPrefix(name, prefix) })
		if got := Names(t, store, prefix); !slices.Equal(got, want) {
			t.Errorf("List(%q) = %v, want %v", prefix, got, want)
		}
	}
	for object, err := range store.List(t.Context(), "list/a/") {
		if want := (objectstore.Object{Name: all[0], Size: int64(len(all[0]))}); err != nil || object != want {
			t.Errorf("the first object is %v, %v; want %v", object, err, want)
		}
		break // the sequence must stop here
	}
}

func writesBesideDeletions(t *testing.T, store objectstore.Store) {
	var writers sync.WaitGroup
	for writer := range 2 {
		writers.Go(func() {
			name := fmt.Sprintf("shared/directory/%d", writer)
			for range 10 {
				if err := store.Put(t.Context(), name, []byte(name)); err != nil {
					t.Error(err)
				}
				expect(t, store, name, name)
				if err := store.Delete(t.Context(), name); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writers.Wait()
}

func invalidNames(t *testing.T, store objectstore.Store) {
	for _, name := range []string{"", "/a", "a/", "a//b", "../a", "a/../b", ".a", "a b", `a\b`, "a?b"} {
		_, getErr := store.Get(t.Context(), name, 0, 1)
		for _, err := range []error{getErr, store.Put(t.Context(), name, nil), store.PutIfAbsent(t.Context(), name, nil), store.Delete(t.Context(), name)} {
			if err == nil || !strings.Contains(err.Error(), "invalid name") {
				t.Errorf("%q: %v", name, err)
			}
		}
	}
}

func endedContext(t *testing.T, store objectstore.Store) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, getErr := store.Get(ctx, "ended", 0, 1)
	for i, err := range []error{getErr, store.Put(ctx, "ended", nil), store.PutIfAbsent(ctx, "ended", nil),
		store.Delete(ctx, "ended"), ListError(ctx, store, "")} {
		if !errors.Is(err, context.Canceled) {
			t.Errorf("call %d: %v", i, err)
		}
	}
}

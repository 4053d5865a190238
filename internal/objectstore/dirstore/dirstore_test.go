package dirstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/objectstore/storetest"
	"github.com/raftmq/raftmq/internal/vfs"
)

const root = "/mnt/cluster"

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func newMem(t *testing.T) (*vfs.Mem, *Store) {
	mem := vfs.NewMem()
	must(t, mem.MkdirAll(root), mem.SyncDir("/"), mem.SyncDir("/mnt"))
	return mem, New(mem, root)
}

func TestConformance(t *testing.T) {
	t.Run("disk", func(t *testing.T) { storetest.Run(t, New(vfs.OS(), filepath.ToSlash(t.TempDir()))) })
	t.Run("memory", func(t *testing.T) {
		_, store := newMem(t)
		storetest.Run(t, store)
	})
}

// The file system is unmounted before each operation of a request in turn.
func TestMissingRootIsAnOutage(t *testing.T) {
	ctx := t.Context()
	for method, request := range map[string]func(*Store) error{
		"Put":         func(s *Store) error { return s.Put(ctx, "c/d/e", nil) },
		"PutIfAbsent": func(s *Store) error { return s.PutIfAbsent(ctx, "c/d/e", nil) },
		"Get":         func(s *Store) error { _, err := s.Get(ctx, "a/b", 0, 1); return err },
		"Delete":      func(s *Store) error { return s.Delete(ctx, "a/b") },
		"List": func(s *Store) error {
			for _, err := range s.List(ctx, "a/") {
				return err
			}
			return objectstore.ErrNotFound
		},
	} {
		for step, unmounted := 0, true; unmounted; step++ {
			mem, store := newMem(t)
			must(t, store.Put(ctx, "a/b", []byte("x")))
			unmounted = false
			count := 0
			mem.AddHook(func(*vfs.Op) error {
				if count++; count == step+1 {
					unmounted = true
					return mem.Rename(root, "/mnt/elsewhere")
				}
				return nil
			})
			err := request(store)
			if !unmounted {
				must(t, err)
				break
			}
			if errors.Is(err, objectstore.ErrNotFound) || (step == 0 && !errors.Is(err, objectstore.ErrMisconfigured)) {
				t.Errorf("%s, unmounted at step %d: %v", method, step, err)
			}
			if _, err := mem.Stat(root); !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s, unmounted at step %d: the root was created again", method, step)
			}
		}
	}
}

// Each operation of a write fails in turn, and then the power is cut.
func TestWritesAreAtomicAndDurable(t *testing.T) {
	const name, content = "a/b/c", "content"
	for _, put := range []func(*Store, context.Context, string, []byte) error{(*Store).Put, (*Store).PutIfAbsent} {
		for step := int64(0); ; step++ {
			mem, store := newMem(t)
			fired, remove := mem.FailNth(step, func(vfs.Op) bool { return true }, syscall.EIO)
			putErr := put(store, t.Context(), name, []byte(content))
			remove()
			for _, rng := range []*rand.Rand{nil, rand.New(rand.NewPCG(1, uint64(step))), rand.New(rand.NewPCG(2, uint64(step)))} {
				after := New(mem.CrashClone(rng), root)
				got, err := after.Get(t.Context(), name, 0, objectstore.ToEnd)
				if string(got) != content && (putErr == nil || !errors.Is(err, objectstore.ErrNotFound)) {
					t.Errorf("step %d: the write returned %v, and after the power cut the object is %q, %v", step, putErr, got, err)
				}
				if names := storetest.Names(t, after, ""); len(names) > 0 && !slices.Equal(names, []string{name}) {
					t.Errorf("step %d: listed %v", step, names)
				}
			}
			if !fired() {
				must(t, putErr)
				break
			}
		}
	}
}

func TestDeleteIsDurableAndRemovesEmptyDirectories(t *testing.T) {
	mem, store := newMem(t)
	must(t, store.Put(t.Context(), "a/b/c", nil), store.Delete(t.Context(), "a/b/c"))
	if left, err := mem.List(root); err != nil || len(left) > 0 {
		t.Errorf("the root has %v, %v", left, err)
	}
	if names := storetest.Names(t, New(mem.CrashClone(nil), root), ""); len(names) > 0 {
		t.Errorf("after a power cut: %v", names)
	}
}

// repeatedLinks sends every link twice, as an NFS client does when a response is lost.
type repeatedLinks struct{ vfs.FS }

func (f repeatedLinks) Link(oldName, newName string) error {
	f.FS.Link(oldName, newName)
	return f.FS.Link(oldName, newName)
}

func TestPutIfAbsentRecognizesItsOwnLink(t *testing.T) {
	store := New(repeatedLinks{vfs.OS()}, filepath.ToSlash(t.TempDir()))
	must(t, store.PutIfAbsent(t.Context(), "owner", []byte("same")))
	if err := store.PutIfAbsent(t.Context(), "owner", []byte("same")); !errors.Is(err, objectstore.ErrExists) {
		t.Errorf("second write: %v", err)
	}
}

func TestHangingFileSystemDoesNotHoldCallers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem, store := newMem(t)
		mounted := make(chan struct{})
		mem.AddHook(func(*vfs.Op) error {
			<-mounted
			return nil
		})
		for range requestsMax + 1 {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if _, err := store.Get(ctx, "a", 0, 1); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("got %v", err)
			}
			cancel()
		}
		close(mounted)
		must(t, store.Put(t.Context(), "a", nil))
	})
}

func TestOnlyStaleTemporaryFilesAreRemoved(t *testing.T) {
	mem, store := newMem(t)
	recent := fmt.Sprintf(temporaryName, time.Now().Unix(), "B")
	must(t, store.writeFile(root+"/"+fmt.Sprintf(temporaryName, time.Now().Add(-2*temporaryAgeMax).Unix(), "A"), nil), store.writeFile(root+"/"+recent, nil))
	must(t, store.PutIfAbsent(t.Context(), "a", nil))
	if names, _ := mem.List(root); !slices.Equal(names, []string{recent, "a"}) {
		t.Errorf("the root has %v", names)
	}
}

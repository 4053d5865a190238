package dirstore

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"path"
	"slices"
	"strings"
	"syscall"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/vfs"
)

// requestsMax bounds the goroutines that a hanging file system can hold. Further requests wait until one of them
// returns.
const requestsMax = 32

// Store implements objectstore.Store.
type Store struct {
	fs       vfs.FS
	root     string
	requests chan struct{} // has one element for each running request
}

// New returns the store in the directory root. It does not touch the file system.
func New(fsys vfs.FS, root string) *Store {
	return &Store{fs: fsys, root: path.Clean(root), requests: make(chan struct{}, requestsMax)}
}

// run calls request if the root exists, and returns its result unless ctx ends first.
func run[T any](ctx context.Context, s *Store, request func() (T, error)) (T, error) {
	var none, result T
	if ctx.Err() != nil {
		return none, ctx.Err()
	}
	select {
	case s.requests <- struct{}{}:
	case <-ctx.Done():
		return none, ctx.Err()
	}

	done := make(chan error, 1)
	go func() {
		err := s.checkRoot()
		if err == nil {
			result, err = request()
		}
		<-s.requests
		done <- err
	}()

	select {
	case err := <-done:
		if errors.Is(err, fs.ErrPermission) {
			err = fmt.Errorf("%w: %w", objectstore.ErrMisconfigured, err)
		}
		if errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EIO) {
			err = objectstore.SuspectError{Err: err}
		}
		return result, err
	case <-ctx.Done():
		return none, ctx.Err()
	}
}

// onObject is run for a request about one object. It passes the object's file to request.
func (s *Store) onObject(ctx context.Context, name string, request func(file string) ([]byte, error)) (data []byte, err error) {
	if err = objectstore.CheckName(name); err == nil {
		data, err = run(ctx, s, func() ([]byte, error) { return request(path.Join(s.root, name)) })
	}
	if err != nil {
		return nil, fmt.Errorf("object %s: %w", name, err)
	}
	return data, nil
}

// checkRoot is called before each request, and again before a request concludes that something does not exist
// (invariant 1).
func (s *Store) checkRoot() error {
	info, err := s.fs.Stat(s.root)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%w: the directory %s does not exist; mount its file system or, for a new cluster, create it", objectstore.ErrMisconfigured, s.root)
	case err == nil && !info.IsDir():
		return fmt.Errorf("%w: %s is not a directory", objectstore.ErrMisconfigured, s.root)
	}
	return err
}

// Get implements objectstore.Store.
func (s *Store) Get(ctx context.Context, name string, offset, length int64) ([]byte, error) {
	return s.onObject(ctx, name, func(file string) ([]byte, error) {
		f, err := s.fs.Open(file)
		if errors.Is(err, fs.ErrNotExist) {
			if err = s.checkRoot(); err == nil {
				err = objectstore.ErrNotFound
			}
		}
		if err != nil {
			return nil, err
		}
		defer f.Close()
		size, err := f.Size()
		if err != nil {
			return nil, err
		}
		count := max(size-offset, 0)
		if length != objectstore.ToEnd {
			count = min(count, length)
		}
		data := make([]byte, count)
		if n, err := f.ReadAt(data, offset); n < len(data) {
			return nil, err
		}
		return data, nil
	})
}

// List implements objectstore.Store. It holds one directory of each level in memory.
func (s *Store) List(ctx context.Context, prefix string) iter.Seq2[objectstore.Object, error] {
	return func(yield func(objectstore.Object, error) bool) {
		var walk func(dir string) bool
		walk = func(dir string) bool {
			entries, err := run(ctx, s, func() ([]objectstore.Object, error) { return s.readDir(dir, prefix) })
			if err != nil {
				yield(objectstore.Object{}, fmt.Errorf("objects %s*: %w", prefix, err))
				return false
			}
			for _, entry := range entries {
				var more bool
				if strings.HasSuffix(entry.Name, "/") {
					more = walk(entry.Name)
				} else {
					more = yield(entry, nil)
				}
				if !more {
					return false
				}
			}
			return true
		}
		walk("")
	}
}

// readDir returns, in order, the objects in dir that begin with prefix and the directories that can hold such objects.
// The name of a directory ends with "/".
func (s *Store) readDir(dir, prefix string) ([]objectstore.Object, error) {
	names, err := s.fs.List(path.Join(s.root, dir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var entries []objectstore.Object
	for _, name := range names {
		name = dir + name
		matches := strings.HasPrefix(name, prefix)
		if (!matches && !strings.HasPrefix(prefix, name+"/")) || objectstore.CheckName(name) != nil {
			continue
		}
		switch info, err := s.fs.Stat(path.Join(s.root, name)); {
		case errors.Is(err, fs.ErrNotExist): // deleted meanwhile
		case err != nil:
			return nil, err
		case info.IsDir():
			entries = append(entries, objectstore.Object{Name: name + "/"})
		case matches:
			entries = append(entries, objectstore.Object{Name: name, Size: info.Size()})
		}
	}
	slices.SortFunc(entries, func(a, b objectstore.Object) int { return strings.Compare(a.Name, b.Name) })
	return entries, s.checkRoot()
}

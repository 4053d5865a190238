package dirstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
)

const (
	// temporaryName has the time of creation in seconds since 1970, and random text. It is not a valid object name.
	temporaryName = ".upload-%d-%s"
	// temporaryAgeMax is the age at which a temporary file counts as left by a crash. If its write is still running, that
	// write fails.
	temporaryAgeMax = 24 * time.Hour
	// publishAttempts bounds how often a write creates a directory that concurrent deletions remove again.
	publishAttempts = 10
)

// Put implements objectstore.Store.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	return s.put(ctx, name, data, s.fs.Rename)
}

// PutIfAbsent implements objectstore.Store.
func (s *Store) PutIfAbsent(ctx context.Context, name string, data []byte) error {
	return s.put(ctx, name, data, s.link)
}

func (s *Store) put(ctx context.Context, name string, data []byte, publish func(temporary, file string) error) error {
	data = slices.Clone(data) // the request can outlive this call
	_, err := s.onObject(ctx, name, func(file string) ([]byte, error) {
		s.removeStaleFiles()
		temporary := path.Join(s.root, fmt.Sprintf(temporaryName, time.Now().Unix(), rand.Text()))
		defer s.fs.Remove(temporary)
		if err := s.writeFile(temporary, data); err != nil {
			return nil, err
		}
		err := s.publishInDir(temporary, file, publish)
		if err != nil && !errors.Is(err, objectstore.ErrExists) {
			return nil, err
		}
		// An object that exists already is synced too: it may be the caller's own, from an attempt that failed here.
		for dir := file; dir != s.root; {
			dir = path.Dir(dir)
			if err := s.fs.SyncDir(dir); err != nil {
				return nil, err
			}
		}
		return nil, err
	})
	return err
}

func (s *Store) writeFile(file string, data []byte) error {
	f, err := s.fs.Create(file)
	if err != nil {
		return err
	}
	if _, err = f.WriteAt(data, 0); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// publishInDir creates the directory of file and calls publish.
func (s *Store) publishInDir(temporary, file string, publish func(temporary, file string) error) (err error) {
	for range publishAttempts {
		if err := s.checkRoot(); err != nil {
			return err
		}
		err = s.fs.MkdirAll(path.Dir(file))
		if _, gone := s.fs.Stat(temporary); errors.Is(gone, fs.ErrNotExist) {
			// The file system was unmounted after checkRoot, so MkdirAll may have created a root underneath it (invariant 1).
			s.removeEmptyDirs(path.Dir(file), path.Dir(s.root))
			return fmt.Errorf("the directory %s disappeared during the write", s.root)
		}
		if err == nil {
			err = publish(temporary, file)
		}
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) { // MkdirAll returns either if it races with a removal
			return err
		}
	}
	return err
}

// link gives temporary the further name file, unless that exists.
func (s *Store) link(temporary, file string) error {
	err := s.fs.Link(temporary, file)
	if err == nil {
		return nil
	}
	// NFS repeats a request whose response was lost, and then reports an error for a link that it has made. See O_EXCL in
	// open(2).
	own, ownErr := s.fs.Stat(temporary)
	found, foundErr := s.fs.Stat(file)
	switch {
	case ownErr == nil && foundErr == nil && os.SameFile(own, found):
		return nil
	case errors.Is(err, fs.ErrExist):
		return objectstore.ErrExists
	}
	return err
}

// removeStaleFiles removes the temporary files of crashed writes. After an error, the next write tries again.
func (s *Store) removeStaleFiles() {
	names, _ := s.fs.List(s.root)
	for _, name := range names {
		var created int64
		if _, err := fmt.Sscanf(name, temporaryName, &created, new(string)); err == nil && time.Since(time.Unix(created, 0)) > temporaryAgeMax {
			s.fs.Remove(path.Join(s.root, name))
		}
	}
}

// Delete implements objectstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	_, err := s.onObject(ctx, name, func(file string) ([]byte, error) {
		if err := s.fs.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		// If the directory has been removed, the sync of an ancestor makes that durable.
		dir := path.Dir(file)
		err := s.fs.SyncDir(dir)
		for errors.Is(err, fs.ErrNotExist) && dir != s.root {
			dir = path.Dir(dir)
			err = s.fs.SyncDir(dir)
		}
		if err == nil {
			s.removeEmptyDirs(dir, s.root)
		}
		return nil, err
	})
	return err
}

// removeEmptyDirs removes dir and its ancestors below top, as far as they are empty.
func (s *Store) removeEmptyDirs(dir, top string) {
	for ; dir != top; dir = path.Dir(dir) {
		if info, err := s.fs.Stat(dir); err != nil || !info.IsDir() || s.fs.Remove(dir) != nil {
			return
		}
	}
}

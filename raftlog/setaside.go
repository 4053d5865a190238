package raftlog

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
)

// SetAside moves the directory of a stopped member to to, whole and durably; nothing in it is changed or deleted. A member that
// is started over the now missing directory is a new instance (design D14). It wraps vfs.ErrLocked if the member runs, and
// fs.ErrNotExist if there is no such directory. Both names must be on one file system, and nothing may be at to.
func SetAside(fsys vfs.FS, dir, to string) error {
	if _, err := fsys.Stat(dir); err != nil {
		return err
	}
	if _, err := fsys.Stat(to); !errors.Is(err, fs.ErrNotExist) {
		return errors.Join(fmt.Errorf("%s: %w", to, fs.ErrExist), err)
	}
	lock, err := fsys.Lock(path.Join(dir, lockFile))
	if err != nil {
		return fmt.Errorf("directory %s is in use: %w", dir, err)
	}
	defer lock.Close()
	// 1. A home for the old directory. 2. The move. 3. Both sides of it made durable, the new name first.
	if err := vfs.MakeDir(fsys, vfs.Parent(to)); err != nil {
		return err
	}
	if err := vfs.RenameLocked(fsys, lock, dir, to); err != nil {
		return err
	}
	if err := fsys.SyncDir(vfs.Parent(to)); err != nil {
		return err
	}
	return fsys.SyncDir(vfs.Parent(dir))
}

// StoredLineage returns Node.Lineage of the member that has its files in dir, or "" if that member has not joined a group.
func StoredLineage(fsys vfs.FS, dir string) (string, error) {
	id, err := storedIdentity(fsys, dir)
	if err != nil || !id.hasGroup() {
		return "", err
	}
	return id.lineage().String(), nil
}

// StoredGroup returns Options.Group of the member that has its files in dir, or "" if there is none.
func StoredGroup(fsys vfs.FS, dir string) (string, error) {
	id, err := storedIdentity(fsys, dir)
	return id.Group, err
}

// storedIdentity returns the identity in dir, which is zero if there is none.
func storedIdentity(fsys vfs.FS, dir string) (id identity, err error) {
	content, ok, err := smallfile.Read(fsys, path.Join(dir, identityFile))
	if ok && err == nil {
		err = json.Unmarshal(content, &id)
	}
	return id, err
}

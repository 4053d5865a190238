package vfs

import (
	"io"
	"path/filepath"
)

// Parent is path.Dir for a name that a user gave, which on Windows may have a drive and backslashes.
func Parent(name string) string { return filepath.ToSlash(filepath.Dir(name)) }

// RenameLocked renames a directory in which the caller holds lock, a result of FS.Lock. No other process holds the lock
// at the moment of the rename. The lock may be released afterwards, even after an error; the caller closes it in any
// case.
func RenameLocked(fsys FS, lock io.Closer, oldDir, newDir string) error {
	prepareLockedRename(lock)
	return fsys.Rename(oldDir, newDir)
}

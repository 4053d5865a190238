//go:build unix

package vfs

import (
	"io"
	"io/fs"
	"os"
	"syscall"
)

// OpenFile is os.OpenFile. On Windows it also gives the file the Unix properties that the stores rely on.
func OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(name, flag, mode)
}

func rename(oldName, newName string) error { return os.Rename(oldName, newName) }

func stat(name string) (fs.FileInfo, error) { return os.Stat(name) }

func syncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}

// prepareLockedRename keeps the lock, which moves with its directory.
func prepareLockedRename(io.Closer) {}

// Device identifies the file system that holds dir. It returns 0 if that is unknown.
func Device(fsys FS, dir string) uint64 {
	if info, err := fsys.Stat(dir); err == nil {
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			return uint64(st.Dev)
		}
	}
	return 0
}

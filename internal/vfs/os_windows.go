package vfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/windows"
)

const shareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE

// OpenFile is os.OpenFile with two properties of Unix: the file can be renamed and removed while it is open, and a new
// file whose mode gives nothing to group and others is private to the user. It supports the access modes, O_CREATE and
// O_EXCL.
func OpenFile(name string, flag int, mode fs.FileMode) (*os.File, error) {
	h, err := openFile(name, flag, mode)
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(h), name), nil
}

func openFile(name string, flag int, mode fs.FileMode) (h windows.Handle, err error) {
	if flag&^(os.O_WRONLY|os.O_RDWR|os.O_CREATE|os.O_EXCL) != 0 {
		return 0, errors.ErrUnsupported
	}
	access := uint32(windows.GENERIC_READ)
	if flag&(os.O_WRONLY|os.O_RDWR) != 0 {
		access |= windows.GENERIC_WRITE
	}
	disposition := uint32(windows.OPEN_EXISTING)
	var security *windows.SecurityAttributes
	if flag&os.O_CREATE != 0 {
		disposition = windows.OPEN_ALWAYS
		if flag&os.O_EXCL != 0 {
			disposition = windows.CREATE_NEW
		}
		if mode&0o077 == 0 {
			if security, err = privateToUser(); err != nil {
				return 0, err
			}
		}
	}
	return createFile(name, access, security, disposition, windows.FILE_ATTRIBUTE_NORMAL)
}

func createFile(name string, access uint32, security *windows.SecurityAttributes, disposition, flags uint32) (windows.Handle, error) {
	wide, err := windows.UTF16PtrFromString(name)
	if err != nil {
		return 0, err
	}
	return windows.CreateFile(wide, access, shareAll, security, disposition, flags, 0)
}

// A rename fails while its target is open. The stores keep no such file open, but a reader, a virus scanner or the
// search indexer may have it for a moment, so the rename is retried for two seconds.
const (
	renameAttempts = 40
	renamePause    = 50 * time.Millisecond
)

func rename(oldName, newName string) error {
	for attempt := 1; ; attempt++ {
		err := os.Rename(oldName, newName)
		inUse := errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED)
		if !inUse || attempt == renameAttempts {
			return err
		}
		time.Sleep(renamePause)
	}
}

// syncDir flushes a directory. That needs a handle with write access, which os.Open does not give.
func syncDir(dir string) error {
	// On a directory, these are the rights to add a file and to add a subdirectory. Users have only the second on the root
	// of a drive.
	for _, access := range []uint32{windows.FILE_WRITE_DATA, windows.FILE_APPEND_DATA} {
		h, err := createFile(dir, access, nil, windows.OPEN_EXISTING, windows.FILE_FLAG_BACKUP_SEMANTICS)
		if errors.Is(err, windows.ERROR_ACCESS_DENIED) {
			continue
		}
		if err == nil {
			err = windows.FlushFileBuffers(h)
			windows.CloseHandle(h)
		}
		if err != nil && !errors.Is(err, windows.ERROR_INVALID_FUNCTION) { // network shares cannot flush a directory
			return &fs.PathError{Op: "sync", Path: dir, Err: err}
		}
		return nil
	}
	return nil // this process cannot have added a name to dir
}

// prepareLockedRename releases the lock, because Windows does not rename a directory that contains an open file. For
// the same reason the rename fails if another process takes the lock first.
func prepareLockedRename(lock io.Closer) {
	if f, ok := lock.(*os.File); ok {
		f.Close()
	}
}

// Device returns 0: all directories count as being on one file system.
func Device(FS, string) uint64 { return 0 }

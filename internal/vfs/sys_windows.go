package vfs

import (
	"errors"
	"io/fs"
	"path/filepath"

	"golang.org/x/sys/windows"
)

func syncData(fd int) error { return windows.FlushFileBuffers(windows.Handle(fd)) }

func lockFile(fd int) error {
	// The locked byte lies far beyond the end of the file: locks are mandatory, and would keep others from copying the
	// directory.
	at := &windows.Overlapped{OffsetHigh: 1 << 30}
	err := windows.LockFileEx(windows.Handle(fd), windows.LOCKFILE_EXCLUSIVE_LOCK|windows.LOCKFILE_FAIL_IMMEDIATELY, 0, 1, 0, at)
	if errors.Is(err, windows.ERROR_LOCK_VIOLATION) {
		return ErrLocked
	}
	return err
}

// allocate extends the file. NTFS reserves the clusters at once, because the file is not sparse.
func allocate(fd int, size int64) error {
	var info windows.ByHandleFileInformation
	if err := windows.GetFileInformationByHandle(windows.Handle(fd), &info); err != nil {
		return err
	}
	if int64(info.FileSizeHigh)<<32|int64(info.FileSizeLow) >= size {
		return nil
	}
	return windows.Ftruncate(windows.Handle(fd), size)
}

func usage(dir string) (total, available int64, err error) {
	wide, err := windows.UTF16PtrFromString(filepath.Clean(dir) + `\`) // a network share needs the separator
	if err != nil {
		return 0, 0, err
	}
	var free, size uint64
	if err := windows.GetDiskFreeSpaceEx(wide, &free, &size, nil); err != nil {
		return 0, 0, &fs.PathError{Op: "GetDiskFreeSpaceEx", Path: dir, Err: err}
	}
	return int64(size), int64(free), nil
}

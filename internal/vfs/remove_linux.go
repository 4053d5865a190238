package vfs

import (
	"context"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// freeStepBytes is how much of a removed file is freed at once.
	freeStepBytes = 1 << 20
	// freeStepsTime is how long after the removal the rest of a file is freed in one piece.
	freeStepsTime = 3 * time.Second
)

// freeTurn is held while a file is freed in steps, so that an fsync waits for only one step of this process.
var freeTurn = make(chan struct{}, 1)

// removeAll is os.RemoveAll, but frees a large file in steps unless the disk needs the space. A file system that
// discards blocks as it frees them would otherwise hold every fsync on the device until the whole file is done.
// The steps run in the background, because callers hold locks that Raft needs. If the process ends first, the kernel
// frees the rest.
func removeAll(name string) error {
	if !canBeFreedSlowly(name) {
		return os.RemoveAll(name)
	}
	fd, err := unix.Open(name, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return os.RemoveAll(name)
	}
	if err := os.RemoveAll(name); err != nil {
		unix.Close(fd)
		return err
	}
	go func() {
		defer unix.Close(fd) // frees the rest
		ctx, cancel := context.WithTimeout(context.Background(), freeStepsTime)
		defer cancel()
		shrink(ctx, fd)
	}()
	return nil
}

// canBeFreedSlowly reports whether name is a large file, and a tenth of its disk would stay free beside a second one.
func canBeFreedSlowly(name string) bool {
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() <= freeStepBytes {
		return false
	}
	total, available, err := OS().Usage(name)
	return err == nil && available-info.Size() > total/10
}

// shrink truncates a file in steps until ctx ends, if it has no name and is open nowhere else.
func shrink(ctx context.Context, fd int) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil || st.Nlink != 0 || !isOnlyDescriptor(fd) {
		return
	}
	select {
	case freeTurn <- struct{}{}:
		defer func() { <-freeTurn }()
	case <-ctx.Done():
	}
	for size := st.Size - freeStepBytes; size > 0 && ctx.Err() == nil; size -= freeStepBytes {
		if unix.Ftruncate(fd, size) != nil {
			return
		}
	}
}

package vfs

import (
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// freeStepBytes is how much of a removed file is freed at once.
	freeStepBytes = 1 << 20
	// A process spends freeBudget of each freePeriod on such steps, and then frees files in one piece. So the steps
	// cannot keep a disk full.
	freeBudget = 3 * time.Second
	freePeriod = 15 * time.Second
)

// removeAll is os.RemoveAll, but frees a large file in steps. A file system that discards blocks as it frees them would
// otherwise hold every fsync on the device until it has discarded the whole file.
func removeAll(name string) error {
	if info, err := os.Lstat(name); err != nil || !info.Mode().IsRegular() || info.Size() <= freeStepBytes {
		return os.RemoveAll(name)
	}
	fd, err := unix.Open(name, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NOFOLLOW|unix.O_NONBLOCK, 0)
	if err != nil {
		return os.RemoveAll(name)
	}
	defer unix.Close(fd) // frees the rest
	if err := os.RemoveAll(name); err != nil {
		return err
	}
	freeing.shrink(fd)
	return nil
}

// freer frees removed files in steps, and keeps the budget.
type freer struct {
	mu    sync.Mutex
	since time.Time // the start of the period
	spent time.Duration
}

var freeing freer

// shrink truncates a file that has no name and is open nowhere else, as far as the budget allows.
func (f *freer) shrink(fd int) {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil || st.Nlink != 0 || !isOnlyDescriptor(fd) {
		return
	}
	var took time.Duration
	for size := st.Size - freeStepBytes; size > 0 && f.spend(took); size -= freeStepBytes {
		began := time.Now()
		if unix.Ftruncate(fd, size) != nil {
			return
		}
		took = time.Since(began)
	}
}

// spend charges the duration of a step, and reports whether the budget allows another.
func (f *freer) spend(took time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.since) >= freePeriod {
		f.since, f.spent = time.Now(), 0
	}
	f.spent += took
	return f.spent < freeBudget
}

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

const largeFileBytes = 4 * freeStepBytes

func largeFile(t *testing.T) *os.File {
	t.Helper()
	f, err := os.Create(filepath.Join(t.TempDir(), "segment"))
	if err = errors.Join(err, f.Truncate(largeFileBytes)); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestRemovalLeavesWhatOthersCanRead(t *testing.T) {
	for name, link := range map[string]func(target, name string) error{"hard link": os.Link, "symbolic link": os.Symlink} {
		f := largeFile(t)
		other := f.Name() + ".other"
		if err := errors.Join(f.Close(), link(f.Name(), other), OS().RemoveAll(other)); err != nil {
			t.Fatal(err)
		}
		if info, err := os.Stat(f.Name()); err != nil || info.Size() != largeFileBytes {
			t.Errorf("after the removal of a %s: %+v, %v", name, info, err)
		}
	}

	open := largeFile(t)
	if err := OS().RemoveAll(open.Name()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(open.Name()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the name is left: %v", err)
	}
	if info, err := open.Stat(); err != nil || info.Size() != largeFileBytes {
		t.Errorf("a file that is still open: %+v, %v", info, err)
	}
}

func TestRemovedFilesShrinkWithinTheBudget(t *testing.T) {
	for name, tt := range map[string]struct {
		freer   *freer
		shrinks bool
	}{
		"at first":           {&freer{}, true},
		"the budget is used": {&freer{since: time.Now().Add(time.Hour), spent: freeBudget}, false},
		"in the next period": {&freer{since: time.Now().Add(-freePeriod), spent: freeBudget}, true},
	} {
		f := largeFile(t)
		if !alone(int(f.Fd())) {
			t.Skip("the file system cannot tell whether a file is open elsewhere")
		}
		if err := os.Remove(f.Name()); err != nil {
			t.Fatal(err)
		}
		tt.freer.shrink(int(f.Fd()))
		if info, err := f.Stat(); err != nil || (info.Size() < largeFileBytes) != tt.shrinks {
			t.Errorf("%s: %+v, %v", name, info, err)
		}
	}
}

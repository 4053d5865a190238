package vfs

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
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

func TestOnlyAFileThatNobodyCanReadShrinks(t *testing.T) {
	for state, shrinks := range map[string]bool{"removed": true, "linked": false, "open": false, "out of time": false} {
		t.Run(state, func(t *testing.T) {
			f := largeFile(t)
			if !alone(int(f.Fd())) {
				t.Skip("the file system cannot tell whether a file is open elsewhere")
			}
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var err error
			switch state {
			case "linked":
				err = os.Link(f.Name(), f.Name()+".copy")
			case "open":
				var reader *os.File
				reader, err = os.Open(f.Name())
				defer reader.Close()
			case "out of time":
				cancel()
			}
			if err := errors.Join(err, os.Remove(f.Name())); err != nil {
				t.Fatal(err)
			}
			shrink(ctx, int(f.Fd()))
			if info, err := f.Stat(); err != nil || (info.Size() < largeFileBytes) != shrinks {
				t.Errorf("%+v, %v", info, err)
			}
		})
	}
}

func TestALargeFileLosesItsNameAtOnce(t *testing.T) {
	f := largeFile(t)
	if err := errors.Join(f.Close(), OS().RemoveAll(f.Name())); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(f.Name()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the name is left: %v", err)
	}
}

package vfs

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// fullFS is the real file system, which refuses to remove files that have content.
type fullFS struct{ FS }

func (f fullFS) RemoveAll(name string) error {
	var bytes int64
	err := filepath.WalkDir(name, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			info, e := d.Info()
			if err = e; err == nil {
				bytes += info.Size()
			}
		}
		return err
	})
	if err == nil && bytes > 0 {
		return &fs.PathError{Op: "unlinkat", Path: name, Err: syscall.ENOSPC}
	}
	return f.FS.RemoveAll(name)
}

// TestDiscardOnAFullDisk: what nobody has goes, and what somebody still reads or has linked elsewhere keeps its
// content.
func TestDiscardOnAFullDisk(t *testing.T) {
	dir, fsys := t.TempDir(), fullFS{OS()}
	write := func(name string) string {
		name = filepath.Join(dir, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, []byte("content"), 0o600)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	f, err := OS().Open(write("probe"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if !f.Alone() {
		t.Skip("the file system cannot tell whether a file is open elsewhere")
	}
	write("directory/a")
	write("directory/deeper/b")
	for _, name := range []string{write("file"), filepath.Join(dir, "directory"), filepath.Join(dir, "none")} {
		if err := Discard(fsys, name); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s is still there: %v", name, err)
		}
	}
	linked, read := write("linked"), write("read")
	if err := os.Link(linked, filepath.Join(dir, "copy")); err != nil {
		t.Fatal(err)
	}
	reader, err := os.Open(read)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for _, name := range []string{linked, read} {
		if err := Discard(fsys, name); !IsFull(err) {
			t.Errorf("%s: %v", name, err)
		}
		if b, err := os.ReadFile(name); string(b) != "content" {
			t.Errorf("%s holds %q, %v", name, b, err)
		}
	}
}

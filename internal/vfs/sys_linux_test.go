package vfs

import (
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// TestSpaceCountsBlocks: a file system of FUSE may want to be read 1 MiB at a time, and counts its space in blocks of 4
// KiB.
func TestSpaceCountsBlocks(t *testing.T) {
	for name, st := range map[string]unix.Statfs_t{
		"ext4":             {Bsize: 4096, Frsize: 4096, Blocks: 1000, Bavail: 10},
		"FUSE":             {Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bavail: 10},
		"no fragment size": {Bsize: 4096, Blocks: 1000, Bavail: 10},
	} {
		if total, available := space(&st); total != 4096000 || available != 40960 {
			t.Errorf("%s: %d bytes, %d free; want 4096000, 40960", name, total, available)
		}
	}
}

// TestAlone: a second name or a second descriptor shows.
func TestAlone(t *testing.T) {
	name := filepath.Join(t.TempDir(), "f")
	f, err := OS().Create(name)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if !f.Alone() {
		t.Skip("the file system cannot tell")
	}
	reader, err := OS().Open(name)
	if err != nil {
		t.Fatal(err)
	}
	if f.Alone() {
		t.Error("alone beside a reader")
	}
	reader.Close()
	if err := OS().Link(name, name+"2"); err != nil {
		t.Fatal(err)
	}
	if f.Alone() {
		t.Error("alone with two names")
	}
	if err := OS().Remove(name); err != nil {
		t.Fatal(err)
	}
	if !f.Alone() {
		t.Error("not alone when the other name has gone")
	}
}

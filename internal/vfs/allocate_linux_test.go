package vfs

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// xfsVariable is the directory of an XFS that TestPreallocatedSpaceIsHeldOnXFS has made for itself.
const xfsVariable = "VFS_TEST_XFS"

// TestPreallocatedSpaceIsHeldOnXFS: on a full disk a file can be written and preallocated again where it was before,
// also if it is a copy of cp --reflink.
func TestPreallocatedSpaceIsHeldOnXFS(t *testing.T) {
	dir := os.Getenv(xfsVariable)
	if dir == "" {
		onXFS(t)
		return
	}
	const size = 8 << 20
	files := map[string]*osFile{}
	for _, name := range []string{"original", "clone", "new", "rest"} {
		f, err := OS().Create(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = f.(*osFile)
	}
	_, err := files["original"].WriteAt(make([]byte, size), 0)
	if err := errors.Join(err, files["original"].Sync(), unix.IoctlFileClone(files["clone"].fd, files["original"].fd)); err != nil {
		t.Fatal(err)
	}
	written := []string{"clone", "new"}
	for _, name := range written {
		if err := files[name].Preallocate(size); err != nil {
			t.Fatal(err)
		}
	}
	fill(t, files["rest"])
	for _, name := range written {
		f := files[name]
		if err := f.Preallocate(size); err != nil {
			t.Errorf("%s, again: %v", name, err)
		}
		if _, err := f.WriteAt(make([]byte, size), 0); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if err := f.Sync(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// fill gives f all the space of its disk.
func fill(t *testing.T, f *osFile) {
	t.Helper()
	held := int64(0)
	for step := int64(64 << 20); step >= 4096; {
		switch err := unix.Fallocate(f.fd, 0, held, step); err {
		case nil:
			held += step
		case unix.ENOSPC:
			step /= 2
		default:
			t.Fatal(err)
		}
	}
}

// TestPreallocateFillsHoles: a file with holes gets space for them.
func TestPreallocateFillsHoles(t *testing.T) {
	f, err := OS().Create(filepath.Join(t.TempDir(), "file"))
	if err != nil {
		t.Fatal(err)
	}
	const size = 1 << 20
	if _, err := f.WriteAt([]byte("x"), size-1); err != nil {
		t.Fatal(err)
	}
	for _, want := range []int64{size, 2 * size, 2 * size} {
		if err := errors.Join(f.Sync(), f.Preallocate(want)); err != nil {
			t.Fatal(err)
		}
		var st unix.Stat_t
		if err := unix.Fstat(f.(*osFile).fd, &st); err != nil {
			t.Fatal(err)
		}
		if st.Size != want || st.Blocks*512 < want {
			t.Errorf("%d bytes have %d bytes of space, want %d", st.Size, st.Blocks*512, want)
		}
	}
}

// onXFS runs the test that calls it again, with a new XFS that nobody else sees and that goes with the process.
func onXFS(t *testing.T) {
	if testing.Short() || os.Getuid() != 0 {
		t.Skip("mounts a file system, which takes root")
	}
	for _, program := range []string{"mkfs.xfs", "unshare", "mount"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
	image, dir := filepath.Join(t.TempDir(), "image"), t.TempDir()
	if err := os.WriteFile(image, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Truncate(image, 320<<20); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("mkfs.xfs", "-q", image).CombinedOutput(); err != nil {
		t.Fatalf("mkfs.xfs: %v\n%s", err, out)
	}
	if out, err := exec.Command("unshare", "--mount", "mount", "-o", "loop", image, dir).CombinedOutput(); err != nil {
		t.Skipf("no XFS can be mounted here: %v\n%s", err, out)
	}
	cmd := exec.Command("unshare", "--mount", "sh", "-c", `mount -o loop "$0" "$1" && shift && exec "$@"`, image, dir, os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), xfsVariable+"="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("on XFS: %v\n%s", err, out)
	}
}

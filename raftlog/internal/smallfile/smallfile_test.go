package smallfile

import (
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/raftmq/raftmq/internal/vfs"
)

// TestAFileIsOldOrNew cuts the power before each file operation of a Write.
func TestAFileIsOldOrNew(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	seen := map[string]int{}
	for step, ended := int64(0), false; !ended; step++ {
		fsys := vfs.NewMem()
		if err := errors.Join(vfs.MakeDir(fsys, "a/b"), Write(fsys, "a/b/file", []byte("old"))); err != nil {
			t.Fatal(err)
		}
		left := fsys
		next := fsys.Operations() + step
		remove := fsys.AddHook(func(*vfs.Op) error {
			if fsys.Operations() > next && left == fsys {
				left = fsys.CrashClone(random)
			}
			return nil
		})
		if err := Write(fsys, "a/b/file", []byte("new")); err != nil {
			t.Fatal(err)
		}
		remove()
		ended = left == fsys
		content, ok, err := Read(left, "a/b/file")
		got := string(content)
		isAllowed := got == "new" || (got == "old" && !ended)
		if err != nil || !ok || !isAllowed {
			t.Errorf("crash at step %d leaves %q, %v, %v", step, got, ok, err)
		}
		seen[string(content)]++
	}
	if seen["old"] < 2 || seen["new"] < 2 {
		t.Errorf("crash states: %v", seen)
	}
}

func TestADamagedFileIsNoOther(t *testing.T) {
	fsys := vfs.NewMem()
	if err := Write(fsys, "file", []byte("value")); err != nil {
		t.Fatal(err)
	}
	for bit := range int64(8 * (len("value") + 4)) {
		if err := fsys.FlipBit("file", bit); err != nil {
			t.Fatal(err)
		}
		if content, ok, err := Read(fsys, "file"); !errors.Is(err, ErrDamaged) {
			t.Errorf("with bit %d flipped it is %q, %v, %v", bit, content, ok, err)
		}
		fsys.FlipBit("file", bit)
	}
}

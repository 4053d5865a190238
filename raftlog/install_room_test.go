package raftlog

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
)

// TestAnInstallOnADiskThatTheOldLogFills: there is no room for a segment beside the log that the image replaces.
func TestAnInstallOnADiskThatTheOldLogFills(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		f, want := c.leaveBehind(20)
		fs := c.nodes[f.name].fs
		fs.SetCapacity(1 << 40)
		_, available, err := fs.Usage("data")
		if err != nil {
			t.Fatal(err)
		}
		fs.SetCapacity(1<<40 - available - 64<<10 + 40<<10) // the start removes the spare segment
		c.start(f.name)
		contains(t, c.converged(10*time.Second), want)
	})
}

// TestAnInstallThatIsInterruptedOnAFullDisk: the process dies at one step of the reset of its log after the other, and
// the disk is full when it starts again.
func TestAnInstallThatIsInterruptedOnAFullDisk(t *testing.T) {
	race.SkipSlow(t)
	steps := int64(0)
	for met := true; met; steps++ {
		met = false
		bubble(t, func(t *testing.T, c *testCluster) {
			f, want := c.leaveBehind(20)
			fs, resets, seen := c.nodes[f.name].fs, false, int64(0)
			var left *vfs.Mem // by the process
			var mu sync.Mutex
			defer fs.AddHook(func(op *vfs.Op) error {
				mu.Lock()
				defer mu.Unlock()
				if resets = resets || strings.Contains(op.Path, logDir+"/reset-"); !resets || !op.Changes() || !strings.Contains(op.Path, logDir) {
					return nil
				}
				if seen++; seen <= steps {
					return nil
				}
				if left == nil {
					left = fs.KillClone()
				}
				return errors.New("the process dies")
			})()
			f = c.start(f.name)
			select {
			case <-f.ended:
				met, f.node = true, nil
				total, available, err := left.Usage("data")
				if err != nil {
					t.Fatal(err)
				}
				left.SetCapacity(total - available)
				c.nodes[f.name].fs = left
				c.start(f.name)
			case <-time.After(5 * time.Second):
			}
			contains(t, c.converged(20*time.Second), want)
		})
		if t.Failed() {
			t.Fatal("step", steps)
		}
	}
	if steps < 10 {
		t.Errorf("%d steps", steps)
	}
}

// TestAnInstallWithoutRoom: while a member takes an image in, its disk begins to refuse room for files and names, each
// time at a later step. The member waits until there is room.
func TestAnInstallWithoutRoom(t *testing.T) {
	race.SkipSlow(t)
	steps := int64(0)
	for met := true; met; steps++ {
		met = false
		bubble(t, func(t *testing.T, c *testCluster) {
			f, want := c.leaveBehind(8)
			fs, installs, seen := c.nodes[f.name].fs, false, int64(0)
			var mu sync.Mutex
			defer fs.AddHook(func(op *vfs.Op) error {
				mu.Lock()
				defer mu.Unlock()
				installs = installs || strings.Contains(op.Path, imageTmp)
				needsRoom := op.Kind == vfs.OpCreate || op.Kind == vfs.OpRename || op.Kind == vfs.OpMkdirAll || op.Kind == vfs.OpPreallocate
				if !needsRoom || !installs || strings.Contains(op.Path, "/reset-0/") { // a file that gets its old name back finds room for it
					return nil
				}
				seen++
				if seen > steps && seen < 1000 {
					met = true
					return syscall.ENOSPC
				}
				return nil
			})()
			c.start(f.name)
			c.pass(5 * time.Second)
			mu.Lock()
			seen = 1000
			mu.Unlock()
			contains(t, c.converged(20*time.Second), want)
			if names, err := fs.List("data/images"); err != nil || slices.ContainsFunc(names, func(n string) bool { return strings.HasPrefix(n, imageTmp) }) {
				t.Errorf("left behind: %v, %v", names, err)
			}
		})
		if t.Failed() {
			t.Fatal("step", steps)
		}
	}
	if steps < 5 {
		t.Errorf("%d steps", steps)
	}
}

// TestAnInstallWhoseFirstEntryIsLarge: the entry that asked for the image came with many others, and the old log leaves
// little room for it.
func TestAnInstallWhoseFirstEntryIsLarge(t *testing.T) {
	race.SkipSlow(t)
	for room := int64(48 << 10); room <= 60<<10; room += 2 << 10 {
		bubble(t, func(t *testing.T, c *testCluster) {
			want := c.sendTexts("a", 20)
			f := c.followers()[0]
			c.kill(f.name)
			want = append(want, c.sendTexts("b", 20)...)
			done, large := make(outcomes, 1), strings.Repeat("x", 20<<10)
			if err := c.leader().node.Propose(append(textRecord(large), boundaryRecord()...), 2, done); err != nil {
				t.Fatal(err)
			}
			first := (<-done).Results[1].Detail.(offset.Index)
			want = append(append(want, large), c.sendTexts("c", 4)...)
			c.retainFrom(first)
			fs := c.nodes[f.name].fs
			fs.SetCapacity(1 << 40)
			_, available, err := fs.Usage("data")
			if err != nil {
				t.Fatal(err)
			}
			fs.SetCapacity(1<<40 - available - 64<<10 + room)
			f = c.start(f.name)
			c.pass(5 * time.Second)
			select {
			case err := <-f.ended:
				t.Errorf("%d bytes of room: ended: %v", room, err)
				f.ended <- err
				f.node = nil
			default:
				fs.SetCapacity(1 << 40)
				contains(t, c.converged(20*time.Second), want)
			}
		})
	}
}

// TestAnInstallWhoseFsyncFindsNoRoom: some file systems say only then that a disk is full. The member ends or refuses
// the image, and takes it in once there is room.
func TestAnInstallWhoseFsyncFindsNoRoom(t *testing.T) {
	steps := int64(0)
	for met := true; met; steps++ {
		met = false
		bubble(t, func(t *testing.T, c *testCluster) {
			f, want := c.leaveBehind(8)
			installs, seen := false, int64(0)
			var mu sync.Mutex
			defer c.nodes[f.name].fs.AddHook(func(op *vfs.Op) error {
				mu.Lock()
				defer mu.Unlock()
				installs = installs || strings.Contains(op.Path, imageTmp)
				if !installs || (op.Kind != vfs.OpSync && op.Kind != vfs.OpSyncDir) {
					return nil
				}
				if seen++; seen == steps+1 {
					met = true
					return syscall.ENOSPC
				}
				return nil
			})()
			f = c.start(f.name)
			for again := true; again; {
				select {
				case err := <-f.ended:
					t.Logf("step %d: %v", steps, err)
					f.ended <- err
					f.node = nil
					f = c.start(f.name)
				case <-time.After(5 * time.Second):
					again = false
				}
			}
			contains(t, c.converged(20*time.Second), want)
		})
		if t.Failed() {
			t.Fatal("step", steps)
		}
	}
	if steps < 10 {
		t.Errorf("%d steps", steps)
	}
}

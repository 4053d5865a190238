package raftlog

import (
	"context"
	"errors"
	"io"
	"path"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// imageRots are kinds of damage to an image's directory.
var imageRots = map[string]func(fsys *vfs.Mem, dir string) error{
	"a flipped bit in the state":       func(fsys *vfs.Mem, dir string) error { return fsys.FlipBit(path.Join(dir, imageStateFile), 3) },
	"a flipped bit in the description": func(fsys *vfs.Mem, dir string) error { return fsys.FlipBit(path.Join(dir, imageMetaFile), 200) },
	"no state":                         func(fsys *vfs.Mem, dir string) error { return fsys.Remove(path.Join(dir, imageStateFile)) },
	"no description":                   func(fsys *vfs.Mem, dir string) error { return fsys.Remove(path.Join(dir, imageMetaFile)) },
	"nothing":                          func(fsys *vfs.Mem, dir string) error { return fsys.RemoveAll(dir) },
}

// wholeImage reports whether a member has an image that can be read to its end.
func (tn *testNode) wholeImage(index offset.Index) bool {
	image, err := OpenImage(tn.fs, "data", index)
	if err != nil {
		return false
	}
	defer image.Close()
	buf := make([]byte, 4<<10)
	for err == nil {
		_, err = image.Read(buf)
	}
	return err.Error() == "EOF"
}

// TestRL7_DamagedImageIsReplaced: the log is fine, so the member stays, and gets the image again from another one.
func TestRL7_DamagedImageIsReplaced(t *testing.T) {
	for name, rot := range imageRots {
		t.Run(name, func(t *testing.T) {
			bubbleOf(t, func(o *Options) { o.ScrubRate = 1 << 20 }, func(t *testing.T, c *testCluster) {
				want := c.sendTexts("a", 20)
				first := c.boundary()
				want = append(want, c.sendTexts("b", 20)...)
				c.retainFrom(first) // the others cannot do without it
				f := c.followers()[0]
				c.kill(f.name)
				f = c.nodes[f.name]
				if err := rot(f.fs, path.Join("data", imagesDir, imageName(first))); err != nil {
					t.Fatal(err)
				}
				if f.wholeImage(first) {
					t.Fatal("the image is whole")
				}
				f = c.start(f.name)
				c.until("the image to be whole again", 5*time.Second, func() bool { return f.wholeImage(first) })
				contains(t, c.converged(5*time.Second), want)
			})
		})
	}
}

// TestRL7_DamagedImageGoesToNobody: the leader finds the damage when a member needs the image. That one gets all that is retained all the
// same, and not what follows from a younger image.
func TestRL7_DamagedImageGoesToNobody(t *testing.T) {
	for name, rot := range imageRots {
		if name == "nothing" {
			continue // only the look at the start finds that; here there is none
		}
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, c *testCluster) {
				want := c.sendTexts("a", 20)
				f := c.followers()[0]
				c.kill(f.name)
				want = append(want, c.sendTexts("missed", 20)...) // so that the log does not do
				first := c.boundary()
				want = append(want, c.sendTexts("b", 20)...)
				c.boundary()
				want = append(want, c.sendTexts("c", 20)...)
				if err := rot(c.leader().fs, path.Join("data", imagesDir, imageName(first))); err != nil {
					t.Fatal(err)
				}
				c.retainFrom(first) // from now on the leader needs the image, and opens it
				f = c.start(f.name)
				contains(t, c.converged(30*time.Second), want)
				if s := f.node.Status(); s.FirstIndex != first {
					t.Errorf("the member begins at %d, the others at %d", s.FirstIndex, first)
				}
			})
		})
	}
}

// TestLostConfigurationsAreMadeAgain: without them no image could be made, and the log would be cut to a place that has none (found by test/sim,
// H-rot 9012).
func TestLostConfigurationsAreMadeAgain(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 20)
		f := c.followers()[0]
		c.boundary()
		c.sendTexts("b", 20)
		c.converged(5 * time.Second)
		for _, lost := range [][]string{{historyFile}, {historyFile, imagesDir}} { // from the image; then, without any, from the log
			c.kill(f.name)
			for _, file := range lost {
				if err := c.nodes[f.name].fs.RemoveAll(path.Join("data", file)); err != nil {
					t.Fatal(err)
				}
			}
			f = c.start(f.name)
			next := c.boundary()
			c.until("the image", 5*time.Second, func() bool { return f.wholeImage(next) })
		}
	})
}

func TestAMemberThatCannotKnowItsPeersIsQuarantined(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 20)
		c.retainFrom(c.boundary())
		c.converged(5 * time.Second)
		f := c.followers()[0]
		c.kill(f.name)
		for _, file := range []string{historyFile, imagesDir} {
			if err := c.nodes[f.name].fs.RemoveAll(path.Join("data", file)); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := c.tryStart(f.name, nil); !errors.Is(err, ErrQuarantined) {
			t.Errorf("got %v, want %v", err, ErrQuarantined)
		}
		c.nodes[f.name].node = nil
	})
}

// TestTheLogWaitsForTheImageToBeginItWith: a member that could not make it gets it from another one, and cuts its log then.
func TestTheLogWaitsForTheImageToBeginItWith(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 20)
		first := c.boundary()
		c.sendTexts("b", 20)
		c.converged(5 * time.Second)
		f := c.followers()[0]
		c.until("the image", 5*time.Second, func() bool { return f.wholeImage(first) })
		if err := f.node.store.images.removeWhere(func(i offset.Index) bool { return i == first }); err != nil {
			t.Fatal(err)
		}
		c.retainFrom(first)
		if !f.wholeImage(first) {
			t.Error("the log begins without an image")
		}
	})
}

// TestARepairDoesNotWaitForAnInstall, nor for retention: both hold the log for as long as the disk takes (found by test/sim, which stood still).
func TestARepairDoesNotWaitForAnInstall(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		n := c.followers()[0].node
		n.store.installing.Lock()
		defer n.store.installing.Unlock()
		if _, err := (&imageRepair{store: n.store}).fetch(t.Context(), 5); !errors.Is(err, errInstalling) {
			t.Errorf("got %v", err)
		}
	})
}

// loseSnapshot makes a snapshot point, and removes the snapshot from one member.
func (c *testCluster) loseSnapshot(t *testing.T, tn *testNode) offset.Index {
	c.sendTexts("a", 200)
	index := c.boundary()
	c.converged(5 * time.Second)
	c.until("the snapshot", 5*time.Second, func() bool { return tn.wholeImage(index) })
	if err := tn.node.store.images.removeWhere(func(i offset.Index) bool { return i == index }); err != nil {
		t.Fatal(err)
	}
	return index
}

func TestABackupGetsASnapshotThatItsMemberLacks(t *testing.T) {
	tune := func(o *Options) { o.Space.Checkpointed = func(upTo offset.Index) offset.Index { return upTo } }
	bubbleOf(t, tune, func(t *testing.T, c *testCluster) {
		leader := c.waitLeader()
		index := c.loseSnapshot(t, leader)
		c.until("a copy of the snapshot", 10*time.Second, func() bool { return leader.node.CopySnapshot(io.Discard, index) == nil })
	})
}

func TestASnapshotIsNotDownloadedWhileItDoesNotFit(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		f, requests := c.followers()[0], 0
		index := c.loseSnapshot(t, f)
		r := &imageRepair{store: f.node.store, others: f.node.engine.others, fetchBytes: map[offset.Index]int64{}}
		r.ask = func(ctx context.Context, id ServerID, index offset.Index, take func(*wire.Offer) error) error {
			requests++
			return f.node.engine.imageOf(ctx, id, index, take)
		}
		total, free, _ := f.fs.Usage("data")
		f.fs.SetCapacity(total - free + 100)
		for range 3 {
			if _, err := r.fetch(t.Context(), index); !errors.Is(err, errNoRoom) || requests != 1 {
				t.Fatalf("after %d requests: %v", requests, err)
			}
		}
		f.fs.SetCapacity(total)
		if _, err := r.fetch(t.Context(), index); err != nil || !f.wholeImage(index) {
			t.Errorf("with room: %v", err)
		}
	})
}

// A pass over the snapshots of a long log takes minutes at the rate of the scrub.
func TestADamagedSnapshotDoesNotWaitForTheOthers(t *testing.T) {
	bubbleOf(t, func(o *Options) { o.ScrubRate = 1 << 20 }, func(t *testing.T, c *testCluster) {
		var all []offset.Index
		for range 30 {
			c.sendTexts("a", 1)
			all = append(all, c.boundary())
		}
		c.converged(5 * time.Second)
		f, damaged := c.followers()[0], all[28]
		c.kill(f.name)
		f = c.nodes[f.name]
		f.fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpOpen && path.Base(op.Path) == imageStateFile && path.Base(path.Dir(op.Path)) < imageName(damaged) {
				time.Sleep(time.Second)
			}
			return nil
		})
		f = c.start(f.name)
		synctest.Wait() // the pass has begun
		if err := imageRots["a flipped bit in the state"](f.fs, path.Join("data", imagesDir, imageName(damaged))); err != nil {
			t.Fatal(err)
		}
		if f.node.CopySnapshot(io.Discard, damaged) == nil {
			t.Fatal("a damaged snapshot was copied")
		}
		c.until("the snapshot to be whole again", 10*time.Second, func() bool { return f.wholeImage(damaged) })
	})
}

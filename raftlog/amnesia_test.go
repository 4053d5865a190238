package raftlog

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/internal/stable"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

// backup is a copy of a running member's files.
type backup struct {
	fs   *vfs.Mem
	real string
}

func (c *testCluster) backUp(tn *testNode) backup {
	c.t.Helper()
	b := backup{tn.fs.KillClone(), vfs.MemDir(c.t)}
	copyFile(c.t, filepath.Join(tn.real, stable.File), filepath.Join(b.real, stable.File))
	return b
}

// TestRP5_RestoredOldCopyIsRefused: what the member has forgotten it had promised to keep; whoever remembers the promise refuses it, it
// stays away, and comes back as a new instance.
func TestRP5_RestoredOldCopyIsRefused(t *testing.T) {
	for _, leads := range []bool{false, true} {
		bubble(t, func(t *testing.T, c *testCluster) {
			want := c.sendTexts("a", 5)
			c.converged(5 * time.Second)
			victim := c.followers()[0]
			if leads {
				victim = c.leader()
			}
			old := c.backUp(victim)
			want = append(want, c.sendTexts("b", 20)...)
			c.pass(time.Second)
			c.kill(victim.name)
			c.waitLeader()
			c.nodes[victim.name] = &testNode{name: victim.name, fs: old.fs, real: old.real}
			victim = c.start(victim.name)
			c.quarantined(victim, 5*time.Second, wire.ErrForgot.Error())
			want = append(want, c.sendTexts("c", 5)...)

			oldID := c.leader().node.Status().Members
			c.wipe(victim.name)
			back := c.start(victim.name)
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			if err := c.leader().node.AddMember(ctx, victim.name, victim.name+":"+testPort, true); err != nil {
				t.Fatal(err)
			}
			for _, m := range oldID {
				if m.ID.Name() == victim.name && m.ID != back.node.ID() {
					if err := c.leader().node.RemoveMember(ctx, string(m.ID)); err != nil {
						t.Fatal(err)
					}
				}
			}
			contains(t, c.converged(10*time.Second), want)
		})
	}
}

// TestRP5_OldCopyIsRefusedWhileTheLeaderIsDead: a follower has had nothing to do with the other one, and still refuses its old copy, since the
// leader told it before it died. With the copy's vote it would lead without what leader and follower had acked.
func TestRP5_OldCopyIsRefusedWhileTheLeaderIsDead(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 5)
		c.converged(5 * time.Second)
		leader, victim := c.leader(), c.followers()[0]
		old := c.backUp(victim)
		want := c.sendTexts("b", 20)
		c.pass(time.Second)
		c.kill(victim.name)
		c.kill(leader.name)
		c.nodes[victim.name] = &testNode{name: victim.name, fs: old.fs, real: old.real}
		victim = c.start(victim.name)
		c.quarantined(victim, 5*time.Second, wire.ErrForgot.Error())
		c.start(leader.name)
		want = append(want, c.sendTexts("c", 5)...)
		contains(t, c.converged(10*time.Second), want)
	})
}

// After a stop of all members nobody remembers what the copy has forgotten. It is then a member that is behind, which
// costs nothing if the others have elected a leader without it.
func TestRP5_OldCopyCatchesUpAfterAllMembersHaveStopped(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 5)
		c.converged(5 * time.Second)
		old := c.backUp(c.nodes["n0"])
		want = append(want, c.sendTexts("b", 20)...)
		for _, p := range c.peers {
			c.kill(p.Name)
		}
		c.nodes["n0"] = &testNode{name: "n0", fs: old.fs, real: old.real}
		c.start("n1")
		c.start("n2")
		c.waitLeader()
		c.start("n0")
		contains(t, c.converged(time.Minute), want)
		contains(t, c.nodes["n0"].state.all(), want)
	})
}

// Whichever of its files are deleted, a member starts with its whole log and its term, or as a new instance, or not at
// all. No other member runs that could tell.
func TestDeletedFilesNeverMakeAMemberForget(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		c.sendTexts("a", 20)
		c.converged(5 * time.Second)
		before := c.nodes["n0"].node
		id, last, term := before.ID(), before.store.log.LastIndex(), before.store.stable.Term()
		for _, p := range c.peers {
			c.kill(p.Name)
		}
		intact := c.nodes["n0"]
		names := []string{identityFile, logDir, imagesDir, "configurations", "teststate", stable.File}
		for set := range 1 << len(names) {
			files, deleted := c.backUp(intact), []string{}
			for i, name := range names {
				if set&(1<<i) == 0 {
					continue
				}
				deleted = append(deleted, name)
				if err := errors.Join(files.fs.RemoveAll("data/"+name), os.RemoveAll(filepath.Join(files.real, name))); err != nil {
					t.Fatal(err)
				}
			}
			c.nodes["n0"] = &testNode{name: "n0", fs: files.fs, real: files.real}
			tn, err := c.tryStart("n0", nil)
			if err != nil {
				if needed := []string{identityFile, logDir, stable.File}; !errors.Is(err, ErrQuarantined) ||
					!slices.ContainsFunc(needed, func(name string) bool { return slices.Contains(deleted, name) }) {
					t.Errorf("without %v: %v", deleted, err)
				}
				continue
			}
			if n := tn.node; n.ID() == id && (n.store.heldAtOpen < last || n.store.termAtOpen < term) {
				t.Errorf("without %v, it starts at index %d and term %d after %d and %d", deleted, n.store.heldAtOpen, n.store.termAtOpen, last, term)
			}
			c.stop("n0")
		}
	})
}

// TestRP2_CloneIsRefused: a copy of a member on another machine, with the same configuration.
func TestRP2_CloneIsRefused(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 5)
		c.converged(5 * time.Second)
		original := c.followers()[0]
		copied := c.backUp(original)
		host := c.net.Host("clone")
		l, err := host.Listen(":" + testPort)
		if err != nil {
			t.Fatal(err)
		}
		clone, err := Open(Options{
			FS: copied.fs, Dir: "data", RealDir: copied.real, Group: "g", Name: original.name, Peers: c.peers,
			Listener: l, Dial: host.Dial, Secret: []byte("secret"), SegmentBytes: 64 << 10, TailCacheBytes: 1 << 20, ReserveBytes: 1,
			Applier: &testState{fs: copied.fs, dir: "data", every: c.every}, Logger: c.logger("clone"),
		})
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		if err := clone.Run(ctx); !errors.Is(err, ErrQuarantined) || !errors.Is(err, wire.ErrTwin) {
			t.Errorf("the clone ended with %v", err)
		}
		want = append(want, c.sendTexts("b", 5)...)
		contains(t, c.converged(5*time.Second), want)
		if original.node.Status().State != "follower" {
			t.Errorf("the original: %+v", original.node.Status())
		}
	})
}

// TestRP2_SecondProcessOnOneDirectory: the lock.
func TestRP2_SecondProcessOnOneDirectory(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		tn := c.followers()[0]
		l, err := c.net.Host("second").Listen(":1")
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		_, err = Open(Options{FS: tn.fs, Dir: "data", RealDir: tn.real, Group: "g", Name: tn.name, Peers: c.peers, Listener: l, Secret: []byte("secret"), Applier: &testState{}})
		if !errors.Is(err, vfs.ErrLocked) || errors.Is(err, ErrQuarantined) {
			t.Errorf("got %v", err)
		}
	})
}

// TestRP3_SwappedDirectories: each of two members refuses the other's directory, and both are well when they are put back.
func TestRP3_SwappedDirectories(t *testing.T) {
	bubble(t, func(t *testing.T, c *testCluster) {
		want := c.sendTexts("a", 5)
		c.converged(5 * time.Second)
		x, y := c.peers[1].Name, c.peers[2].Name
		c.kill(x)
		c.kill(y)
		swap := func() {
			a, b := c.nodes[x], c.nodes[y]
			c.nodes[x], c.nodes[y] = &testNode{name: x, fs: b.fs, real: b.real}, &testNode{name: y, fs: a.fs, real: a.real}
		}
		swap()
		for _, name := range []string{x, y} {
			if _, err := c.tryStart(name, nil); !errors.Is(err, ErrQuarantined) || !strings.Contains(err.Error(), "belongs to member") {
				t.Errorf("%s over the other's directory: %v", name, err)
			}
		}
		swap()
		c.start(x)
		c.start(y)
		want = append(want, c.sendTexts("b", 5)...)
		contains(t, c.converged(10*time.Second), want)
	})
}

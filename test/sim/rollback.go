package sim

import (
	"bytes"
	"context"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// Backup is a copy of the broker group.
type Backup struct {
	archive []byte
	kept    int64 // it has everything that was acknowledged before this place in the history
}

// Backup copies the broker group from its leader.
func (op *operator) Backup() *Backup {
	c := op.c
	c.waitHealthy(settleMax)
	c.History.Event("backup")
	kept := c.History.Begin().Begin
	node := c.member(c.Leader()).node()
	var archive bytes.Buffer
	b, err := node.Backup(context.Background(), node.Status().CommitIndex, "sim")
	if err == nil {
		defer b.Close()
		err = b.Write(&archive)
	}
	if err != nil {
		c.t.Fatalf("backup: %v", err)
	}
	return &Backup{archive.Bytes(), kept}
}

// Restore kills all members, and starts a new broker group from a backup under the same addresses.
func (op *operator) Restore(b *Backup) {
	c := op.c
	c.killAll()
	c.History.Event("restore")
	for _, m := range c.members {
		m.files = files{newMem(), vfs.MemDir(c.t)}
	}
	r, err := raftlog.OpenBackup(bytes.NewReader(b.archive))
	if err == nil {
		_, err = r.Restore(c.members[0].offline())
	}
	if err != nil {
		c.t.Fatalf("restore: %v", err)
	}
	c.History.RolledBack(b.kept)
	c.watch.forgetTerms()
	c.Start(c.memberNames()...)
	c.waitHealthy(settleMax)
}

// Recover lets a follower fall behind for a time, loses all other members, recovers the broker group from that follower
// and replaces the others.
func (op *operator) Recover(behind time.Duration) {
	c := op.c
	c.waitHealthy(settleMax)
	survivor := c.member(c.Followers()[0])
	kept, commit := c.History.Begin().Begin, c.member(c.Leader()).node().Status().CommitIndex
	c.until(survivor.name+" has what is committed", settleMax, func() bool { return survivor.node().Status().AppliedIndex >= commit })
	c.Kill(survivor.name)
	c.Run(behind)
	c.killAll()
	c.History.Event("recover from %s", survivor.name)
	s, err := raftlog.OpenSurvivor(survivor.offline())
	if err == nil {
		err = s.Recover()
		s.Close()
	}
	if err != nil {
		c.t.Fatalf("recover: %v", err)
	}
	c.History.RolledBack(kept)
	c.watch.forgetTerms()
	c.Start(survivor.name)
	c.until("the survivor leads", settleMax, func() bool { return c.Leader() == survivor.name })
	for _, name := range slices.DeleteFunc(c.memberNames(), func(name string) bool { return name == survivor.name }) {
		op.Replace(name)
	}
	c.until("the other members are replaced", settleMax, func() bool { return !op.replacing() })
	c.waitHealthy(settleMax)
}

func (c *Cluster) memberNames() []string { return resolveTarget(c, "all") }

// offline are the options of commands that work on the files of a stopped member.
func (m *Member) offline() raftlog.Options {
	return raftlog.Options{FS: m.files.mem, Dir: dataDir, RealDir: m.files.real, Group: brokerName, Name: m.name,
		Peers: m.cluster.peers(), SegmentBytes: 256 << 10, Level: state.Level()}
}

// forgetTerms is for a new broker group, which may use the terms of one that was given up.
func (w *watch) forgetTerms() {
	w.mu.Lock()
	defer w.mu.Unlock()
	clear(w.leaders)
	clear(w.running)
}

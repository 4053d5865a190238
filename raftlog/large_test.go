package raftlog

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// The leader reads large entries for a follower that was away a few at a time, and not while Raft only collects them.
func TestAFollowerCatchesUpOnLargeEntries(t *testing.T) {
	bubbleOf(t, func(o *Options) { o.SegmentBytes = 4 << 20 }, func(t *testing.T, c *testCluster) {
		f := c.followers()[0]
		c.kill(f.name)
		want := c.sendTexts(strings.Repeat("x", 1<<20), 12)
		in := c.leader().node.engine.running()
		var entry raft.Log
		store := &logStore{log: in.log, applied: in.log.LastIndex}
		if err := store.GetLog(uint64(in.log.LastIndex()-2), &entry); err != nil || entry.Data != nil {
			t.Errorf("Raft gets %d bytes of a large applied entry: %v", len(entry.Data), err)
		}
		want = slices.Concat(want, c.sendTexts("small", 3), c.sendTexts(strings.Repeat("y", 1<<20), 2))
		c.start(f.name)
		contains(t, c.converged(time.Minute), want)
		c.sameLogs()
	})
}

func TestCatchingUpOnLargeEntriesLeavesTheLeadersPageCache(t *testing.T) {
	bubbleOf(t, func(o *Options) { o.SegmentBytes = 4 << 20 }, func(t *testing.T, c *testCluster) {
		f, leader := c.followers()[0], c.leader()
		c.kill(f.name)
		want := c.sendTexts(strings.Repeat("x", 512<<10), 40)
		leader.fs.DropCache()
		f = c.start(f.name)
		c.until("the follower to catch up", time.Minute, func() bool { return len(f.state.all()) >= len(want) })
		if got := leader.fs.CacheStats(); got.Read < 10<<20 || got.Cached > got.Read/2 {
			t.Errorf("the leader's disk has done %+v", got)
		}
	})
}

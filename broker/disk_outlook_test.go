package broker

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// The operator must learn of a backlog while older log, which nobody needs, still lies before it.
func TestABacklogIsNamedBeforeItIsTheOldestLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 1, func(o *Options) {
			o.Retention, o.DiskFreeMin, o.KeepUnread = time.Hour, 32<<20, true
			o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes = 1<<20, 16<<20, 1<<20
		})
		g.leader()
		g.members[0].fs.SetCapacity(256 << 20)
		usage := func() Usage {
			g.pass(20 * time.Second)
			u, _ := NewSampler(g.members[0].broker).Usage()
			return u
		}
		before := usage()
		for range 16 {
			g.send(0, "T", 0, "", strings.Repeat("x", 256<<10), protocol.Success)
		}
		after := usage()
		if before.LogHolder.Kind != "retention" || after.LogHolder != (LogHolder{Kind: "topic", Topic: "T"}) {
			t.Errorf("the holder was %+v and is %+v", before.LogHolder, after.LogHolder)
		}
		if was, is := before.Outlook, after.Outlook; is.Held-was.Held < 4<<20 || is.Room >= was.Room || is.Deletes {
			t.Errorf("the outlook was %+v and is %+v", was, is)
		}
	})
}

package broker

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestRetentionByAgePassesOverDamage: a member without others has a boundary that nobody can read any more, after a start.
func TestRetentionByAgePassesOverDamage(t *testing.T) {
	const size = 1 << 16
	one(t, func(o *Options) {
		o.BoundaryBytes, o.Raft.SegmentBytes, o.Raft.TailCacheBytes, o.Retention = size, size, 1, 4*time.Minute
	}, func(t *testing.T, g *testGroup) {
		for range 20 {
			g.send(0, "T", 0, "", strings.Repeat("x", size/4), protocol.Success)
			g.pass(5 * time.Second)
		}
		m := g.members[0]
		all := m.broker.State().Boundaries()
		for _, b := range []state.Boundary{all[0], all[1], all[len(all)-1]} {
			g.rotAt(0, b.Position+commitlog.RecordHeaderSize+commitlog.BatchHeaderSize)
		}
		g.stop(0)
		g.start(0)
		g.leader()
		g.pass(6 * time.Minute)
		if first := m.broker.Status().Raft.FirstPosition; first < all[len(all)-2].Position {
			t.Errorf("the log begins at %d, and the boundaries are %v", first, all)
		}
	})
}

// TestRetentionGoesOnWithoutAnImage loses the image of one boundary, with which a log of one member can then never begin.
func TestRetentionGoesOnWithoutAnImage(t *testing.T) {
	race.SkipLong(t)
	const size = 1 << 20
	for name, limit := range map[string]func(*Options){
		"by age":       func(o *Options) { o.Retention = 4 * time.Minute },
		"by size":      func(o *Options) { o.RetentionBytes = 4 * size },
		"by full disk": func(o *Options) { o.DiskFreeMin = 32 * size },
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) {
				o.BoundaryBytes, o.Raft.SegmentBytes, o.Raft.ReserveBytes = size, size, 16*size
				limit(o)
			}, func(t *testing.T, g *testGroup) {
				fs := g.members[0].fs
				fs.SetCapacity(48 * size)
				var broken atomic.Bool
				var lost sync.Map // by "…/images/tmp-INDEX"; a rebuild of such a snapshot fails too
				fs.AddHook(func(op *vfs.Op) error {
					if op.Kind != vfs.OpCreate || !strings.Contains(op.Path, "/images/tmp-") {
						return nil
					}
					snapshot := op.Path[:strings.LastIndex(op.Path, "-")]
					if broken.Load() {
						lost.Store(snapshot, true)
					}
					if _, isLost := lost.Load(snapshot); isLost {
						return errors.New("no image now")
					}
					return nil
				})
				body := strings.Repeat("x", size/4)
				for i := range 200 { // 50 MiB
					broken.Store(i == 10 || i == 11 || i == 12 || i == 13) // one boundary
					g.send(0, "T", 0, "", body, protocol.Success)
					g.pass(20 * time.Second)
				}
			})
		})
	}
}

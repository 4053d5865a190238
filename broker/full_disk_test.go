package broker

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestAFullDiskIsRead: a consumer group that comes when no message is taken any more reads what is there. Its creation needed the disk too, so
// that nobody new could drain the one that was full.
func TestAFullDiskIsRead(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "before", protocol.Success)
		g.members[0].fs.SetCapacity(0) // what is over already stays
		g.eventually("sends to be refused", func() bool { return g.members[0].broker.Status().Raft.DiskFull != "" })
		g.send(0, "T", 0, "", "refused", protocol.ServiceNotAvailable)
		if pull, all := g.pulled(0, pullFields("comes-late", "T", 0, 0)); pull.Code != protocol.Success || len(all) != 1 {
			t.Errorf("pull = %d %q, %d messages", pull.Code, pull.Remark, len(all))
		}
		for range topics.AutoCreatedMax + 1 { // refused creations do not count against the client
			g.send(0, "New", 0, "", "refused", protocol.ServiceNotAvailable)
		}
		g.members[0].fs.SetCapacity(1 << 40)
		g.pass(time.Second)
		g.send(0, "New", 0, "", "after", protocol.Success)
	})
}

// TestAFullDiskIsReadInOrder: who consumes in order renews its locks, gives queues back, and gets those of others.
func TestAFullDiskIsReadInOrder(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "before", protocol.Success)
		a, b := newOrderly(g, "a"), newOrderly(g, "b")
		a.want(0, "[0 1]", 0, 1)
		g.members[0].fs.SetCapacity(0)
		g.eventually("sends to be refused", func() bool { return g.members[0].broker.Status().Raft.DiskFull != "" })
		for range 4 {
			g.pass(20 * time.Second)
			a.want(0, "[0 1]", 0, 1)
		}
		if resp := a.call(0, 42, a.body(1)); resp.Code != protocol.Success {
			t.Errorf("unlock: %d %q", resp.Code, resp.Remark)
		}
		b.want(0, "[1]", 0, 1)
	})
}

// TestDelayedMessagesLeaveAFullDisk: the log is kept for a delayed message that waits, and so the disk may fill before it is due. It is released even
// then, or else nothing could ever be removed.
func TestDelayedMessagesLeaveAFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 1, func(o *Options) {
			o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes = 32<<20, 1<<20, 16<<20, 1<<20
			o.Raft.Level = state.LevelHardening // from the next level on, the message is carried and the disk does not fill
		})
		g.leader()
		g.send(0, "T", 1, "DELAY\x015\x02", "later", protocol.Success) // 1 min
		g.members[0].fs.SetCapacity(48 << 20)
		body := strings.Repeat("x", 256<<10)
		g.eventually("sends to be refused", func() bool {
			g.call(0, 310, sendFields("T", 0, ""), []byte(body))
			return g.members[0].broker.Status().Raft.DiskFull != ""
		})
		g.pass(time.Minute)
		if n := len(g.drain(0, "T", 1)); n != 1 {
			t.Errorf("%d delayed messages came", n)
		}
		g.eventually("sends to be taken again", func() bool { return g.members[0].broker.Status().Raft.DiskFull == "" })
	})
}

// TestRetentionFreesAFullDisk: somebody else fills the disk to its last byte, and the broker makes room by what it may remove.
func TestRetentionFreesAFullDisk(t *testing.T) { freesAFullDisk(t, 24<<20, false) }

// TestRetentionFreesAFullDiskThatRemovesNothing: some file systems have no room to remove a file that has content.
func TestRetentionFreesAFullDiskThatRemovesNothing(t *testing.T) { freesAFullDisk(t, 24<<20, true) }

// TestAMinimumOutOfReachTakesNoMessages: the disk is smaller than what is to be free of it. Messages go all the same once it fills up.
func TestAMinimumOutOfReachTakesNoMessages(t *testing.T) { freesAFullDisk(t, 1<<50, false) }

// Other files fill the disk so far that sends would be refused even without the log: removing it would lose messages for nothing.
func TestRetentionKeepsMessagesIfRemovingThemCannotHelp(t *testing.T) {
	one(t, func(o *Options) {
		o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes = 64<<20, 1<<20, 32<<20, 1<<20
	}, func(t *testing.T, g *testGroup) {
		const sent = 16
		for range sent {
			g.send(0, "T", 0, "", strings.Repeat("x", 256<<10), protocol.Success)
			g.pass(time.Second)
		}
		total, free, err := g.members[0].fs.Usage("/data")
		if err != nil {
			t.Fatal(err)
		}
		g.members[0].fs.SetCapacity(total - free + 16<<20)
		g.pass(5 * time.Minute)
		if n := len(g.drain(0, "T", 0)); n != sent {
			t.Errorf("%d of %d messages are left", n, sent)
		}
	})
}

func freesAFullDisk(t *testing.T, freeMin int64, removesNothing bool) {
	one(t, func(o *Options) {
		o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes = freeMin, 1<<20, 16<<20, 1<<20
	}, func(t *testing.T, g *testGroup) {
		g.members[0].fs.SetCapacity(1 << 30)
		body := strings.Repeat("x", 256<<10)
		for range 160 { // 40 MiB
			g.send(0, "T", 0, "", body, protocol.Success)
			g.pass(50 * time.Millisecond)
		}
		g.pass(time.Minute)
		if first := g.members[0].broker.Status().Raft.FirstPosition; first != 0 {
			t.Errorf("the log begins at %d although there is space", first)
		}
		total, free, err := g.members[0].fs.Usage("/data")
		if err != nil {
			t.Fatal(err)
		}
		g.members[0].fs.SetCapacity(total - free)
		if removesNothing {
			g.members[0].fs.RefuseRemovals()
		}
		g.eventually("sends to be refused", func() bool { return g.members[0].broker.Status().Raft.DiskFull != "" })
		g.eventually("sends to be taken again", func() bool { return g.members[0].broker.Status().Raft.DiskFull == "" })
		g.send(0, "T", 0, "", "x", protocol.Success)
	})
}

// Waiting messages fill the disk until sends are refused. All that are due are delivered, and sends are accepted again. As with the default sizes, an interval
// of the log is larger than the reserve.
func TestADiskThatWaitingMessagesHaveFilledEmptiesAgain(t *testing.T) {
	race.SkipLong(t)
	const minute, day = "TIMER_DELAY_SEC\x0160\x02", "TIMER_DELAY_SEC\x0186400\x02"
	for name, kinds := range map[string][]string{
		"delay level":                 {"DELAY\x015\x02"},
		"between ordinary ones":       {minute, "DELAY\x015\x02", ""},
		"between ones due much later": {minute, day},
		"later ones are due first":    {"TIMER_DELAY_SEC\x01%d\x02"},
	} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) {
				o.DiskFreeMin, o.BoundaryBytes, o.Raft.ReserveBytes, o.Raft.SegmentBytes = 6<<20, 5<<20, 4<<20, 2<<20
			}, func(t *testing.T, g *testGroup) {
				g.waitTransactions()
				total, free, _ := g.members[0].fs.Usage("/data")
				g.members[0].fs.SetCapacity(total - free + 32<<20)
				body, due := make([]byte, 128<<10), 0
				for i := 0; ; i++ {
					kind := strings.Replace(kinds[i%len(kinds)], "%d", strconv.Itoa(120-i/3), 1)
					if g.call(0, 310, sendFields("T", 0, kind), body).Code != protocol.Success {
						break
					}
					if kind != day {
						due++
					}
					g.pass(125 * time.Millisecond)
				}
				g.pass(4 * time.Minute)
				s := g.members[0].broker.State()
				if came := int(s.Range(consumequeue.Key{Topic: s.Topic("T").ID}).Max); came != due || due < 64 {
					t.Errorf("%d of %d messages were delivered", came, due)
				}
				g.send(0, "T", 0, "", "x", protocol.Success)
			})
		})
	}
}

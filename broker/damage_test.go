package broker

import (
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// rot flips a bit in the body of the message at a queue offset of a topic, queue 0, in the log of member i.
func (g *testGroup) rot(i int, topic string, at offset.Queue) {
	g.t.Helper()
	m := g.members[i]
	s := m.broker.State()
	units, err := s.Units(nil, consumequeue.Key{Topic: s.Topic(topic).ID}, at, 1)
	if err != nil || len(units) != 1 {
		g.t.Fatal(units, err)
	}
	g.rotAt(i, units[0].Position+offset.Physical(units[0].Size)-20)
}

// rotAt flips a bit at a position of the log of member i.
func (g *testGroup) rotAt(i int, pos offset.Physical) {
	g.t.Helper()
	m := g.members[i]
	names, err := m.fs.List("/data/commitlog")
	if err != nil {
		g.t.Fatal(err)
	}
	name, first := "", int64(0)
	for _, n := range names {
		var from int64
		if _, err := fmt.Sscanf(n, "%020d", &from); err == nil && len(n) == 20 && offset.Physical(from) <= pos {
			name, first = n, from
		}
	}
	if err := m.fs.FlipBit(path.Join("/data/commitlog", name), (commitlog.SegmentHeaderSize+int64(pos)-first)*8); err != nil {
		g.t.Fatal(err)
	}
}

// TestRL6_BadRecordGoesToNobody: if nobody has a copy, a follower sends its reader to the leader, and a leader answers an error and hands
// over; both leave.
func TestRL6_BadRecordGoesToNobody(t *testing.T) {
	for _, leads := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newTestGroup(t, 3, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 })
			leader := g.leader()
			for i := range 50 {
				g.send(leader, "T", 0, "", fmt.Sprintf("message %02d %s", i, strings.Repeat("x", 200)), protocol.Success)
			}
			victim := leader
			if !leads {
				victim = (leader + 1) % 3
			}
			g.drain(leader, "T", 0)
			g.alike()
			g.pass(5 * time.Second) // nobody keeps what was read
			for i := range g.members {
				g.rot(i, "T", 7)
			}
			resp, all := g.pulled(victim, pullFields("drain", "T", 0, 7))
			switch {
			case len(all) > 0:
				t.Errorf("the bad message was answered with %d messages", len(all))
			case leads && resp.Code != protocol.SystemError:
				t.Errorf("from a leader: %d %s", resp.Code, resp.Remark)
			case !leads && (resp.Code != protocol.PullRetryImmediately || number(t, resp, "nextBeginOffset") != 7 || number(t, resp, "suggestWhichBrokerId") != 0):
				t.Errorf("from a follower: %d %s", resp.Code, resp.Remark)
			}
			m := g.members[victim]
			err := <-m.done
			if !errors.Is(err, raftlog.ErrQuarantined) {
				t.Errorf("the member ended with %v", err)
			}
			m.cancel = nil
			now := g.leader()
			if now == victim {
				t.Fatal("the damaged member leads")
			}
			g.send(now, "T", 0, "", "after", protocol.Success)
			g.rot(now, "T", 7) // back
			if all := g.drain(now, "T", 0); len(all) != 51 || !strings.HasPrefix(string(all[7].Body), "message 07 ") {
				t.Errorf("%d messages from the new leader", len(all))
			}
		})
	}
}

func TestDamageOnAllMembersNeedsNoOperator(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 })
		leader := g.leader()
		body := func(i int) string { return fmt.Sprintf("message %02d %s", i, strings.Repeat("x", 200)) }
		for i := range 90 {
			g.send(leader, "T", 0, "", body(i), protocol.Success)
		}
		g.drain(leader, "T", 0)
		g.alike()
		g.pass(5 * time.Second) // nobody keeps what was read

		for i := range g.members {
			for _, at := range []int{7 + i, 30 + i, 30 + (i+1)%3, 60 + 10*i} {
				g.rot(i, "T", offset.Queue(at))
			}
		}
		for i := range g.members {
			for at := 0; at < 90; {
				resp, all := g.pulled(i, pullFields("drain", "T", 0, int64(at)))
				if len(all) == 0 {
					t.Fatalf("member %d at offset %d: %d %s", i, at, resp.Code, resp.Remark)
				}
				for _, m := range all {
					if string(m.Body) != body(at) {
						t.Fatalf("member %d at offset %d: %q", i, at, m.Body)
					}
					at++
				}
			}
		}

		g.pass(5 * time.Second)
		g.alike()
		repairs := map[string]int{}
		for _, e := range g.members[leader].broker.State().Events(0) {
			if e.Kind == EventRepaired {
				repairs[e.Node]++
			}
		}
		for _, m := range g.members {
			if counted := m.broker.member.Load().events.Repairs(); repairs[m.name] < 3 || int(counted) != repairs[m.name] {
				t.Errorf("%s has %d events of repairs, and counts %d", m.name, repairs[m.name], counted)
			}
		}
		if g.leader() != leader {
			t.Error("the leader has changed")
		}
	})
}

// The block of a quiet queue may cover hours of log.
func TestReadersOfABlockInSlowRepairGoToAnotherMember(t *testing.T) {
	for _, leads := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			g := newTestGroup(t, 3, nil)
			leader := g.leader()
			for range 3500 { // so many that the queue has a file
				g.send(leader, "T", 0, "", "x", protocol.Success)
			}
			g.drain(leader, "T", 0)
			g.pass(time.Minute)
			victim := leader
			if !leads {
				victim = (leader + 1) % 3
			}
			m := g.members[victim]
			if err := m.fs.FlipBit(fmt.Sprintf("/data/consumequeue/%d/0/%020d", m.broker.State().Topic("T").ID, 0), 333); err != nil {
				t.Fatal(err)
			}
			_, release := m.fs.Hang(func(op vfs.Op) bool { return op.Kind == vfs.OpWrite && strings.Contains(op.Path, "consumequeue/") })
			defer release()

			resp, _ := g.pulled(victim, pullFields("drain", "T", 0, 7))
			if !leads && (resp.Code != protocol.PullRetryImmediately || number(t, resp, "suggestWhichBrokerId") != 0) {
				t.Errorf("from a follower: %d %s", resp.Code, resp.Remark)
			}
			g.pass(time.Second)
			if g.leader() == victim {
				t.Error("the member leads")
			}
			if resp, all := g.pulled(g.leader(), pullFields("drain", "T", 0, 7)); len(all) == 0 {
				t.Errorf("from the leader: %d %s", resp.Code, resp.Remark)
			}
		})
	}
}

// TestADamagedMessageOfAGroupOfOne: nobody has a copy. Consumers stop before the message, and an administrator can have them go on behind it.
func TestADamagedMessageOfAGroupOfOne(t *testing.T) {
	one(t, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 }, func(t *testing.T, g *testGroup) {
		for i := range 50 {
			g.send(0, "T", 0, "", fmt.Sprintf("message %02d %s", i, strings.Repeat("x", 200)), protocol.Success)
		}
		g.drain(0, "T", 0)
		g.pass(5 * time.Second) // nobody keeps what was read
		g.rot(0, "T", 7)
		if _, all := g.pulled(0, pullFields("g", "T", 0, 0)); len(all) != 7 {
			t.Errorf("%d messages came before the damaged one, want 7", len(all))
		}
		if resp, _ := g.pulled(0, pullFields("g", "T", 0, 7)); resp.Code != protocol.SystemError || !strings.Contains(resp.Remark, "damaged") {
			t.Errorf("the damaged message: %d %s", resp.Code, resp.Remark)
		}
		if _, all := g.pulled(0, pullFields("g", "T", 0, 8, "maxMsgNums", 50)); len(all) != 42 {
			t.Errorf("%d messages came after the damaged one, want 42", len(all))
		}
	})
}

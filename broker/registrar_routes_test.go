package broker

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/pull"
	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const balancer = "10.0.9.9:10911"

// behindOne gives all members of a test the address of a balancer.
func behindOne(o *Options) {
	o.Advertise = balancer
	o.Advertised = map[string]string{"n0": balancer, "n1": balancer, "n2": balancer}
}

// threeBehindOne is three for a group with one address.
func threeBehindOne(t *testing.T, test func(t *testing.T, g *testGroup, leader int)) {
	t.Helper()
	threeWith(t, behindOne, test)
}

// threeWith is three for a group with other options.
func threeWith(t *testing.T, change func(*Options), test func(t *testing.T, g *testGroup, leader int)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 3, change)
		leader := g.leader()
		g.eventually("followers", func() bool {
			return g.members[(leader+1)%3].broker.Status().Serving && g.members[(leader+2)%3].broker.Status().Serving
		})
		test(t, g, leader)
	})
}

// TestOneAddressAtANameServerOfAnotherMake: RocketMQ's takes an address for one broker, so the leader alone may speak
// for it.
func TestOneAddressAtANameServerOfAnotherMake(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		stays := func(when string) {
			t.Helper()
			g.eventually(when, func() bool { return g.names.id(balancer) == "0" })
			for range 50 {
				g.pass(time.Second)
				if id := g.names.id(balancer); id != "0" {
					t.Fatalf("%s: registered as %q", when, id)
				}
			}
		}
		stays("at the start")
		g.stop(leader)
		next := g.leader(leader)
		stays("after a planned stop")
		g.start(leader)
		g.eventually("the member that was stopped", func() bool { return g.members[leader].broker.Status().Serving })
		g.kill(next)
		g.leader(next)
		stays("after a kill")
	})
}

// TestAMemberThatIsCutOff sends consumers away at once. Behind a balancer they have no other address, and would come
// back thousands of times a second: there they wait, and go on when the member has a leader again.
func TestAMemberThatIsCutOff(t *testing.T) {
	addresses := func(t *testing.T, test func(*testing.T, *testGroup, int)) {
		withDoors(t, func(g *testGroup, leader int) { test(g.t, g, leader) })
	}
	for name, run := range map[string]func(*testing.T, func(*testing.T, *testGroup, int)){"addresses": addresses, "balancer": threeBehindOne} {
		t.Run(name, func(t *testing.T) {
			run(t, func(t *testing.T, g *testGroup, leader int) {
				g.send(leader, "T", 0, "", "x", protocol.Success)
				g.pulled(leader, pullFields("g", "T", 0, 0))
				g.alike()
				follower := (leader + 1) % 3
				for i := range g.members {
					if i != follower {
						g.net.Cut(g.members[follower].name, g.members[i].name)
					}
				}
				g.pass(10 * time.Second)
				time.AfterFunc(20*time.Second, g.net.HealAll)
				began, pulls, code, from := time.Now(), 0, int32(0), int64(0)
				if name == "addresses" {
					from = number(t, g.call(leader, 30, fields("topic", "T", "queueId", 0), nil), "offset") // where a pull may wait
				}
				for again := true; again; again = name == "balancer" && code != protocol.Success && pulls < 20 {
					code = g.call(follower, 11, pullFields("g", "T", 0, from, "sysFlag", protocol.PullSuspend|protocol.PullSubscription), nil).Code
					pulls++
				}
				took := time.Since(began)
				redirectedInTime := code == protocol.PullRetryImmediately && took <= 2*pull.FollowerWait
				if (name == "balancer" && code != protocol.Success) || (name == "addresses" && !redirectedInTime) {
					t.Errorf("after %d pulls and %v the last answer is %d", pulls, took, code)
				}
			})
		})
	}
}

// TestAPullAtAMemberWhoseDiskHangs goes to the leader when the member has learnt nothing for a while.
func TestAPullAtAMemberWhoseDiskHangs(t *testing.T) {
	threeBehindOne(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "", "x", protocol.Success)
		g.pulled(leader, pullFields("g", "T", 0, 0))
		g.commit(leader, 1, protocol.Success) // without an offset, the pull would be forwarded at once
		g.alike()
		follower := (leader + 1) % 3
		var hangs atomic.Bool
		hangs.Store(true)
		time.AfterFunc(25*time.Second, func() { hangs.Store(false) })
		g.members[follower].fs.AddHook(func(op *vfs.Op) error {
			for hangs.Load() && op.Kind == vfs.OpSync {
				time.Sleep(100 * time.Millisecond)
			}
			return nil
		})
		g.send(leader, "T", 0, "", "y", protocol.Success)
		began := time.Now()
		for code := int32(-1); code != protocol.Success; {
			code = g.call(follower, 11, pullFields("g", "T", 0, 1, "sysFlag", protocol.PullSuspend|protocol.PullSubscription), nil).Code
		}
		if took := time.Since(began); took > replica.LeaderContactMax+pull.RecheckInterval+time.Second {
			t.Errorf("the message came after %v", took)
		}
	})
}

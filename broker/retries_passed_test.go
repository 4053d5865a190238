package broker

import (
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestASendThatItsRetryOvertakes: a send is on its way from a follower to the leader when its client sends it again, which is faster.
func TestASendThatItsRetryOvertakes(t *testing.T) {
	const way = 50 * time.Millisecond
	for name, tt := range map[string]struct {
		ends  func(g *testGroup, follower int) // nil: the first is answered, too
		again int                              // member beyond the leader
		want  int
	}{
		"the follower dies, then to the leader":         {(*testGroup).kill, 0, 1},
		"the follower dies, then to the other":          {(*testGroup).kill, 2, 1},
		"the client leaves the follower":                {(*testGroup).leaves, 0, 1},
		"an application means both, and waits for both": {nil, 0, 2},
	} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				follower := (leader + 1) % 3
				for i := range 3 {
					single(unique("0"), "streams are open").at(g, i)
				}
				g.pass(5 * time.Second)
				before, a := g.stored(leader), single(unique("A"), "x")
				g.net.SetLatency(g.members[follower].name, g.members[leader].name, way)
				first := make(chan bool, 1)
				go func() {
					resp, err := g.try(follower, a.code, sendFields("T", a.queue, a.props), a.body)
					first <- err == nil && resp.Code == protocol.Success
				}()
				g.pass(way / 10)
				if tt.ends != nil {
					tt.ends(g, follower)
				}
				a.to(2).at(g, (leader+tt.again)%3)
				if answered := <-first; answered != (tt.ends == nil) {
					t.Errorf("the first is answered: %v", answered)
				}
				g.pass(time.Second)
				if n := g.stored(leader) - before; n != tt.want {
					t.Errorf("%d messages, want %d", n, tt.want)
				}
				a.at(g, leader)
				if n := g.stored(leader) - before; n != tt.want+1 {
					t.Errorf("%d messages with one that was sent on purpose, want %d", n, tt.want+1)
				}
			})
		})
	}
}

// TestOneMessageObjectThroughAllMembers: threads of an application send one message object again and again. Some ways are longer, so sends overtake each other, and none
// is kept waiting for that.
func TestOneMessageObjectThroughAllMembers(t *testing.T) {
	const threads, each, way = 20, 60, 2 * time.Millisecond
	threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
		for i := range 3 {
			single(unique("0"), "streams are open").at(g, i)
			g.net.SetLatency(g.members[i].name, g.members[(i+1)%3].name, way)
		}
		before := g.stored(leader)
		var all sync.WaitGroup
		for thread := range threads {
			all.Go(func() {
				for n := range each {
					began := time.Now()
					single(unique("A"), "x").at(g, (thread+n)%3)
					if took := time.Since(began); took >= overtakenFor/2 {
						t.Errorf("a send took %v", took)
					}
					g.pass(time.Duration(thread%10) * time.Millisecond / 10)
				}
			})
		}
		all.Wait()
		if n := g.stored(leader) - before; n != threads*each {
			t.Errorf("%d messages, %d were sent", n, threads*each)
		}
	})
}

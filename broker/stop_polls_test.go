package broker

import (
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Stock consumers repeat a long poll at once unless it fails, and some do not notice that its connection has closed.
func TestAStoppingMemberLeavesNoLongPollOpen(t *testing.T) {
	check := func(t *testing.T, g *testGroup, leader, stopped int) {
		g.send(leader, "T", 0, "", "first", protocol.Success)
		suspend := protocol.PullSubscription | protocol.PullSuspend
		var consumers sync.WaitGroup
		for code, ext := range map[int32]protocol.Fields{
			protocol.CodePullMessage:     pullFields("push", "T", 0, 1, "sysFlag", suspend),
			protocol.CodeLitePullMessage: pullFields("lite", "T", 0, 1, "sysFlag", suspend),
			protocol.CodePopMessage:      popFields("pop", "T", "pollTime", 20_000, "invisibleTime", 60_000),
		} {
			consumers.Go(func() {
				for {
					resp, err := g.try(stopped, code, ext, nil)
					if err != nil {
						t.Errorf("request %d got no response: %v", code, err)
					}
					if err != nil || resp.Code == protocol.ServiceNotAvailable {
						return
					}
					<-time.After(50 * time.Millisecond) // a slow network
				}
			})
		}
		g.pass(3 * time.Second)
		began := time.Now()
		g.stop(stopped)
		if took := time.Since(began); took >= drainMax {
			t.Errorf("the stop took %v", took)
		}
		consumers.Wait()
	}
	for name, change := range map[string]func(*Options){"one address": behindOne, "own addresses": func(*Options) {}} {
		for after, role := range []string{"leader", "follower"} {
			t.Run(fmt.Sprint(role, " with ", name), func(t *testing.T) {
				threeWith(t, change, func(t *testing.T, g *testGroup, leader int) { check(t, g, leader, (leader+after)%3) })
			})
		}
	}
	t.Run("leader without a successor", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			g := newTestGroup(t, 1, func(*Options) {})
			check(t, g, g.leader(), 0)
		})
	})
}

// The consumer repeats its pulls after 3 s, and must not find the connection still open then.
func TestAnErrorThatIsKeptFromAGoClientDelaysNoStop(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		list := &remoting.Command{Code: protocol.CodeGetConsumerListByGroup, Language: protocol.Go, Version: 317, Ext: fields("consumerGroup", "G")}
		outcome := make(chan error, 1)
		g.client.Go(g.members[0].addr(), list, time.Minute, func(_ *remoting.Command, err error) { outcome <- err })
		g.pass(500 * time.Millisecond)

		began := time.Now()
		g.stop(0)
		if err := <-outcome; err == nil || time.Since(began) > 2*time.Second {
			t.Errorf("the stop took %v, and the request ended with %v", time.Since(began), err)
		}
	})
}

package raftlog

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// TestALeaseNeedsAMajorityOfTheVoters: the leader counts as one of them only while it has a vote itself, which it has
// not while its own demotion or removal is on its way.
func TestALeaseNeedsAMajorityOfTheVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for voters := 1; voters <= 5; voters++ {
			for _, self := range []bool{true, false} {
				others := voters
				if self {
					others--
				}
				for answer := 0; answer <= others; answer++ {
					servers := []raft.Server{ServerID("self").server(raft.Nonvoter)}
					if self {
						servers[0].Suffrage = raft.Voter
					}
					acked := map[ServerID]time.Time{}
					for i := range others {
						id := ServerID(fmt.Sprint("n", i))
						servers = append(servers, id.server(raft.Voter))
					}
					l := newLease(time.Second, "self", func() []raft.Server { return servers }, func(id ServerID, term uint64) time.Time { return acked[id] })
					l.lead(true, 7)
					confirmed := false
					l.confirm(func(leads bool) { confirmed = leads })
					time.Sleep(time.Millisecond)
					for i := range answer {
						acked[ServerID(fmt.Sprint("n", i))] = time.Now()
						l.answered(7)
					}
					have := answer
					if self {
						have++
					}
					if want := have > voters/2; l.valid() != want || confirmed != want {
						t.Errorf("%d of %d voters, the leader being one: %v; lease %v, confirmed %v", have, voters, self, l.valid(), confirmed)
					}
				}
			}
		}
	})
}

// TestALeaderUnderLoadSeldomLooksWhoVotes: each of its many answers would copy the configuration.
func TestALeaderUnderLoadSeldomLooksWhoVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		looks := 0
		servers := func() []raft.Server {
			looks++
			return []raft.Server{ServerID("self").server(raft.Voter), ServerID("a").server(raft.Voter), ServerID("b").server(raft.Voter)}
		}
		l := newLease(time.Second, "self", servers, func(ServerID, uint64) time.Time { return time.Now() })
		l.lead(true, 7)
		for range 10_000 {
			time.Sleep(100 * time.Microsecond)
			l.answered(7)
			if !l.valid() {
				t.Fatal("the lease has ended")
			}
		}
		if looks > 40 {
			t.Errorf("it looked %d times in a second", looks)
		}
	})
}

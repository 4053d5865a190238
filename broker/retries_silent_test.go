package broker

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The tests of this file cut links between clients and members without a word, in bubbles of testing/synctest.

// TestARetryAfterALinkIsCut: the answer to a send is on its way when the link is cut. The client gives up, and sends again through another member.
func TestARetryAfterALinkIsCut(t *testing.T) {
	race.SkipSlow(t)
	oneWay := func(g *testGroup, member string) { g.net.CutOneWay(member, "other") }
	bothWays := func(g *testGroup, member string) { g.net.Cut(member, "other") }
	for name, tt := range map[string]struct {
		through, again int // members beyond the leader
		cut            func(g *testGroup, member string)
		next           int // who leads when the send comes again
		after          time.Duration
	}{
		"to the leader, then a follower":                         {through: 0, again: 1, cut: bothWays},
		"to a follower, then the leader":                         {through: 1, again: 0, cut: bothWays},
		"to a follower, then the other":                          {through: 1, again: 2, cut: bothWays},
		"from the leader only":                                   {through: 0, again: 1, cut: oneWay},
		"from a follower only":                                   {through: 1, again: 0, cut: oneWay},
		"to the leader, which hands over at once":                {through: 0, again: 1, cut: bothWays, next: 1, after: 100 * time.Millisecond},
		"to the leader, which hands over later":                  {through: 0, again: 1, cut: bothWays, next: 1, after: 2500 * time.Millisecond},
		"to a follower, when the leader hands over at once":      {through: 1, again: 0, cut: bothWays, next: 2, after: 100 * time.Millisecond},
		"to a follower, when the leader hands over later":        {through: 1, again: 0, cut: bothWays, next: 2, after: 2500 * time.Millisecond},
		"to a follower, which leads before the send comes again": {through: 1, again: 0, cut: bothWays, next: 1, after: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				for i := range 3 {
					single(unique(fmt.Sprint(i)), "T is there, and streams are open").at(g, i)
				}
				g.pass(5 * time.Second)
				through := g.members[(leader+tt.through)%3]
				client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
				defer client.Close()
				send := func(a attempt) (*remoting.Command, error) {
					ctx, cancel := context.WithTimeout(t.Context(), clientTimeout)
					defer cancel()
					return client.Invoke(ctx, through.addr(), &remoting.Command{Code: a.code, Version: 401, Ext: sendFields("T", a.queue, a.props), Body: a.body})
				}
				if resp, err := send(single(unique("0"), "an old one")); err != nil || resp.Code != protocol.Success {
					t.Fatal(err)
				}
				g.pass(30 * time.Second) // it is forgotten
				meant := single(unique("B"), "sent twice")
				if resp, err := send(meant); err != nil || resp.Code != protocol.Success {
					t.Fatal(err)
				}
				g.pass(3 * time.Second)
				before, a := g.stored(leader), single(unique("A"), "x")
				g.net.SetLatency(through.name, "other", 5*time.Millisecond)
				time.AfterFunc(7*time.Millisecond, func() { tt.cut(g, through.name) })
				var beside sync.WaitGroup
				defer beside.Wait()
				if tt.after > 0 {
					beside.Go(func() {
						g.pass(tt.after)
						g.handOver(leader, (leader+tt.next)%3)
					})
				}
				if _, err := send(a); err == nil {
					t.Fatal("the answer arrived")
				}
				again := a.to(2).at(g, (leader+tt.again)%3)
				if n := g.stored((leader+tt.next)%3) - before; n != 1 {
					t.Errorf("%d messages, the retry is at %s", n, again)
				}
				if third := a.at(g, leader); third == again {
					t.Error("sent again after an answer, it is not stored")
				}
				meant.at(g, leader)
				if n := g.stored((leader+tt.next)%3) - before; n != 3 {
					t.Errorf("%d messages of 3", n)
				}
				g.net.HealAll()
			})
		})
	}
}

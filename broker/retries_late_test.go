package broker

import (
	"context"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// born is a as its client sends it now.
func (a attempt) born() attempt {
	a.more = append(a.more, "g", time.Now().UnixMilli())
	return a
}

// TestASendThatIsDeliveredLate: a link is cut while a send is on it, and heals after its client has given up and sent again.
func TestASendThatIsDeliveredLate(t *testing.T) {
	for name, tt := range map[string]struct {
		through int           // beyond the leader
		again   []int         // where it is sent again after each clientTimeout; through the cut link, if that is the same
		heals   time.Duration // after the last of them
	}{
		"to the leader, and again to a follower":     {0, []int{1}, time.Second},
		"to a follower, and again to the leader":     {1, []int{0}, time.Second},
		"to a follower, and again to the other":      {1, []int{2}, 10 * time.Second},
		"to the leader, and again over the same":     {0, []int{0}, 2800 * time.Millisecond},
		"to a follower, and again over the same":     {1, []int{1}, 2800 * time.Millisecond},
		"to a follower, over the same, to the other": {1, []int{1, 2}, time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			threeKnown(t, func(t *testing.T, g *testGroup, leader int) {
				for i := range 3 {
					single(unique("0"), "T is there, and streams are open").at(g, i)
				}
				client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
				defer client.Close()
				send := func(a attempt, beyond int) error {
					a = a.born()
					ctx, cancel := context.WithTimeout(t.Context(), clientTimeout)
					defer cancel()
					_, err := client.Invoke(ctx, g.members[(leader+beyond)%3].addr(), &remoting.Command{Code: a.code, Version: 401, Ext: sendFields("T", a.queue, a.props, a.more...), Body: a.body})
					return err
				}
				for i := range 3 {
					if err := send(single(unique("1"), "connections are open"), i); err != nil {
						t.Fatal(err)
					}
				}
				g.pass(time.Minute)
				before, a, cut := g.stored(leader), single(unique("A"), "x"), g.members[(leader+tt.through)%3].name
				g.net.Cut("other", cut)
				if err := send(a, tt.through); err == nil {
					t.Fatal("it was answered")
				}
				for i, beyond := range tt.again {
					if i == len(tt.again)-1 {
						time.AfterFunc(tt.heals, func() { g.net.HealAll() })
					}
					if err := send(a.to(2), beyond); (err == nil) != (beyond != tt.through || i == len(tt.again)-1) {
						t.Errorf("attempt %d: %v", i+2, err)
					}
				}
				g.pass(2 * time.Second)
				if n := g.stored(leader) - before; n != 1 {
					t.Errorf("%d messages", n)
				}
				if resp := g.call(leader, a.code, sendFields("T", a.queue, a.props), a.body); resp.Code != protocol.Success || g.stored(leader)-before != 2 {
					t.Errorf("sent again on purpose, it is not stored: %d", resp.Code)
				}
			})
		})
	}
}

// TestDelaysOfAConnection: clocks differ, are set anew and take turns, ways are short and long; only a send that takes much longer than the others is overdue.
func TestDelaysOfAConnection(t *testing.T) {
	c, began := &connection{}, time.Now()
	for _, tt := range []struct {
		what        string
		at          time.Duration
		ahead, took time.Duration // the client's clock, the way
		want        time.Duration
	}{
		{"the first", 0, time.Hour, 20 * time.Millisecond, 0},
		{"a shorter way", time.Second, time.Hour, 5 * time.Millisecond, 0},
		{"a longer way", 2 * time.Second, time.Hour, 50 * time.Millisecond, 45 * time.Millisecond},
		{"after a pause, and late", time.Minute, time.Hour, 5 * time.Second, 4995 * time.Millisecond},
		{"the next with it", time.Minute, time.Hour, 3 * time.Second, 2995 * time.Millisecond},
		{"as usual", 61 * time.Second, time.Hour, 10 * time.Millisecond, 5 * time.Millisecond},
		{"the clock goes back", 62 * time.Second, 0, 10 * time.Millisecond, 0},
		{"it stays there", 75 * time.Second, 0, 30 * time.Millisecond, 20 * time.Millisecond},
		{"the clock goes on", 76 * time.Second, time.Minute, 10 * time.Millisecond, 0},
		{"a proxy sends for one whose clock is behind", 77 * time.Second, -time.Minute, 10 * time.Millisecond, 0},
		{"and for one whose clock is right", 78 * time.Second, 0, 10 * time.Millisecond, 0},
		{"and for the first again", 79 * time.Second, -time.Minute, 40 * time.Millisecond, 0},
		{"which is late", 90 * time.Second, -time.Minute, 5 * time.Second, 4960 * time.Millisecond},
	} {
		received := began.Add(tt.at)
		if got := c.delay(received.Add(tt.ahead-tt.took).UnixMilli(), received); (got - tt.want).Abs() > time.Millisecond {
			t.Errorf("%s: %v, want %v", tt.what, got, tt.want)
		}
	}
}

package sim

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/raftlog"
)

// withdraw drains a member until the function that it returns is called.
func (c *Cluster) withdraw(name string) (undo func()) {
	ctx, cancel := context.WithCancel(context.Background())
	b := c.member(name).proc.broker
	var wg sync.WaitGroup
	wg.Go(func() { b.Withdraw(ctx) })
	return func() { cancel(); wg.Wait() }
}

// toldSafe returns which of the members hear within two seconds that they can be stopped. They all ask at once, again
// and again.
func (c *Cluster) toldSafe(names ...string) (safe []string) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, name := range names {
		b := c.member(name).proc.broker
		wg.Go(func() {
			tick := time.NewTicker(50 * time.Millisecond)
			defer tick.Stop()
			for end := time.Now().Add(2 * time.Second); time.Now().Before(end); <-tick.C {
				if b.ConfirmStop(context.Background()) == nil {
					mu.Lock()
					defer mu.Unlock()
					safe = append(safe, name)
					return
				}
			}
		})
	}
	wg.Wait()
	return safe
}

func TestOnlyAMinorityCanBeStopped(t *testing.T) {
	for _, members := range []int{3, 5} {
		t.Run(fmt.Sprint(members, " members"), func(t *testing.T) {
			quietBubble(t, func(t *testing.T, c *Cluster) {
				spare := members / 2
				names := append([]string{c.Leader()}, c.Followers()[:spare]...)
				var undo []func()
				for _, name := range names {
					undo = append(undo, c.withdraw(name))
					defer undo[len(undo)-1]()
				}
				if safe := c.toldSafe(names...); len(safe) > spare {
					t.Errorf("drained at the same moment, %v can be stopped", safe)
				}

				undo[spare]()
				drained, last := names[:spare], names[spare]
				if safe := c.toldSafe(drained...); len(safe) != spare {
					t.Errorf("of %v only %v can be stopped", drained, safe)
				}
				leader := c.member(c.Leader()).node()
				for what, change := range map[string]func(context.Context, string) error{"without": leader.ConfirmWithout,
					"remove": leader.RemoveMember, "demote": leader.DemoteMember} {
					if err := change(context.Background(), last); !errors.Is(err, raftlog.ErrNoMajority) {
						t.Errorf("%s %s while %v are drained: %v", what, last, drained, err)
					}
				}
				defer c.withdraw(last)()
				if safe := c.toldSafe(last); len(safe) > 0 {
					t.Errorf("%s can be stopped after %v", last, drained)
				}
			}, Members(members))
		})
	}
}

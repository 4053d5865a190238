package process

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/console"
)

// drain keeps the members of a process away from clients until the process is stopped, or the drain taken back. It
// lasts no longer than the process.
type drain struct {
	members *members
	linger  time.Duration // how long clients may still have an address that left the routes

	changing sync.Mutex // held while it begins or ends
	mu       struct {
		sync.Mutex
		since time.Time // zero: there is none
	}
	withdraw func(*member)
	end      func()
}

// include extends a drain, if there is one, to a member that has just been added.
func (d *drain) include(m *member) {
	d.changing.Lock()
	defer d.changing.Unlock()
	if !d.began().IsZero() {
		d.withdraw(m)
	}
}

// Drain begins; a second call changes nothing.
func (d *drain) Drain() {
	d.changing.Lock()
	defer d.changing.Unlock()
	if !d.began().IsZero() {
		return
	}
	d.members.process.logger.Info("drained: transferring leadership and releasing clients")
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	d.withdraw = func(m *member) { wg.Go(func() { m.withdrawal.hold(ctx, m) }) }
	for _, m := range d.members.list() {
		d.withdraw(m)
	}
	d.end = func() {
		cancel()
		wg.Wait()
	}
	d.note(time.Now())
}

// Undrain ends it.
func (d *drain) Undrain() {
	d.changing.Lock()
	defer d.changing.Unlock()
	if d.began().IsZero() {
		return
	}
	d.end()
	d.note(time.Time{})
	d.members.process.logger.Info("no longer drained; the members are back in service")
}

func (d *drain) note(since time.Time) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.since = since
}

func (d *drain) began() time.Time {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.since
}

// left returns how much longer clients may still use the address of a stopping member. They refresh their routes within
// linger.
func (d *drain) left(b *broker.Broker) time.Duration {
	began := d.began()
	if began.IsZero() {
		return d.linger
	}
	since, still := b.LeftRoutes()
	return leftOf(d.linger, began, since, still)
}

func leftOf(linger time.Duration, began, since time.Time, still []string) time.Duration {
	if len(still) > 0 {
		return linger
	}
	if since.Before(began) { // there is no NameServer
		since = began
	}
	return max(linger-time.Since(since), 0)
}

// Drained says what the drain waits for.
func (d *drain) Drained() console.Drain {
	s := console.Drain{Since: d.began(), Waits: []string{}}
	if s.Since.IsZero() {
		return s
	}
	for _, b := range d.members.running() {
		_, still := b.LeftRoutes()
		s.Waits = append(s.Waits, waitsFor(b.Status(), still)...)
		if n, left := b.Connected(), d.left(b); n > 0 && left > 0 {
			s.Waits = append(s.Waits, fmt.Sprintf("client connections to %s: %d; all clients will have refreshed their routes in %v",
				b.Status().Name, n, left.Round(time.Second)))
		}
	}
	for _, b := range d.members.running() {
		if len(s.Waits) > 0 {
			break // the leader's word must be the last thing that is checked, and costs a round trip
		}
		if err := b.ConfirmStop(context.Background()); err != nil {
			s.Waits = append(s.Waits, fmt.Sprintf("%s may lose its majority without this node: %v", b.Status().Name, err))
		}
	}
	s.Safe = len(s.Waits) == 0
	return s
}

// waitsFor returns the reasons, other than its clients, why a member cannot stop yet. still lists the NameServers that
// may have it in their routes.
func waitsFor(st broker.Status, still []string) []string {
	switch {
	case !st.Recovered:
		return nil // nobody uses it yet
	case st.Raft.State == "leader":
		return []string{"it leads " + st.Name + ", and no other member has taken over yet"}
	case st.Raft.Leader == "":
		return []string{st.Name + " has no leader"}
	}
	var waits []string
	for _, address := range still {
		wait := "NameServer " + address + " still lists the node in the routes of " + st.Name
		if result := st.NameServers[address]; result != "ok" {
			wait = "NameServer " + address + " may still list the node in the routes of " + st.Name + ": " + result
		}
		waits = append(waits, wait)
	}
	return waits
}

package v5

import (
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"time"
)

// participant is a client that both sends and consumes while the leader dies.
type participant struct {
	*driver
	group  string
	fields o         // further fields of its sends
	lite   *liteLoad // may be nil
}

// The leader dies under load: every acknowledged message is delivered, and none twice; lite topics keep their order.
// The node is started again before the other tests run.
func TestLeaderDies(t *testing.T) {
	topic := cluster.topic(t, 8)
	all := startParticipants(t, topic)
	want := sendAcrossKill(t, all, topic)

	t.Parallel() // a message whose delivery was lost with the leader comes again after a minute
	for _, p := range all {
		eventually(t, func() error {
			if got := slices.Compact(bodies(p.got(p.group))); !slices.Equal(got, want) {
				return fmt.Errorf("%s client was given %d of %d messages", p.client, len(got), len(want))
			}
			return nil
		})
		p.lite.await(t)
	}
	for _, p := range all {
		ids := map[string]int{}
		for _, m := range p.got(p.group) {
			if ids[m.ID]++; ids[m.ID] > 1 {
				t.Errorf("%s client was given %s %d times", p.client, m.Body, ids[m.ID])
			}
		}
	}
}

// startParticipants starts a push consumer and a producer of each client, and of a Go client that reaches the brokers
// through "raftmq proxy".
func startParticipants(t *testing.T, topic string) (all []participant) {
	port, warmUp, parent := cluster.ports+ownProxyOffset, cluster.topic(t, 1), cluster.parentTopic(t)
	serveOwnProxy(t, port)
	var (
		mu       sync.Mutex
		starting sync.WaitGroup // the subtests overlap without t.Parallel, which would hold them until this test returns
	)
	start := func(name string, driverFor func(*testing.T) *driver) {
		starting.Go(func() {
			t.Run(name, func(t *testing.T) {
				p := participant{driver: driverFor(t), group: cluster.consumers(t)}
				p.must(t, "push", o{"group": p.group, "topic": topic, "filter": "*"})
				p.must(t, "send", o{"topic": warmUp, "body": "first"})
				p.lite = startLiteLoad(t, p.driver, parent)
				mu.Lock()
				defer mu.Unlock()
				all = append(all, p)
			})
		})
	}
	for _, client := range clients {
		start(client, func(t *testing.T) *driver { return driverOf(t, client) })
	}
	start("behind a proxy", func(sub *testing.T) *driver {
		d := ownDriver(sub, "go", loopback(port), application.ifAuthenticated())
		t.Cleanup(d.kill)
		return d
	})
	starting.Wait()
	if len(all) == 0 {
		t.Skip("no client is here")
	}
	return all
}

// sendAcrossKill sends messages before, while and after the leader is killed, and starts its node again. It returns
// their bodies, sorted.
func sendAcrossKill(t *testing.T, producers []participant, topic string) (sent []string) {
	const before, after, inFlightMax = 200, 400, 100
	leader := cluster.leader(t)
	pace := time.NewTicker(10 * time.Millisecond)
	defer pace.Stop()
	inFlight := make(chan struct{}, inFlightMax)
	var sending sync.WaitGroup
	send := func() {
		<-pace.C
		inFlight <- struct{}{}
		p, body := producers[len(sent)%len(producers)], fmt.Sprintf("message-%06d", len(sent))
		sent = append(sent, body)
		sending.Go(func() {
			defer func() { <-inFlight }()
			request := o{"topic": topic, "body": body}
			maps.Copy(request, p.fields)
			var err error
			for range 10 {
				if _, err = p.ask("send", request); err == nil || t.Failed() {
					return
				}
			}
			t.Errorf("%s client, send of %s: %v", p.client, body, err)
		})
	}

	stopLite := make(chan struct{})
	for _, p := range producers {
		if p.lite != nil {
			sending.Go(func() { p.lite.sendUntil(t, stopLite) })
		}
	}
	for range before {
		send()
	}
	killed := make(chan struct{}, 1)
	go func() {
		if out, err := cluster.raftmq("dev", "kill", leader.ID, "--dir", cluster.dir); err != nil {
			t.Errorf("raftmq dev kill: %v: %s", err, out)
		}
		killed <- struct{}{}
	}()
	for len(killed) == 0 {
		send()
	}
	for range after {
		send()
	}
	close(stopLite)
	sending.Wait()
	cluster.revive(t, leader)
	if t.Failed() {
		t.FailNow()
	}
	return sent
}

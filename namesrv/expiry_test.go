package namesrv

import (
	"net"
	"testing"
	"testing/synctest"
	"time"

	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/remoting"
)

// While nobody looks at the clock of a Server that does not run, its process stands still.
func TestAPauseTakesNobodyOutOfTheRoutes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, err := New(Options{Listener: &net.TCPListener{}})
		if err != nil {
			t.Fatal(err)
		}
		s.mu.started = s.clock.Now()
		register := func(r *registration) { s.mu.table.register(s.clock.Now(), r) }
		expect := func(what, want string) {
			t.Helper()
			if got := shown(s.mu.table); got != want {
				t.Errorf("%s: %s, want %s", what, got, want)
			}
		}
		register(reg("a:1", 0, 5, "T"))
		register(reg("b:1", 1, 5).with(onConn(2)))
		time.Sleep(time.Hour)
		s.expire()
		s.connClosed(2) // its broker has hung up meanwhile and comes back over another
		expect("after an hour's pause", "g{0:a:1 1:b:1} [T]")
		if s.readyLocked(s.clock.Now()) {
			t.Error("the pause counted as time in which brokers could have come")
		}
		for range 10 {
			time.Sleep(time.Second)
			register(reg("a:1", 0, 5, "T"))
			s.expire()
		}
		expect("awake for ten seconds, in which one was silent", "g{0:a:1} [T]")
		s.connClosed(1)
		expect("a connection ended long after the pause", "")
	})
}

// A client keeps the route that it is told for 30 s.
func TestARouteIsToldWhole(t *testing.T) {
	ready := func(b *bench, want bool) {
		b.t.Helper()
		if err := b.ns.Ready(); (err == nil) != want {
			b.t.Errorf("ready: %v, want %v", err, want)
		}
	}
	other := func(b *bench, c *remoting.Client) {
		b.ask(c, 103, registerBody(5, "T"), "brokerName", "h", "brokerAddr", "h:10911", "clusterName", "C", "haServerAddr",
			"h:1", "brokerId", "0", "raftmqTopics", "full")
	}
	bubble(t, Options{Groups: []string{"g", "h"}}, func(b *bench) {
		c := b.client("c")
		defer c.Close()
		b.register(c, "l:10911", 0, 5, "T")
		want(t, "one of two groups has come", b.ask(c, 105, nil, "topic", "T"), 1, "name server not ready")
		ready(b, false)
		other(b, c)
		want(t, "both have come", b.ask(c, 105, nil, "topic", "T"), 0, "h:10911")
		ready(b, true)
	})
	bubble(t, Options{Groups: []string{"g", "h"}}, func(b *bench) {
		c := b.client("c")
		defer c.Close()
		ready(b, false)
		b.register(c, "l:10911", 0, 5, "T")
		time.Sleep(returnTime)
		want(t, "the other is dead", b.ask(c, 105, nil, "topic", "T"), 0, "l:10911")
		want(t, "an unknown topic may be its own", b.ask(c, 105, nil, "topic", "U"), 1, "name server not ready")
		ready(b, true)
	})
	bubble(t, Options{}, func(b *bench) {
		c := b.client("c")
		defer c.Close()
		ready(b, false)
		b.register(c, "l:10911", 0, 5, "T")
		want(t, "nobody named the groups", b.ask(c, 105, nil, "topic", "T"), 0, "l:10911")
		ready(b, true)
	})
}

func TestANameServerAtANewAddressOutwaitsTheDNSCaches(t *testing.T) {
	for name, ends := range map[string]func(*bench, *remoting.Client){
		"the leader comes":         func(b *bench, c *remoting.Client) { b.register(c, "l:10911", 0, 5, "T") },
		"the broker group is lost": func(*bench, *remoting.Client) { time.Sleep(redialTime) },
	} {
		bubble(t, Options{Groups: []string{"g"}}, func(b *bench) {
			c := b.client("c")
			defer c.Close()
			time.Sleep(35 * time.Second)
			if b.ns.ReadyAtNewAddress() == nil {
				t.Errorf("it is ready before %s", name)
			}
			ends(b, c)
			if err := b.ns.ReadyAtNewAddress(); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

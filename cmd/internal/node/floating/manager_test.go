package floating

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/keyring"
)

func onLAN(t *testing.T, services []string, test func(*lan)) {
	synctest.Test(t, func(t *testing.T) { test(newLAN(t, services...)) })
}

var threeNodes = []string{"ab", "ab", "ab"}

// set returns a fault that changes a machine.
func set(change func(*machine)) func(*machine) {
	return func(m *machine) { m.lan.locked(func() { change(m) }) }
}

func cutOff(m *machine) { m.lan.net.Isolate(m.host()) }
func heal(m *machine)   { m.lan.net.HealAll() }

var faults = []struct {
	name       string
	begin, end func(*machine)
	within     time.Duration
}{
	{"stop", func(m *machine) { m.stop() }, (*machine).start, 10 * time.Millisecond},
	{"freeze", (*machine).freeze, (*machine).thaw, timeout + 2*tick},
	{"cut-off", cutOff, heal, timeout + 2*tick},
	{"link down", set(func(m *machine) { m.linkDown = true }), set(func(m *machine) { m.linkDown = false }), 2 * tick},
	{"no leader", set(func(m *machine) { m.unready = true }), set(func(m *machine) { m.unready = false }), 2*timeout + tick},
	{"netlink fails", set(func(m *machine) { m.addFails = true }), set(func(m *machine) { m.addFails = false }), timeout + 2*tick},
}

func TestAddressMovesAndReturns(t *testing.T) {
	for _, fault := range faults {
		t.Run(fault.name, func(t *testing.T) {
			onLAN(t, threeNodes, func(l *lan) {
				hanging, bystander := l.connect(0, 1, "0a"), l.connect(1, 1, "1a")
				l.pass(tick + tick/2)
				fault.begin(l.nodes[0])
				l.pass(fault.within)
				l.expectReset(hanging, true)
				moved := l.connect(0, 2, "1b")
				l.expect("1 1 2")
				l.expectReset(moved, false)
				if got := fmt.Sprint(l.nodes[2].manager.Status()[0]); got != "{10.0.0.20 0 [1]}" {
					l.t.Errorf("status: %s", got)
				}
				fault.end(l.nodes[0])
				l.expect("0 1 2")
				l.expectReset(moved, true)
				l.expectReset(bystander, false)
				l.connect(0, 1, "0a")
				if !slices.Equal(l.movesSoFar(), []string{"0>1", "0>0"}) {
					l.t.Errorf("events: %v", l.movesSoFar())
				}
			})
		})
	}
}

func TestNothingMovesWithoutNeed(t *testing.T) {
	for name, event := range map[string]func(*lan){
		"one link is cut": func(l *lan) { l.net.Cut(l.nodes[0].host(), l.nodes[1].host()) },
		"a short pause": func(l *lan) {
			l.nodes[0].freeze()
			time.AfterFunc(2*timeout/3, l.nodes[0].thaw)
		},
		"all pause together": func(l *lan) {
			for i, m := range l.nodes {
				m.freeze()
				time.AfterFunc(2*timeout+time.Duration(i)*tick, m.thaw)
			}
		},
		"all wait for a leader, and find it one by one": func(l *lan) {
			for i, m := range l.nodes {
				l.locked(func() { m.unready = true })
				time.AfterFunc(4*timeout+time.Duration(i)*timeout/2, func() { l.locked(func() { m.unready = false }) })
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			onLAN(t, threeNodes, func(l *lan) {
				c := l.connect(2, 1, "2a")
				event(l)
				l.expect("0 1 2")
				l.expectReset(c, false)
				if len(l.movesSoFar()) > 0 {
					l.t.Errorf("events: %v", l.movesSoFar())
				}
			})
		})
	}
}

func TestAddressStaysAwayFromANodeThatKeepsFailing(t *testing.T) {
	for _, fault := range faults[:5] { // a node that cannot add an address has a pause of its own
		t.Run(fault.name, func(t *testing.T) {
			onLAN(t, threeNodes, func(l *lan) {
				fail := func(times int, well time.Duration) (moves int) {
					before := len(l.movesSoFar())
					for range times {
						fault.begin(l.nodes[0])
						l.pass(3 * timeout)
						fault.end(l.nodes[0])
						l.pass(well)
					}
					return len(l.movesSoFar()) - before
				}
				if moves := fail(5, 3*timeout); moves != 1 {
					l.t.Errorf("the address moved %d times: %v", moves, l.movesSoFar())
				}
				l.expect("0 1 2")
				if restarts := fault.name == "stop"; !restarts && fail(6, 7*timeout) != 1 {
					l.t.Errorf("the probation did not grow: %v", l.movesSoFar())
				}
				l.expect("0 1 2")
			})
		})
	}
}

func TestOwnerOnProbationReplacesItsStandIn(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		l.nodes[0].stop()
		l.expect("1 1 2")
		l.nodes[0].start()
		l.pass(timeout)
		l.nodes[1].stop()
		l.pass(tick)
		l.connect(0, 1, "0a")
	})
}

func TestMinorityKeepsOnlyItsOwnAddress(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		l.nodes[0].stop()
		l.expect("1 1 2")
		l.nodes[2].stop()
		l.expect("- 1 -")
		l.nodes[2].start()
		l.expect("1 1 2")
		l.nodes[2].stop()
		l.nodes[1].stop()
		l.nodes[0].start()
		l.expect("0 - -")
		l.connect(0, 1, "0a")
	})
}

func TestClientsThatReachBothSidesStayWithTheMajority(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		l.locked(func() { l.nodes[0].segment, l.nodes[0].unready = 1, true })
		cutOff(l.nodes[0])
		l.expect("01 1 2")
		for range 2 * timeoutTicks {
			l.connect(0, 1, "1a")
			l.pass(tick)
		}
		l.locked(func() { l.nodes[0].segment, l.nodes[0].unready = 0, false })
		heal(l.nodes[0])
		l.expect("0 1 2")
		l.connect(0, 1, "0a")
	})
}

func TestRestartedNodeWaitsUntilItIsReady(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		l.nodes[0].stop()
		l.pass(tick)
		c := l.connect(0, 1, "1a")
		l.locked(func() { l.nodes[0].unready = true })
		l.nodes[0].start()
		l.expect("1 1 2")
		l.expectReset(c, false)
		if m := l.nodes[0].manager; !m.HasMoved(c.Local.Addr()) || m.HasMoved(c.Client.Addr()) || l.nodes[1].manager.HasMoved(c.Local.Addr()) {
			l.t.Error("HasMoved must be true only for a floating address that is elsewhere")
		}
	})
}

func TestStandInServesEveryPortOfTheOwner(t *testing.T) {
	onLAN(t, []string{"abc", "c", "ba", "a", "b"}, func(l *lan) {
		l.nodes[0].stop()
		l.expect("2 1 2 3 4")
		l.connect(0, 1, "2a") // the stand-in's own port 1 is that of b
		l.connect(2, 1, "2b")
		relayed := l.connect(0, 3, "1c")
		l.nodes[1].freeze()
		l.pass(timeout + 2*tick)
		l.expectReset(relayed, true)
		l.expectReset(l.connect(0, 3, ""), true)
		l.nodes[2].open("c", 3) // a member moves here, and needs a port that was opened for the dead node
		l.connect(0, 3, "2c")
	})
}

func TestClosedServiceIsRelayed(t *testing.T) {
	onLAN(t, []string{"ab", "ab", "a"}, func(l *lan) {
		l.nodes[0].services["b"].Close()
		l.connect(0, 2, "1b")
		l.nodes[0].open("b", 2)
		l.connect(0, 2, "0b")
	})
}

func TestStandInIsReplacedOnlyIfItFails(t *testing.T) {
	onLAN(t, []string{"a", "a", "a", "a", "a"}, func(l *lan) {
		l.nodes[0].stop()
		l.pass(tick)
		c := l.connect(0, 1, "1a")
		l.pass(tick)
		l.nodes[1].freeze()
		l.expect("2 2 2 3 4")
		l.expectReset(c, true)
		l.nodes[1].thaw()
		l.expect("2 1 2 3 4")
	})
}

func TestNodesAreAddedAndRemoved(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		added := l.add("a")
		l.expect("0 1 2 -") // it may be a fixed address of a machine that refuses to start
		added.start()
		l.expect("0 1 2 3")
		l.nodes[3].stop()
		l.expect("0 1 2 0")
		l.locked(func() { l.listed = l.listed[:3] })
		l.expect("0 1 2 -")
	})
}

func TestEmptyNodesDoNotCountTowardsAMajority(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		l.nodes[0].stop()
		l.pass(tick)
		c, replacement := l.connect(0, 1, "1a"), l.add("")
		l.expect("1 1 2 -")
		l.expectReset(c, false)
		replacement.start()
		l.expect("1 1 2 3")
	})
}

func TestClosedConnectionsAreForgotten(t *testing.T) {
	onLAN(t, threeNodes, func(l *lan) {
		closed, open := l.connect(0, 1, "0a"), l.connect(0, 1, "0a")
		l.pass(timeout)
		closed.far.Close()
		l.pass(2 * timeout)
		if got := l.nodes[1].manager.peers.connectionsTo(open.Local.Addr()); !slices.Equal(got, []Connection{open.Connection}) {
			l.t.Errorf("another node knows %v", got)
		}
	})
}

// TestRandomFaults: whatever has happened before, each address settles on one healthy node while those are a majority.
func TestRandomFaults(t *testing.T) {
	for seed := range uint64(5) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			if testing.Short() && seed > 0 {
				t.Skip("one seed is enough for -short")
			}
			onLAN(t, []string{"ab", "bc", "ca", "ab", "c"}, func(l *lan) {
				random := rand.New(rand.NewPCG(seed, 0))
				for range 4 {
					victims, kinds := random.Perm(len(l.nodes))[:random.IntN(5)], random.Perm(len(faults))
					for i, victim := range victims {
						faults[kinds[i]].begin(l.nodes[victim])
						l.pass(time.Duration(random.Int64N(int64(2 * timeout))))
					}
					if len(victims) <= 2 {
						l.pass(faultTicks*tick + (probationMax/2+2)*timeout) // at most four losses have lengthened a probation
						for owner, holder := range l.holders() {
							at := slices.IndexFunc(l.nodes, func(m *machine) bool { return m.Name == holder })
							if at < 0 || slices.Contains(victims, at) || (at != owner && !slices.Contains(victims, owner)) {
								l.t.Fatalf("seed %d: faults %v on %v leave the holders %v", seed, kinds, victims, l.holders())
							}
						}
					}
					for i, victim := range victims {
						faults[kinds[i]].end(l.nodes[victim])
						l.pass(time.Duration(random.Int64N(int64(timeout))))
					}
				}
			})
		})
	}
}

func TestHandshakeNeedsTheSecretAndTheName(t *testing.T) {
	for _, tt := range []struct {
		secret, to string
		want       error
	}{{"secret", "n1", nil}, {"other", "n1", errRefused}, {"", "n1", errRefused}, {"secret", "n2", errRefused}} {
		caller, callee := net.Pipe()
		sent, called := request{From: "n0", To: tt.to, Service: "a"}, make(chan error)
		go func() { called <- call(caller, []byte(tt.secret), sent) }()
		got, err := answer(callee, keyring.Of(nil, []byte("secret")), "n1")
		if callErr := <-called; !errors.Is(err, tt.want) || !errors.Is(callErr, tt.want) || (err == nil && got != sent) {
			t.Errorf("%+v: the callee got %+v and %v, the caller %v", tt, got, err, callErr)
		}
	}
}

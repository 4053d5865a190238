package broker

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// call makes an attempt one of a call with a send id.
func (a attempt) call(id string) attempt {
	a.more = append(slices.Clone(a.more), protocol.FieldSendID, id)
	return a
}

// withWindow makes topic T with a de-duplication window; with "" it has no such attribute.
func (g *testGroup) withWindow(i int, window string) {
	g.t.Helper()
	g.eventually("the feature level", func() bool { return g.members[i].broker.State().FeatureLevel() >= state.LevelDedup })
	attributes := "+dedup.window=" + window
	if window == "" {
		attributes = "-dedup.window"
	}
	g.local(nil).wantCode(i, protocol.Success, protocol.CodeUpdateAndCreateTopic,
		fields("topic", "T", "readQueueNums", 4, "writeQueueNums", 4, "perm", 6, "attributes", attributes), nil)
}

func TestWhichSendsAreDuplicates(t *testing.T) {
	race.SkipLong(t)
	x, xy := single(unique("A"), "x"), batchOf(part("A", "x"), part("B", "y"))
	anonymous := batchOf(message.BatchPart{Body: []byte("x")}, part("B", "y"))
	for name, tt := range map[string]struct {
		window        string
		first, second attempt
		duplicate     bool
	}{
		"the same":                  {"1m", x, x, true},
		"another queue":             {"1m", x, x.to(2), true},
		"another born time":         {"1m", x, single(unique("A"), "x", "g", 5), true},
		"properties in other order": {"1m", single(unique("A", "p", "1", "q", "2"), "x"), single("q\x012\x02p\x011\x02UNIQ_KEY\x01A", "x"), true},
		"two calls":                 {"1m", x.call("1"), x.call("2"), true},
		"a delay level":             {"1m", single(unique("A", "DELAY", "3"), "x"), single(unique("A", "DELAY", "3"), "x").to(2), true},
		"a batch":                   {"1m", xy, xy.to(3), true},
		"another id":                {"1m", x, single(unique("B"), "x"), false},
		"no id":                     {"1m", single("", "x"), single("", "x"), false},
		"another body":              {"1m", x, single(unique("A"), "y"), false},
		"another property":          {"1m", single(unique("A", "p", "1"), "x"), single(unique("A", "p", "2"), "x"), false},
		"another flag":              {"1m", x, single(unique("A"), "x", "h", 7), false},
		"equal hashes":              {"1m", single("p\x011\x02p\x012\x02"+unique("A"), "x"), single("p\x012\x02p\x011\x02"+unique("A"), "x"), false},
		"a longer batch":            {"1m", xy, batchOf(part("A", "x"), part("B", "y"), part("C", "z")), false},
		"a batch of other messages": {"1m", xy, batchOf(part("A", "x"), part("B", "z")), false},
		"a batch that lacks an id":  {"1m", anonymous, anonymous, false},

		"no window":                  {"", x, x, false},
		"no window, a batch":         {"", xy, xy, false},
		"no window, one call":        {"", x.call("1"), x.call("1").to(2), true},
		"no window, one call, batch": {"", anonymous.call("1"), anonymous.call("1"), true},
		"no window, two calls":       {"", x.call("1"), x.call("2"), false},
		"no window, another body":    {"", x.call("1"), single(unique("A"), "y").call("1"), false},
		"a window of 0":              {"0", x, x, false},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				g.withWindow(leader, tt.window)
				first := tt.first.at(g, leader)
				g.kill(leader)
				next := g.leader(leader)
				second := tt.second.at(g, 3-leader-next)
				if (second == first) != tt.duplicate {
					t.Errorf("first at %s, then %s", first, second)
				}
				g.pass(20 * time.Second)
				sent := func(a attempt) int {
					parts, _ := message.DecodeBatch(a.body, 10)
					return max(1, len(parts))
				}
				want := sent(tt.first)
				if !tt.duplicate {
					want += sent(tt.second)
				}
				if n := g.stored(next); n != want {
					t.Errorf("consumers get %d messages, want %d", n, want)
				}
			})
		})
	}
}

// Whatever happens to leaders and connections between the sends of one message object: without a window each is a
// message, and with one only the first of each content.
func TestSendsAgainstModel(t *testing.T) {
	race.SkipLong(t)
	const window = time.Minute
	steps := rapid.SliceOfN(rapid.IntRange(0, 9), 25, 25)
	for seed := range 12 {
		three(t, func(t *testing.T, g *testGroup, leader int) {
			optedIn, stored, want := seed%2 == 0, map[string]time.Time{}, []string{}
			attribute := ""
			if optedIn {
				attribute = window.String()
			}
			g.withWindow(leader, attribute)
			for n, step := range steps.Example(seed) {
				switch step {
				case 0:
					g.handOver(leader, (leader+1)%3)
				case 1:
					g.kill(leader)
					g.start(leader)
				case 2:
					for i := range g.members {
						g.stop(i)
					}
					for i := range g.members {
						g.start(i)
					}
				case 3:
					g.leaves(n % 3)
				case 4:
					g.pass(25 * time.Second)
				default:
					body := []string{"open", "closed"}[step%2]
					if at, ok := stored[body]; !optedIn || !ok || time.Since(at) > window {
						stored[body], want = time.Now(), append(want, body)
					}
					single(unique("A"), body).born().at(g, n%3)
				}
				leader = g.leader()
				g.eventually("all members serve", func() bool {
					return !slices.ContainsFunc(g.members, func(m *testMember) bool { return !m.broker.Status().Serving })
				})
			}
			var got []string
			for _, m := range g.drain(leader, "T", 1) {
				got = append(got, string(m.Body))
			}
			if !slices.Equal(got, want) {
				t.Errorf("seed %d, steps %v: consumers get %q, want %q", seed, steps.Example(seed), got, want)
			}
		})
	}
}

func TestAttemptsThatComeTogetherAreStoredOnce(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.withWindow(leader, "")
		for i := range 3 {
			g.net.SetLatency(g.members[i].name, g.members[(i+1)%3].name, 20*time.Millisecond)
		}
		places := make([]string, 9)
		var all sync.WaitGroup
		for n := range places {
			all.Go(func() { places[n] = single(unique("A"), "x").call("1").to(n%4).at(g, n%3) })
		}
		all.Wait()
		if n := g.stored(leader); n != 1 || len(slices.Compact(places)) != 1 {
			t.Errorf("%d messages, at %q", n, places)
		}
	})
}

// The first attempt is answered as unknown after a second. The member is still the leader after a stall of two seconds,
// but not after one of ten.
func TestASendThatIsRetriedThroughADiskStallIsStoredOnce(t *testing.T) {
	for _, stall := range []time.Duration{2 * time.Second, 10 * time.Second} {
		t.Run(stall.String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newTestGroup(t, 3, func(o *Options) { o.Raft.HeartbeatTimeout = 5 * time.Second })
				leader := g.leader()
				g.withWindow(leader, "")
				for i := range 3 {
					g.net.SetLatency(g.members[i].name, g.members[(i+1)%3].name, 20*time.Millisecond)
				}
				hangs, release := g.members[leader].fs.Hang(func(op vfs.Op) bool { return op.Kind == vfs.OpSync && strings.Contains(op.Path, "/commitlog/") })
				time.AfterFunc(stall, release)
				g.oneway(leader, protocol.CodeSendMessageV2, sendFields("T", 0, ""), []byte("first"))
				<-hangs // so the next entry is replicated only after the stall
				a := single(unique("A"), "x").call("1")
				g.eventually("an acknowledgement", func() bool {
					return g.call(leader, a.code, sendFields("T", a.queue, a.props, a.more...), a.body).Code == protocol.Success
				})
				if n := g.stored(g.leader()); n != 2 {
					t.Errorf("%d messages are stored, want the first and one more", n)
				}
			})
		})
	}
}

func TestTheWindowEndsAndMayBeSetForAllTopics(t *testing.T) {
	race.SkipLong(t)
	one(t, func(o *Options) { o.DedupWindow = time.Minute }, func(t *testing.T, g *testGroup) {
		g.withWindow(0, "")
		a := single(unique("A"), "x")
		first := a.at(g, 0)
		for _, step := range []struct {
			after     time.Duration
			duplicate bool
		}{{59 * time.Second, true}, {2 * time.Second, false}, {59 * time.Second, true}, {time.Hour, false}} {
			g.pass(step.after)
			next := a.at(g, 0)
			if (next == first) != step.duplicate {
				t.Errorf("after %v: first at %s, then %s", step.after, first, next)
			}
			first = next
		}
		g.withWindow(0, "0")
		if a.at(g, 0) == first {
			t.Error("a topic with the window 0 follows the default")
		}
		for _, wrong := range []string{"120", "-1s", "1500ms", "25h", "soon"} {
			g.local(nil).wantCode(0, protocol.SystemError, protocol.CodeUpdateAndCreateTopic,
				fields("topic", "T", "readQueueNums", 4, "writeQueueNums", 4, "perm", 6, "attributes", "+dedup.window="+wrong), nil)
		}
	})
}

// A message that consumers will never get does not stand for another send.
func TestRecalledAndRolledBackMessagesAreStoredAgain(t *testing.T) {
	timed := single(unique("A", message.PropertyTimerDelaySec, "10"), "x")
	half := single(halfProperties("A"), "x")
	end := func(outcome int32) func(*testGroup) {
		return func(g *testGroup) {
			m := g.drain(0, message.HalfTopic, 0)[0]
			g.end(0, protocol.EndTransactionHeader{ProducerGroup: "PG", Position: int64(m.PhysicalOffset)}, outcome)
		}
	}
	for name, tt := range map[string]struct {
		send      attempt
		then      func(g *testGroup)
		duplicate bool
	}{
		"it waits":        {timed, func(*testGroup) {}, true},
		"it is delivered": {timed, func(g *testGroup) { g.pass(15 * time.Second) }, true},
		"it is recalled": {timed, func(g *testGroup) {
			due, _ := message.Property(g.drain(0, message.TimerTopic, 0)[0].Properties, message.PropertyTimerOutMillis)
			g.wantCode(0, protocol.Success, protocol.CodeRecallMessage, fields("topic", "T", "recallHandle", ingest.RecallHandle("T", "RaftNode00", due, "A")), nil)
		}, false},
		"it is open":        {half.call("1"), func(*testGroup) {}, true},
		"it is committed":   {half, end(message.FlagCommit), true},
		"it is rolled back": {half.call("1"), end(message.FlagRollback), false},
		"its producer was asked": {half.call("1"), func(g *testGroup) {
			newTransactional(g, 0).silent.Store(true)
			g.pass(10 * time.Second)
		}, false},
	} {
		t.Run(name, func(t *testing.T) {
			one(t, nil, func(t *testing.T, g *testGroup) {
				g.withWindow(0, "5m")
				first := tt.send.at(g, 0)
				tt.then(g)
				second := tt.send.to(2).at(g, 0)
				if (second == first) != tt.duplicate {
					t.Errorf("first at %s, then %s", first, second)
				}
				if third := tt.send.at(g, 0); third != second {
					t.Errorf("second at %s, then %s", second, third)
				}
			})
		})
	}
}

func TestAMessageInARemovedQueueIsStoredAgain(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.withWindow(0, "5m")
		a := single(unique("A"), "x")
		a.to(3).at(g, 0)
		g.local(nil).wantCode(0, protocol.Success, protocol.CodeUpdateAndCreateTopic, fields("topic", "T", "readQueueNums", 2, "writeQueueNums", 2, "perm", 6), nil)
		if at := a.at(g, 0); a.at(g, 0) != at || g.stored(0) != 1 {
			t.Errorf("the send is acknowledged at %s, and consumers get %d messages", at, g.stored(0))
		}
	})
}

// Producers end transactions one way. An application that rolls back and sends the same message again at once can
// overtake its own rollback.
func TestASendThatOvertakesARollbackIsDelivered(t *testing.T) {
	for name, calls := range map[string][2][]any{"no send ids": {}, "two send ids": {{protocol.FieldSendID, "1"}, {protocol.FieldSendID, "2"}}} {
		t.Run(name, func(t *testing.T) {
			one(t, nil, func(t *testing.T, g *testGroup) {
				g.withWindow(0, "5m")
				var halves [2]protocol.EndTransactionHeader
				for i, more := range calls {
					halves[i] = endOf(t, g.call(0, protocol.CodeSendMessageV2, sendFields("T", 1, halfProperties("A"), more...), []byte("x")), "A")
				}
				g.end(0, halves[0], message.FlagRollback)
				if resp := g.end(0, halves[1], message.FlagCommit); resp.Code != protocol.Success || g.stored(0) != 1 {
					t.Errorf("the commit is answered with %d, and consumers get %d messages", resp.Code, g.stored(0))
				}
			})
		})
	}
}

// A full index forgets the oldest sends of the busiest topic, and goes on.
func TestAFullIndexKeepsQuietTopics(t *testing.T) {
	one(t, func(o *Options) { o.DedupEntriesMax, o.DedupWindow = 100, time.Hour }, func(t *testing.T, g *testGroup) {
		g.withWindow(0, "")
		quiet := func() string { return place(g.send(0, "quiet", 0, unique("Q"), "x", protocol.Success)) }
		busy := func(n int) string { return single(unique(fmt.Sprint(n)), "x").at(g, 0) }
		first, oldest, newest := quiet(), busy(0), ""
		for n := 1; n <= 300; n++ {
			newest = busy(n)
		}
		entries, evicted := g.members[0].broker.State().DedupEntries()
		if entries > 100 || entries+int(evicted) != 302 {
			t.Errorf("%d entries, %d evicted", entries, evicted)
		}
		g.stop(0)
		g.start(0)
		g.leader()
		if quiet() != first || busy(300) != newest || busy(0) == oldest {
			t.Error("the send of the quiet topic and the newest one should be known, and the oldest not")
		}
	})
}

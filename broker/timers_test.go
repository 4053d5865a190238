package broker

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/schedule"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// late are the messages of queue 1 of T, by how much they came after the time in their body.
func (g *testGroup) late(i int, begin time.Time) (late map[string]time.Duration, count int) {
	late = map[string]time.Duration{}
	for _, m := range g.drain(i, "T", 1) {
		due, _ := time.ParseDuration(string(m.Body))
		late[string(m.Body)] = time.UnixMilli(m.StoreTimestamp).Sub(begin.Add(due).Truncate(time.Millisecond))
		count++
	}
	return late, count
}

func TestTimedMessagesComeOnTime(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		begin := time.Now()
		for i, c := range []struct{ properties, due string }{
			{"TIMER_DELAY_SEC\x017\x02", "7s"},
			{"TIMER_DELAY_MS\x011234\x02", "1.234s"},
			{fmt.Sprintf("TIMER_DELIVER_MS\x01%d\x02", begin.Add(100*time.Second).UnixMilli()), "1m40s"},
			{"TIMER_DELAY_SEC\x013456000\x02TAGS\x01x\x02", "960h"},
			{fmt.Sprintf("TIMER_DELIVER_MS\x01%d\x02", begin.Add(-time.Hour).UnixMilli()), "0s"},
			{"TIMER_DELAY_SEC\x0199\x02DELAY\x011\x02", "1s"}, // a level wins
		} {
			resp := g.send(i%3, "T", 1, c.properties, c.due, protocol.Success)
			if number(t, resp, "queueId") != 1 {
				t.Errorf("%s was sent to queue %d", c.due, number(t, resp, "queueId"))
			}
		}
		for _, until := range []time.Duration{3 * time.Second, 10 * time.Second, 2 * time.Minute} {
			g.pass(until - time.Since(begin))
			late, count := g.late(g.leader(), begin)
			if count != len(late) {
				t.Errorf("%d messages came, %d of them different", count, len(late))
			}
			for due, by := range late {
				if by < -time.Millisecond || by > 200*time.Millisecond {
					t.Errorf("%s came %v late", due, by)
				}
			}
			if want := map[time.Duration]int{3 * time.Second: 3, 10 * time.Second: 4, 2 * time.Minute: 5}[until]; count != want {
				t.Errorf("%d messages after %v, want %d", count, until, want)
			}
		}
	})
}

func TestTimesThatAreNone(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		for _, properties := range []string{"TIMER_DELAY_SEC\x01soon\x02", "TIMER_DELAY_SEC\x013456001\x02",
			"TIMER_DELIVER_MS\x0199999999999999999999\x02", "TIMER_DELIVER_MS\x019007199254740991\x02"} {
			g.send(0, "T", 1, properties, "x", protocol.MessageIllegal)
		}
	})
}

func TestTimedMessagesAreRecalled(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		handle := func(delay int, id string) string {
			resp := g.send((leader+1)%3, "T", 1, fmt.Sprintf("TIMER_DELAY_SEC\x01%d\x02UNIQ_KEY\x01%s\x02", delay, id), "x", protocol.Success)
			handle, _ := resp.Ext.Get("recallHandle")
			return handle
		}
		recall := func(topic, handle string, want int32) {
			t.Helper()
			resp := g.call((leader+2)%3, protocol.CodeRecallMessage, fields("topic", topic, "recallHandle", handle), nil)
			if id, _ := resp.Ext.Get("msgId"); resp.Code != want || (want == protocol.Success && id != "A") {
				t.Errorf("recall of %q: %d %q %v, want %d", handle, resp.Code, resp.Remark, resp.Ext, want)
			}
		}
		a, b := handle(60, "A"), handle(5, "B")
		recall("other", a, protocol.IllegalOperation)
		recall("T", "nonsense", protocol.IllegalOperation)
		recall("T", a, protocol.Success)
		recall("T", a, protocol.IllegalOperation)
		g.pass(2 * time.Minute)
		recall("T", b, protocol.IllegalOperation)
		if n := len(g.drain(g.leader(), "T", 1)); n != 1 {
			t.Errorf("%d messages came, want the one that was not recalled", n)
		}
	})
}

// Timed messages that wait do not keep the log, and come all the same, once.
func TestTheLogIsNotKeptForTimedMessages(t *testing.T) {
	race.SkipLong(t)
	const size = 1 << 20
	one(t, func(o *Options) {
		o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = size, size, size
	}, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		begin := time.Now()
		for i := range 600 {
			due := time.Hour + time.Duration(i)*time.Second
			g.send(0, "T", 1, fmt.Sprintf("TIMER_DELAY_MS\x01%d\x02", (due-time.Since(begin)).Milliseconds()), due.String(), protocol.Success)
		}
		for range 60 {
			g.send(0, "other", 0, "", strings.Repeat("x", size/4), protocol.Success)
			g.pass(2 * time.Second)
		}
		s := g.members[0].broker.State()
		if s.Range(consumequeue.Key{Topic: s.Topic("other").ID}).Min == 0 {
			t.Error("the log is kept for timed messages")
		}
		k := consumequeue.Key{Topic: s.Topic(message.TimerTopic).ID}
		if waits := s.WaitCount(state.TimedMessages, s.Range(k).Max); waits != 600 {
			t.Errorf("%d messages wait, want 600", waits)
		}
		g.pass(2 * time.Hour)
		if late, count := g.late(0, begin); count != 600 || len(late) != 600 {
			t.Errorf("%d messages came, %d of them different, want 600", count, len(late))
		}
	})
}

// Large timed messages do not keep the log, either.
func TestTheLogIsNotKeptForLargeTimedMessages(t *testing.T) {
	race.SkipLong(t)
	const size = 1 << 20
	one(t, func(o *Options) {
		o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = 80*size, 16*size, size
	}, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		for range 70 { // more than an entry may have
			g.send(0, "T", 1, "TIMER_DELAY_SEC\x0136000\x02", strings.Repeat("x", size), protocol.Success)
		}
		for range 50 {
			g.send(0, "other", 0, "", strings.Repeat("x", size), protocol.Success)
			g.pass(time.Second)
		}
		s := g.members[0].broker.State()
		if s.Range(consumequeue.Key{Topic: s.Topic("other").ID}).Min == 0 {
			t.Error("the log is kept for timed messages")
		}
	})
}

// Whatever dies, each timed message comes once, and not early.
func TestTimedMessagesAcrossFailOvers(t *testing.T) {
	race.SkipLong(t)
	for seed := range uint64(4) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, _ int) {
				g.waitTransactions()
				random, begin := rand.New(rand.NewPCG(seed, 2)), time.Now()
				acked := map[string]bool{}
				for n := range 200 {
					if n%40 == 20 {
						dead := g.leader()
						g.kill(dead)
						g.leader(dead)
						g.start(dead)
					}
					due := time.Since(begin) + time.Duration(random.IntN(20_000))*time.Millisecond
					properties := fmt.Sprintf("TIMER_DELIVER_MS\x01%d\x02", begin.Add(due).UnixMilli())
					resp, err := g.try(random.IntN(3), 310, sendFields("T", 1, properties), []byte(due.String()))
					acked[due.String()] = err == nil && resp.Code == protocol.Success
					g.pass(20 * time.Millisecond)
				}
				g.pass(time.Minute)
				late, count := g.late(g.leader(), begin)
				if count != len(late) {
					t.Errorf("%d messages came, %d of them different", count, len(late))
				}
				for due, ok := range acked {
					if by, came := late[due]; (ok && !came) || (came && by < -time.Millisecond) {
						t.Errorf("%s came: %v, %v late", due, came, by)
					}
				}
			})
		})
	}
}

// What is due at once needs several entries, which are under way together when the leader dies.
func TestManyTimedMessagesAreDueAtOnce(t *testing.T) {
	race.SkipLong(t)
	const count = 60
	for _, alive := range []time.Duration{0, time.Millisecond, 5 * time.Millisecond, time.Minute} { // after the messages are due
		t.Run(alive.String(), func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				g.waitTransactions()
				due := time.Now().Add(10 * time.Second).Truncate(time.Millisecond)
				for n := range count {
					body := fmt.Sprint(n, strings.Repeat(" ", schedule.BatchBytesMax/count*3/2))
					g.send(leader, "T", 1, fmt.Sprintf("TIMER_DELIVER_MS\x01%d\x02", due.UnixMilli()), body, protocol.Success)
				}
				g.pass(time.Until(due.Add(alive)))
				g.kill(leader)
				g.pass(10 * time.Second)
				came := map[string]bool{}
				all := g.drain(g.leader(leader), "T", 1)
				for _, m := range all {
					came[string(m.Body)] = true
				}
				if len(all) != count || len(came) != count {
					t.Errorf("%d messages came, %d of them different, want %d", len(all), len(came), count)
				}
			})
		})
	}
}

// Timed messages that are more than the log may have are not written again and again.
func TestTimedMessagesBeyondTheLimitOfTheLog(t *testing.T) {
	race.SkipSlow(t)
	const size = 1 << 20
	one(t, func(o *Options) {
		o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = size, size, size
	}, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		for range 400 {
			g.send(0, "T", 1, "TIMER_DELAY_SEC\x0136000\x02", strings.Repeat("x", 10<<10), protocol.Success)
			g.pass(50 * time.Millisecond)
		}
		for range 10 {
			g.send(0, "other", 0, "", strings.Repeat("x", size/4), protocol.Success)
			g.pass(time.Minute)
		}
		s := g.members[0].broker.State()
		k := consumequeue.Key{Topic: s.Topic(message.TimerTopic).ID}
		n, waits := s.Range(k).Max, s.WaitCount(state.TimedMessages, s.Range(k).Max)
		if n > 1200 || waits != 400 {
			t.Errorf("%d messages were stored for %d that wait", n, waits)
		}
	})
}

// What came at its time once does not wait again: a consumer that gives it up sends it with all its properties.
func TestATimedMessageWaitsOnce(t *testing.T) {
	race.SkipLong(t)
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		g.send(0, "T", 1, "TIMER_DELAY_SEC\x013600\x02", "x", protocol.Success)
		g.pass(time.Hour + time.Second)
		came := g.drain(0, "T", 1)
		if len(came) != 1 {
			t.Fatalf("%d messages came", len(came))
		}
		g.send(0, "T", 2, came[0].Properties, "again", protocol.Success)
		g.pass(time.Second)
		if n := len(g.drain(0, "T", 2)); n != 1 {
			t.Errorf("%d messages came at once, want 1", n)
		}
	})
}

// A timed message that cannot be read holds up none of the others: no other member has a copy, so this one goes on
// leading.
func TestADamagedTimedMessageIsSetAside(t *testing.T) {
	one(t, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 }, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		for i := range 50 {
			g.send(0, "T", 1, fmt.Sprintf("TIMER_DELAY_SEC\x01%d\x02", 60+i), fmt.Sprintf("%02d %s", i, strings.Repeat("x", 1000)), protocol.Success)
		}
		g.rot(0, message.TimerTopic, 7)
		g.pass(2 * time.Minute)
		if all := g.drain(0, "T", 1); len(all) != 49 || !strings.HasPrefix(string(all[7].Body), "08 ") {
			t.Errorf("%d messages came, want all but the damaged one", len(all))
		}
	})
}

// The log is not kept for a timed message that cannot be read and of which there is no other copy, whether it is due or
// waits on.
func TestTheLogIsNotKeptForADamagedTimedMessage(t *testing.T) {
	const size = 1 << 20
	for name, c := range map[string]struct{ delay, waits, came int }{"due": {20, 0, 49}, "waits": {36000, 49, 0}} {
		t.Run(name, func(t *testing.T) {
			one(t, func(o *Options) {
				o.Raft.TailCacheBytes, o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = 1, size, size, size
			}, func(t *testing.T, g *testGroup) {
				g.waitTransactions()
				for range 50 {
					g.send(0, "T", 1, fmt.Sprintf("TIMER_DELAY_SEC\x01%d\x02", c.delay), strings.Repeat("x", 1000), protocol.Success)
				}
				g.rot(0, message.TimerTopic, 7)
				for range 40 {
					g.send(0, "other", 0, "", strings.Repeat("x", size/4), protocol.Success)
					g.pass(time.Second)
				}
				s := g.members[0].broker.State()
				if s.Range(consumequeue.Key{Topic: s.Topic("other").ID}).Min == 0 {
					t.Error("the log is kept for a message that nobody can read")
				}
				k := consumequeue.Key{Topic: s.Topic(message.TimerTopic).ID}
				if waits, came := s.WaitCount(state.TimedMessages, s.Range(k).Max),
					s.Range(consumequeue.Key{Topic: s.Topic("T").ID, Queue: 1}).Max; int(waits) != c.waits || int(came) != c.came {
					t.Errorf("%d messages wait and %d came, want %d and %d", waits, came, c.waits, c.came)
				}
			})
		})
	}
}

// A wall clock that is an hour ahead delivers nothing an hour early: whether it jumps while its member leads, or was
// wrong before that one had to lead.
func TestMessagesThatWaitAndAClockThatIsAhead(t *testing.T) {
	race.SkipLong(t)
	const delay, ahead, within = 30 * time.Minute, time.Hour, 2 * clock.TimelineSlack
	send := func(g *testGroup, i int, due time.Time) {
		g.send(i, "T", 1, fmt.Sprintf("TIMER_DELAY_MS\x01%d\x02", time.Until(due).Milliseconds()), "relative", protocol.Success)
		g.send(i, "T", 1, fmt.Sprintf("TIMER_DELIVER_MS\x01%d\x02", due.UnixMilli()), "absolute", protocol.Success)
		g.send(i, "T", 1, "DELAY\x0116\x02", "level", protocol.Success)
	}
	onTime := func(t *testing.T, g *testGroup, due time.Time) {
		t.Helper()
		g.pass(time.Until(due.Add(-within)))
		for _, m := range g.drain(g.leader(), "T", 1) {
			t.Errorf("%s came %v early", m.Body, time.Until(due))
		}
		g.pass(2 * within)
		if n := len(g.drain(g.leader(), "T", 1)); n != 3 {
			t.Errorf("%d messages came in time, want 3", n)
		}
	}
	t.Run("jumps", func(t *testing.T) {
		wall := &faultyClock{}
		one(t, func(o *Options) { o.WallClock = wall.now }, func(t *testing.T, g *testGroup) {
			g.waitTransactions()
			due := time.Now().Add(delay)
			send(g, 0, due)
			g.pass(time.Minute)
			wall.ahead.Store(int64(ahead))
			g.pass(2 * clock.SettleTime)
			wall.ahead.Store(int64(ahead / 2)) // what was held back does not depend on it
			onTime(t, g, due)
		})
	})
	t.Run("jumps, and the log is cut", func(t *testing.T) {
		const size = 1 << 20
		wall := &faultyClock{}
		one(t, func(o *Options) {
			o.WallClock, o.BoundaryBytes, o.Raft.SegmentBytes, o.RetentionBytes = wall.now, size, size, size
		}, func(t *testing.T, g *testGroup) {
			g.waitTransactions()
			due := time.Now().Add(delay)
			send(g, 0, due)
			g.pass(time.Minute)
			wall.ahead.Store(int64(ahead))
			g.pass(2 * clock.SettleTime)
			for range 60 {
				g.send(0, "other", 0, "", strings.Repeat("x", size/4), protocol.Success)
				g.pass(2 * time.Second)
			}
			s := g.members[0].broker.State()
			if k := (consumequeue.Key{Topic: s.Topic(message.TimerTopic).ID}); s.Range(k).Max <= 2 {
				t.Error("nothing was moved")
			}
			onTime(t, g, due)
		})
	})
	for name, before := range map[string]bool{"leads next": false, "starts after the messages came, and leads next": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var clocks [3]faultyClock
				g := newTestGroup(t, 3, func(o *Options) { o.WallClock = clocks[o.Node[1]-'0'].now })
				right := g.leader()
				g.waitTransactions()
				due := time.Now().Add(delay)
				if before {
					send(g, right, due)
					g.pass(time.Minute)
				}
				for i := range clocks {
					if i != right {
						g.kill(i)
						clocks[i].ahead.Store(int64(ahead))
						g.start(i)
						g.eventually("the follower", func() bool { return g.members[i].broker.Status().Serving })
					}
				}
				right = g.leader()
				g.pass(10 * time.Second)
				if !before {
					due = time.Now().Add(delay)
					send(g, right, due)
					g.pass(time.Minute)
				}
				g.kill(right)
				g.leader(right)
				onTime(t, g, due)
			})
		})
	}
}

// A clock that was ahead when messages came keeps none of those waiting that are to come after a time, nor
// transactions: it may have been set right since, or its member may be dead. What is to come at a time waits for that.
func TestMessagesThatWaitAfterAClockThatWasAhead(t *testing.T) {
	race.SkipLong(t)
	for _, dies := range []bool{false, true} {
		t.Run(fmt.Sprint("its member dies: ", dies), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var clocks [3]faultyClock
				g := newTestGroup(t, 3, func(o *Options) { o.WallClock, o.Raft.Level = clocks[o.Node[1]-'0'].now, clockBlindLevel })
				wrong := g.leader()
				g.waitTransactions()
				g.kill(wrong)
				g.leader(wrong)
				clocks[wrong].ahead.Store(int64(24 * time.Hour))
				g.start(wrong)
				g.eventually("it leads", func() bool {
					_ = g.members[g.leader()].broker.Node().TransferLeadership(t.Context(), g.members[wrong].name)
					return g.leader() == wrong
				})
				p := newTransactional(g, 0, 1, 2)
				p.decide("x", message.FlagCommit)
				g.send(wrong, "T", 1, "TIMER_DELAY_SEC\x01600\x02", "relative", protocol.Success)
				g.send(wrong, "T", 1, fmt.Sprintf("TIMER_DELIVER_MS\x01%d\x02", time.Now().Add(48*time.Hour).UnixMilli()), "absolute", protocol.Success)
				g.half(wrong, "T", "x")
				clocks[wrong].ahead.Store(0)
				if dies {
					g.kill(wrong)
					g.leader(wrong)
				}
				for i := range g.members {
					if !dies || i != wrong {
						p.beat(i)
					}
				}
				g.pass(9 * time.Minute)
				if n := len(g.drain(g.leader(), "T", 1)); n != 0 {
					t.Errorf("%d messages came early", n)
				}
				if n := len(g.drain(g.leader(), "T", 2)); n != 1 {
					t.Errorf("%d transactions ended after 9 minutes, want 1", n)
				}
				g.pass(2 * time.Minute)
				if all := g.drain(g.leader(), "T", 1); len(all) != 1 || string(all[0].Body) != "relative" {
					t.Errorf("%d messages came in 11 minutes, want the one with a delay of 10", len(all))
				}
			})
		})
	}
}

func TestTimesOfRecalledMessagesAreForgotten(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		synctest.Wait()
		listeners := g.members[0].broker.member.Load().listeners
		service := listeners[slices.IndexFunc(listeners, func(l rpc.AppendListener) bool { _, ok := l.(*schedule.Timers); return ok })].(*schedule.Timers)
		service.PruneAbove(10)
		for range 30 {
			resp := g.send(0, "T", 1, unique("A", message.PropertyTimerDelaySec, "3600"), "x", protocol.Success)
			handle, _ := resp.Ext.Get("recallHandle")
			if resp := g.call(0, protocol.CodeRecallMessage, fields("topic", "T", "recallHandle", handle), nil); resp.Code != protocol.Success {
				t.Fatalf("recall = %d %q", resp.Code, resp.Remark)
			}
			g.pass(time.Second)
		}
		synctest.Wait()
		if n := service.HeapLen(); n > 20 {
			t.Errorf("the times of %d recalled messages are kept", n)
		}
	})
}

package broker

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/schedule"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestDelayLevelsMayChange(t *testing.T) {
	levels := "1s 10s"
	one(t, func(o *Options) { o.DelayLevels = levels }, func(t *testing.T, g *testGroup) {
		restart := func(with string) {
			levels = with
			g.stop(0)
			g.start(0)
			g.leader()
		}
		expect := func(what string, want int) {
			t.Helper()
			g.pass(25 * time.Second)
			if n := len(g.drain(0, "T", 0)); n != want {
				t.Errorf("%s: %d messages came, want %d", what, n, want)
			}
		}
		g.send(0, "T", 0, "DELAY\x012\x02", "x", protocol.Success)
		restart("1s")
		expect("a level less", 1)
		restart("1s 10s 20s")
		if resp := g.call(0, 310, sendFields("T", 0, "DELAY\x013\x02"), []byte("x")); resp.Code != protocol.Success {
			t.Errorf("a new level: %d %q", resp.Code, resp.Remark)
		}
		expect("a new level", 2)
	})
}

// What was sent while a level was longer does not hold up what comes after it.
func TestAShorterDelayLevelIsNotHeldUp(t *testing.T) {
	levels := "1s 1h"
	one(t, func(o *Options) { o.DelayLevels = levels }, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "DELAY\x012\x02", "old", protocol.Success)
		levels = "1s 2s"
		g.stop(0)
		g.start(0)
		g.leader()
		g.send(0, "T", 0, "DELAY\x012\x02", "new", protocol.Success)
		g.pass(10 * time.Second)
		if n := len(g.drain(0, "T", 0)); n != 2 {
			t.Errorf("%d messages came, want 2", n)
		}
	})
}

func TestDelaysAfterAClockThatWasAhead(t *testing.T) {
	var ahead atomic.Int64
	ahead.Store(int64(time.Hour))
	clock := func(o *Options) {
		o.WallClock = func() time.Time { return time.Now().Add(time.Duration(ahead.Load())) }
	}
	one(t, clock, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "x", protocol.Success)
		g.send(0, "T", 0, "DELAY\x011\x02", "sent before", protocol.Success) // 1 s
		ahead.Store(0)
		g.send(0, "T", 0, "DELAY\x011\x02", "sent after", protocol.Success)
		g.pass(10 * time.Second)
		if n := len(g.drain(0, "T", 0)); n != 3 {
			t.Errorf("%d messages came, want 3", n)
		}
	})
}

// TestAQueueGoesWhileItsDelayedMessageIsReleased: an administrator takes queues away just when a message is released to one of them.
func TestAQueueGoesWhileItsDelayedMessageIsReleased(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "x", protocol.Success)
		g.pass(time.Second)
		sent := time.Now()
		g.send(0, "T", 3, "DELAY\x011\x02", "later", protocol.Success) // 1 s
		g.members[0].fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpSync {
				g.pass(30 * time.Millisecond)
			}
			return nil
		})
		g.pass(time.Until(sent.Add(955 * time.Millisecond))) // the catalog takes one fsync, and the release falls into the next
		if resp := g.administer(0, protocol.CodeUpdateAndCreateTopic, topicFields("T", 1, 1, 6)); resp.Code != protocol.Success {
			t.Fatal(resp.Code, resp.Remark)
		}
		g.pass(3 * time.Second)
		if all := g.drain(0, "T", 0); len(all) != 2 {
			t.Errorf("%d messages came, want 2", len(all))
		}
	})
}

func TestDelayedMessageComesOnceAndNotEarly(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		begin := time.Now()
		resp := g.send(0, "T", 3, "DELAY\x012\x02TAGS\x01TagA\x02", "later", protocol.Success) // 5 s
		if number(t, resp, "queueId") != 3 {
			t.Errorf("queueId = %d, want the one asked for", number(t, resp, "queueId"))
		}
		g.pass(4900 * time.Millisecond)
		if n := len(g.drain(0, "T", 3)); n != 0 {
			t.Fatalf("%d messages before the time", n)
		}
		g.eventually("the message", func() bool { return len(g.drain(0, "T", 3)) > 0 })
		if late := time.Since(begin) - 5*time.Second; late > 200*time.Millisecond {
			t.Errorf("%s late", late)
		}
		g.pass(10 * time.Second)
		all := g.drain(0, "T", 3)
		if len(all) != 1 {
			t.Fatalf("%d messages", len(all))
		}
		for name, want := range map[string]string{"REAL_TOPIC": "T", "REAL_QID": "3", "DELAY": "2", "TAGS": "TagA"} {
			if got, _ := message.Property(all[0].Properties, name); got != want {
				t.Errorf("%s = %q, want %q", name, got, want)
			}
		}
		if _, tagged := g.pulled(0, pullFields("g", "T", 3, 0, "subscription", "TagA")); len(tagged) != 1 {
			t.Error("the released message is not found by its tag")
		}
	})
}

// TestNoDelayIsCutShort looks at a delayed message all the time just before it is due. The clocks that release it count whole milliseconds, and begin at
// different parts of one.
func TestNoDelayIsCutShort(t *testing.T) {
	const delay, part = 5000, 100 * time.Microsecond
	for apart := time.Duration(0); apart < time.Millisecond; apart += 3 * part {
		wall := func() time.Time { return time.Now().Add(apart) }
		one(t, func(o *Options) { o.WallClock = wall }, func(t *testing.T, g *testGroup) {
			for range 10 {
				g.pass(schedule.ReleaseInterval + part)
				sent, born := time.Now(), wall().UnixMilli()
				for queue, property := range []string{"DELAY\x012\x02", fmt.Sprintf("TIMER_DELAY_MS\x01%d\x02", delay)} {
					g.call(0, 310, sendFields("T", queue, property, "g", born), []byte("x"))
				}
				g.pass(time.Until(sent.Add((delay - 1) * time.Millisecond)))
				for range 20 {
					m := g.members[0].broker.member.Load()
					for _, topic := range []string{message.ScheduleTopic, message.TimerTopic} { // wakes who releases their messages
						m.Appended([]state.Advance{{Queue: consumequeue.Key{Topic: m.State.Topic(topic).ID}}})
					}
					g.pass(part)
				}
				g.pass(2 * schedule.ReleaseInterval)
			}
			for queue := range 2 {
				all := g.drain(0, "T", queue)
				if len(all) != 10 {
					t.Errorf("%d messages came, want 10", len(all))
				}
				for _, m := range all {
					if after := m.StoreTimestamp - m.BornTimestamp; after < delay {
						t.Errorf("clocks %v apart: a message was released after %d ms of %d", apart, after, delay)
					}
				}
			}
		})
	}
}

func TestSendBackRetriesAndThenBuries(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.send(0, "T", 0, "", "poison", protocol.Success)
		_, all := g.pulled(0, pullFields("g", "T", 0, 0))
		back := func(m message.Message, group string, more ...any) int32 {
			f := fields("offset", int64(m.PhysicalOffset), "group", group, "delayLevel", 0, "originTopic", "T", "maxReconsumeTimes", 2)
			for i := 0; i < len(more); i += 2 {
				f = f.Set(more[i].(string), more[i+1].(string))
			}
			return g.call(0, 36, f, nil).Code
		}
		if code := back(all[0], "no/body"); code != protocol.InvalidParameter {
			t.Errorf("no group at all: %d", code)
		}
		if code := back(all[0], "g", "offset", "999999999"); code != protocol.SystemError {
			t.Errorf("an unknown message: %d", code)
		}
		begin := time.Now()
		if code := back(all[0], "g"); code != protocol.Success {
			t.Fatalf("send back = %d", code)
		}
		var retried []message.Message
		g.eventually("the first retry", func() bool { retried = g.drain(0, "%RETRY%g", 0); return len(retried) == 1 })
		if took := time.Since(begin); took < 10*time.Second || took > 11*time.Second {
			t.Errorf("the first retry came after %s, want 10 s", took)
		}
		m := retried[0]
		origin, _ := message.Property(m.Properties, "ORIGIN_MESSAGE_ID")
		if topic, _ := message.Property(m.Properties, "RETRY_TOPIC"); topic != "T" || m.ReconsumeTimes != 1 || origin != message.OffsetID(all[0].StoreHost, all[0].PhysicalOffset) {
			t.Errorf("retry: topic %q, times %d, origin %q", topic, m.ReconsumeTimes, origin)
		}
		if code := back(m, "g"); code != protocol.Success {
			t.Fatalf("second send back = %d", code)
		}
		g.eventually("the second retry", func() bool { retried = g.drain(0, "%RETRY%g", 0); return len(retried) == 2 })
		if code := back(retried[1], "g"); code != protocol.Success {
			t.Fatalf("third send back = %d", code)
		}
		dead := g.drain(0, "%DLQ%g", 0)
		if len(dead) != 1 || string(dead[0].Body) != "poison" || dead[0].ReconsumeTimes != 3 {
			t.Errorf("dead letters: %+v", dead)
		}
	})
}

// A delayed message that cannot be read holds up none of those behind it: no other member has a copy.
func TestADamagedDelayedMessageIsSetAside(t *testing.T) {
	one(t, func(o *Options) { o.Raft.TailCacheBytes, o.Raft.SegmentBytes = 1, 16<<10 }, func(t *testing.T, g *testGroup) {
		for i := range 40 {
			g.send(0, "T", 1, "DELAY\x011\x02", fmt.Sprintf("%02d %s", i, strings.Repeat("x", 1000)), protocol.Success)
		}
		g.rot(0, message.ScheduleTopic, 7)
		g.pass(time.Minute)
		if all := g.drain(0, "T", 1); len(all) != 39 || !strings.HasPrefix(string(all[7].Body), "08 ") {
			t.Errorf("%d messages came, want all but the damaged one", len(all))
		}
	})
}

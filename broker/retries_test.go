package broker

import (
	"context"
	"fmt"
	"math"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The tests of this file say which sends count as retries. Their groups live in bubbles of testing/synctest.

// attempt is one attempt of a client to send.
type attempt struct {
	code  int32
	queue int
	props string
	body  []byte
	more  []any // header fields
}

func single(props, body string, more ...any) attempt {
	return attempt{protocol.CodeSendMessageV2, 1, props, []byte(body), more}
}

func batchOf(parts ...message.BatchPart) attempt {
	var body []byte
	for _, p := range parts {
		body = message.AppendBatchPart(body, p)
	}
	return attempt{protocol.CodeSendBatchMessage, 1, "", body, []any{"m", true}}
}

func part(id, body string) message.BatchPart {
	return message.BatchPart{Properties: unique(id), Body: []byte(body)}
}

// unique are the properties of a message with a unique id.
func unique(id string, more ...string) string {
	properties := message.EncodeProperties(message.KeyValue{Name: message.PropertyUniqueKey, Value: id})
	for i := 0; i < len(more); i += 2 {
		properties = message.SetProperty(properties, more[i], more[i+1])
	}
	return properties
}

func (a attempt) to(queue int) attempt {
	a.queue = queue
	return a
}

// at sends through member i and returns where the message is.
func (a attempt) at(g *testGroup, i int) string {
	g.t.Helper()
	resp := g.call(i, a.code, sendFields("T", a.queue, a.props, a.more...), a.body)
	if resp.Code != protocol.Success {
		g.t.Fatalf("send = %d %q", resp.Code, resp.Remark)
	}
	return place(resp)
}

// place is what an answer says of where a message is, and of how to take it back.
func place(resp *remoting.Command) string {
	id, _ := resp.Ext.Get("msgId")
	queue, _ := resp.Ext.Get("queueId")
	at, _ := resp.Ext.Get("queueOffset")
	handle, _ := resp.Ext.Get("recallHandle")
	return fmt.Sprint(queue, "/", at, " ", id, " ", handle)
}

// stored counts the messages that member i has in T.
func (g *testGroup) stored(i int) (n int) {
	s := g.members[i].broker.State()
	if t := s.Topic("T"); t != nil {
		for queue := range t.Queues() {
			n += int(s.Range(consumequeue.Key{Topic: t.ID, Queue: queue}).Max)
		}
	}
	return n
}

// TestWhatCountsAsARetry: the next leader knows from its log which sends may have no answer, and compares.
func TestWhatCountsAsARetry(t *testing.T) {
	race.SkipSlow(t)
	for name, tt := range map[string]struct {
		first, second attempt
		retry         bool
	}{
		"the same":                  {single(unique("A"), "x"), single(unique("A"), "x"), true},
		"another queue":             {single(unique("A"), "x"), single(unique("A"), "x").to(2), true},
		"properties in other order": {single(unique("A", "p", "1", "q", "2"), "x"), single("q\x012\x02p\x011\x02"+unique("A"), "x"), true},
		"another id":                {single(unique("A"), "x"), single(unique("B"), "x"), false},
		"no id":                     {single("", "x"), single("", "x"), false},
		"another body":              {single(unique("A"), "x"), single(unique("A"), "y"), false},
		"another property":          {single(unique("A", "p", "1"), "x"), single(unique("A", "p", "2"), "x"), false},
		"another flag":              {single(unique("A"), "x"), single(unique("A"), "x", "h", 7), false},
		"a batch":                   {batchOf(part("A", "x"), part("B", "y")), batchOf(part("A", "x"), part("B", "y")).to(3), true},
		"a longer batch":            {batchOf(part("A", "x"), part("B", "y")), batchOf(part("A", "x"), part("B", "y"), part("C", "z")), false},
		"a batch of other messages": {batchOf(part("A", "x"), part("B", "y")), batchOf(part("A", "x"), part("B", "z")), false},
		"one of a batch":            {batchOf(part("A", "x"), part("B", "y")), single(unique("B"), "y"), true},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				first := tt.first.at(g, leader)
				before := g.stored(leader)
				g.kill(leader)
				next := g.leader(leader)
				second := tt.second.at(g, 3-leader-next)
				if added := g.stored(next) - before; (added == 0) != tt.retry {
					t.Errorf("%d messages more; first at %s, then %s", added, first, second)
				}
				if same := second == first; name != "one of a batch" && same != tt.retry {
					t.Errorf("first at %s, then %s", first, second)
				}
				if third := tt.second.at(g, next); third == second {
					t.Errorf("sent again after an answer: at %s, too", third)
				}
			})
		})
	}
}

// TestADelayedRetry: what waits in the schedule topic is found there.
func TestADelayedRetry(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		a := single(unique("A", message.PropertyDelay, "3"), "late")
		first := a.at(g, leader)
		g.kill(leader)
		next := g.leader(leader)
		if again := a.to(2).at(g, next); again != first {
			t.Errorf("first at %s, then %s", first, again)
		}
		g.pass(time.Minute)
		if n := g.stored(next); n != 1 {
			t.Errorf("%d messages delivered", n)
		}
	})
}

// TestATimedRetry: what waits for its time, or has come meanwhile, is found in the timer topic.
func TestATimedRetry(t *testing.T) {
	for name, properties := range map[string]func() string{
		"a delay": func() string { return unique("A", message.PropertyTimerDelaySec, "30") },
		"a time": func() string {
			return unique("A", message.PropertyTimerDeliverMillis, fmt.Sprint(time.Now().Add(30*time.Second).UnixMilli()))
		},
		"a time that has come": func() string {
			return unique("A", message.PropertyTimerDeliverMillis, fmt.Sprint(time.Now().Add(50*time.Millisecond).UnixMilli()))
		},
		"a time that had come": func() string {
			return unique("A", message.PropertyTimerDeliverMillis, fmt.Sprint(time.Now().Add(-time.Minute).UnixMilli()))
		},
		"a half message": func() string { return halfProperties("A") },
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				g.waitTransactions()
				a := single(properties(), "late")
				first := a.at(g, leader)
				g.kill(leader)
				next := g.leader(leader)
				g.pass(time.Second)
				if again := a.to(2).at(g, next); again != first {
					t.Errorf("first at %s, then %s", first, again)
				}
				g.pass(time.Minute)
				if n := g.stored(next); n > 1 {
					t.Errorf("%d messages delivered", n)
				}
			})
		})
	}
}

// TestATimedRetryWithANewTime: an application that sends again after an error may say anew when "in 30 s" is. Another delay is another message.
func TestATimedRetryWithANewTime(t *testing.T) {
	for delay, same := range map[time.Duration]bool{30 * time.Second: true, 40 * time.Second: false} {
		three(t, func(t *testing.T, g *testGroup, leader int) {
			g.waitTransactions()
			in := func(d time.Duration) attempt {
				now := time.Now()
				return single(unique("A", message.PropertyTimerDeliverMillis, fmt.Sprint(now.Add(d).UnixMilli())), "late", "g", now.UnixMilli())
			}
			first := in(30*time.Second).at(g, leader)
			g.kill(leader)
			next := g.leader(leader)
			g.pass(2 * time.Second)
			if again := in(delay).at(g, next); (again == first) != same {
				t.Errorf("in 30 s at %s, then in %v at %s", first, delay, again)
			}
		})
	}
}

// TestAMessageObjectThatIsSentAgain: an application that sends one object twice, each time with an answer, means two messages.
func TestAMessageObjectThatIsSentAgain(t *testing.T) {
	a := single(unique("A"), "tick")
	breaks := func(through func(leader int) int, after time.Duration) func(*testGroup, int) int {
		return func(g *testGroup, leader int) int {
			a := single(unique("B"), "tock") // so that A is not the newest
			first := a.at(g, through(leader))
			g.pass(after)
			g.net.Reset("client", g.members[through(leader)].name)
			g.pass(10 * time.Millisecond)
			if a.at(g, leader) == first {
				g.t.Error("the second is the first")
			}
			return leader
		}
	}
	for name, between := range map[string]func(g *testGroup, leader int) int{
		"nothing happens": func(_ *testGroup, leader int) int { return leader },
		"the connection is closed": func(g *testGroup, leader int) int {
			g.bye(leader)
			g.net.Reset("client", g.members[leader].name)
			g.pass(time.Millisecond)
			return leader
		},
		"the connection breaks later":               breaks(func(leader int) int { return leader }, 2*time.Second),
		"the connection to a follower breaks later": breaks(func(leader int) int { return (leader + 1) % 3 }, 2*time.Second),
		"its first copy is old, and the leader dies": func(g *testGroup, leader int) int {
			g.pass(4 * time.Second)
			g.kill(leader)
			return g.leader(leader)
		},
		"it was sent twice, and the leader dies": func(g *testGroup, leader int) int {
			a.at(g, leader)
			g.kill(leader)
			return g.leader(leader)
		},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				a.at(g, leader)
				now := between(g, leader)
				before := g.stored(now)
				a.at(g, now)
				if added := g.stored(now) - before; added != 1 {
					t.Errorf("%d messages more", added)
				}
			})
		})
	}
}

// bye is what a client says before it closes.
func (g *testGroup) bye(i int) {
	g.call(i, protocol.CodeUnregisterClient, fields("clientID", "c", "producerGroup", "PG"), nil)
}

// TestAnAnswerThatIsLostOnItsWay: the leader lives, and a connection breaks while the answer is on it.
func TestAnAnswerThatIsLostOnItsWay(t *testing.T) {
	for name, through := range map[string]int{"to a client of the leader": 0, "to a member that dies": 1} { // beyond the leader
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				single(unique("0"), "so that T is there").at(g, leader)
				single(unique("1"), "and streams are open").at(g, (leader+1)%3)
				before, through := g.stored(leader), (leader+through)%3
				to := "other"
				if through != leader {
					to = g.members[through].name
				}
				client := remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
				a, gone := single(unique("A"), "x"), make(chan error, 1)
				go func() {
					_, err := client.Invoke(t.Context(), g.members[through].addr(), &remoting.Command{Code: a.code, Version: 401, Ext: sendFields("T", a.queue, a.props), Body: a.body})
					gone <- err
				}()
				g.net.SetLatency(g.members[leader].name, to, time.Millisecond) // once for the dial, once for the answer
				g.eventually("the first is stored", func() bool { return g.stored(leader) > before })
				g.net.CutOneWay(g.members[leader].name, to)
				if through != leader {
					g.kill(through)
				}
				_ = client.Close()
				if err := <-gone; err == nil {
					t.Fatal("the answer arrived")
				}
				g.pass(10 * time.Millisecond)
				again := a.to(2).at(g, (leader+2)%3)
				if n := g.stored(leader); n != before+1 {
					t.Errorf("%d messages, the retry is at %s", n-before, again)
				}
				g.net.HealAll()
			})
		})
	}
}

// TestASendWhoseClientHasGone: what waited for a leader when its client went away is not stored when there is one.
func TestASendWhoseClientHasGone(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		a := single(unique("A"), "x")
		single(unique("0"), "so that T is there").at(g, leader)
		others := slices.DeleteFunc([]int{0, 1, 2}, func(i int) bool { return i == leader })
		g.net.Cut(g.members[others[0]].name, g.members[others[1]].name)
		g.kill(leader)
		g.pass(10 * time.Millisecond)
		gone := make(chan error, 1)
		go func() {
			_, err := g.try(others[0], a.code, sendFields("T", a.queue, a.props), a.body)
			gone <- err
		}()
		g.pass(100 * time.Millisecond)
		g.net.Reset("client", g.members[others[0]].name)
		if err := <-gone; err == nil {
			t.Fatal("the answer arrived")
		}
		g.net.HealAll()
		next := g.leader(leader)
		a.at(g, next)
		g.pass(3 * time.Second)
		if n := g.stored(next); n != 2 {
			t.Errorf("%d messages", n-1)
		}
	})
}

// slow has each write to a disk of the group take long, but not so long that the leader steps down, and queues sends before the next one.
func (g *testGroup) slow(leader, before int) (remove func()) {
	var hooks []func()
	for _, m := range g.members {
		hooks = append(hooks, m.fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpSync {
				time.Sleep(900 * time.Millisecond)
			}
			return nil
		}))
	}
	for i := range before {
		go func() {
			_, _ = g.try(leader, protocol.CodeSendMessageV2, sendFields("U", 0, unique(fmt.Sprint("U", i))), []byte("x"))
		}()
		g.pass(20 * time.Millisecond)
	}
	return func() {
		for _, remove := range hooks {
			remove()
		}
	}
}

// TestARetryThatOvertakes: a client gives up, or is told that nobody knows, and tries again elsewhere while its first attempt is still under way, or just
// after the answer got lost.
func TestARetryThatOvertakes(t *testing.T) {
	for name, tt := range map[string]struct {
		through, again int // members beyond the leader
		slow           bool
		waits          time.Duration
		closes, lost   bool
	}{
		"a follower gives up, then the leader":                      {through: 1, again: 0, slow: true, waits: 3 * time.Second},
		"a follower gives up, then the other":                       {through: 1, again: 2, slow: true, waits: 3 * time.Second},
		"the client leaves a follower, then the leader":             {through: 1, again: 0, slow: true, waits: 1500 * time.Millisecond, closes: true},
		"the client leaves a follower, then the same":               {through: 1, again: 1, slow: true, waits: 100 * time.Millisecond, closes: true},
		"the client leaves the leader, then a follower":             {through: 0, again: 1, slow: true, waits: 1500 * time.Millisecond, closes: true},
		"a follower's answer is lost with its connection, then one": {through: 1, again: 2, waits: 500 * time.Millisecond, closes: true, lost: true},
	} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				g.send(leader, "U", 0, "", "x", protocol.Success)
				for i := range 3 {
					single(unique(fmt.Sprint(i)), "T is there, and streams are open").at(g, i)
				}
				g.pass(5 * time.Second)
				before, through := g.stored(leader), g.members[(leader+tt.through)%3]
				a, client := single(unique("A"), "x"), remoting.NewClient(remoting.ClientOptions{Dial: g.net.Host("other").Dial})
				defer client.Close()
				send := func() (*remoting.Command, error) {
					ctx, cancel := context.WithTimeout(t.Context(), tt.waits)
					defer cancel()
					return client.Invoke(ctx, through.addr(), &remoting.Command{Code: a.code, Version: 401, Ext: sendFields("T", a.queue, a.props), Body: a.body})
				}
				if tt.slow {
					defer g.slow(leader, 3)()
				}
				began := time.Now()
				if tt.lost {
					g.net.SetLatency(through.name, "other", time.Millisecond)
					time.AfterFunc(2500*time.Microsecond, func() { g.net.CutOneWay(through.name, "other") }) // after the dial
				}
				if resp, err := send(); err == nil && resp.Code == protocol.Success {
					t.Fatal("the answer arrived")
				}
				t.Log("given up after", time.Since(began))
				if tt.closes {
					_ = client.Close()
					g.pass(10 * time.Millisecond)
				}
				resp := &remoting.Command{}
				for resp.Code = -1; resp.Code != protocol.Success; { // it may take as long as the first
					resp = g.call((leader+tt.again)%3, a.code, sendFields("T", 2, a.props), a.body)
				}
				again := place(resp)
				g.pass(5 * time.Second)
				if n := g.stored(leader) - before; n != 1 {
					t.Errorf("%d messages, the retry is at %s", n, again)
				}
				if third := a.at(g, leader); third == again {
					t.Error("sent again after an answer, it is not stored")
				}
				g.net.HealAll()
			})
		})
	}
}

// TestABrokenLinkDeliversNothingLate: what a follower could not hand on in time does not reach the leader when their link heals.
func TestABrokenLinkDeliversNothingLate(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		g.send(follower, "T", 0, "", "x", protocol.Success)
		g.pass(5 * time.Second)
		before := g.stored(leader)
		g.net.CutOneWay(g.members[follower].name, g.members[leader].name)
		a := single(unique("A"), "x")
		if resp := g.call(follower, a.code, sendFields("T", a.queue, a.props), a.body); resp.Code == protocol.Success {
			t.Fatal("it was answered")
		}
		a.at(g, leader)
		g.net.HealAll()
		g.pass(5 * time.Second)
		if n := g.stored(leader) - before; n != 1 {
			t.Errorf("%d messages", n)
		}
		g.send(follower, "T", 0, "", "y", protocol.Success)
	})
}

// TestAMemberThatIsCutOffKeepsItsWord: a follower is cut off after the leader has stored what it forwarded. It gives the send up, or its client goes; then the
// link heals, and the client sends again before the leader has seen the old stream break.
func TestAMemberThatIsCutOffKeepsItsWord(t *testing.T) {
	for name, leaves := range map[string]bool{"it gives up": false, "its client goes": true} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				follower := (leader + 1) % 3
				g.send(follower, "T", 0, "", "x", protocol.Success)
				g.pass(5 * time.Second)
				before := g.stored(leader)
				g.net.CutOneWay(g.members[leader].name, g.members[follower].name)
				a, ended := single(unique("A"), "x"), make(chan bool, 1)
				go func() {
					resp, err := g.try(follower, a.code, sendFields("T", a.queue, a.props), a.body)
					ended <- err == nil && resp.Code == protocol.Success
				}()
				if leaves {
					g.pass(100 * time.Millisecond)
					g.net.Reset("client", g.members[follower].name)
				}
				if <-ended {
					t.Error("it was answered")
				}
				g.pass(1500 * time.Millisecond)
				g.net.HealAll()
				a.at(g, follower)
				g.pass(5 * time.Second)
				if n := g.stored(leader) - before; n != 1 {
					t.Errorf("%d messages", n)
				}
			})
		})
	}
}

// TestAMemberKeepsItsWordWhenItLeads: who comes to lead after a follower has given up a send knows that its client has no answer.
func TestAMemberKeepsItsWordWhenItLeads(t *testing.T) {
	for name, leads := range map[string]int{"itself": 1, "the other": 2} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				follower, next := (leader+1)%3, (leader+leads)%3
				g.send(follower, "T", 0, "", "x", protocol.Success)
				g.pass(5 * time.Second)
				before := g.stored(leader)
				g.net.CutOneWay(g.members[leader].name, g.members[follower].name)
				a := single(unique("A"), "x")
				if resp := g.call(follower, a.code, sendFields("T", a.queue, a.props), a.body); resp.Code == protocol.Success {
					t.Error("it was answered")
				}
				g.net.HealAll()
				g.pass(3 * time.Second)
				if err := g.members[leader].broker.Node().TransferLeadership(t.Context(), g.members[next].name); err != nil {
					t.Fatal(err)
				}
				g.eventually("the next leader", func() bool { return g.leader() == next })
				a.at(g, follower)
				if n := g.stored(next) - before; n != 1 {
					t.Errorf("%d messages", n)
				}
			})
		})
	}
}

// TestAnAnsweredRetryIsNoLongerInDoubt: a client sends again what its broken connection left in doubt, and has an answer. If it sends the same object once more,
// it means another message, whoever leads by then.
func TestAnAnsweredRetryIsNoLongerInDoubt(t *testing.T) {
	for name, returns := range map[string]bool{"to the next leader": false, "to a leader that returns": true} {
		t.Run(name, func(t *testing.T) {
			three(t, func(t *testing.T, g *testGroup, leader int) {
				next := (leader + 1) % 3
				lead := func(from, to int) {
					t.Helper()
					if err := g.members[from].broker.Node().TransferLeadership(t.Context(), g.members[to].name); err != nil {
						t.Fatal(err)
					}
					g.eventually("the next leader", func() bool { return g.leader() == to })
				}
				a := single(unique("A"), "tick")
				first := a.at(g, leader)
				g.net.Reset("client", g.members[leader].name)
				g.pass(10 * time.Millisecond)
				if again := a.at(g, leader); again != first {
					t.Fatalf("the retry of %s is at %s", first, again)
				}
				g.pass(3 * time.Second)
				lead(leader, next)
				if returns {
					g.pass(time.Second)
					lead(next, leader)
				}
				if third := a.at(g, leader); third == first {
					t.Error("what was sent again after an answer is not stored")
				}
			})
		})
	}
}

// TestTheNewestSendsOfAConnection: the faster a client sends, the more of its sends are remembered, and a slow one takes no more room.
func TestTheNewestSendsOfAConnection(t *testing.T) {
	for name, tt := range map[string]struct{ sends, every, room int }{ // ms
		"slow":          {1000, 100, sendsMin},
		"fast":          {3000, 1, 4096},
		"beyond limits": {100_000, 0, sendsMax},
	} {
		c, now := &connection{}, time.Now().UnixMilli()
		for i := range tt.sends {
			now += int64(tt.every)
			c.sent(uint32(i+1), now)
		}
		s, kept := c.sends.Load(), map[uint32]bool{}
		s.each(now-clientTimeout.Milliseconds(), func(id uint32, at int64) {
			if want := now - int64(tt.sends-int(id))*int64(tt.every); at != want {
				t.Errorf("%s: send %d came at %d, not %d", name, id, want, at)
			}
			kept[id] = true
		})
		want := min(tt.sends, sendsMax)
		if tt.every > 0 {
			want = min(want, int(clientTimeout.Milliseconds())/tt.every+1)
		}
		if len(s.sends) != tt.room || len(kept) != want || !kept[uint32(tt.sends)] {
			t.Errorf("%s: room for %d, %d are kept, want %d and %d", name, len(s.sends), len(kept), tt.room, want)
		}
	}
}

// TestIDsOfSendsThroughAFollower: a follower tells the leader by which id it finds what was sent.
func TestIDsOfSendsThroughAFollower(t *testing.T) {
	one(t, nil, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		for i, properties := range []string{"", "DELAY\x013\x02", "TIMER_DELAY_SEC\x0130\x02", "TRAN_MSG\x01true\x02", "TRAN_MSG\x01true\x02DELAY\x013\x02", "TIMER_DELAY_SEC\x0130\x02TIMER_OUT_MS\x011\x02"} {
			properties += unique(fmt.Sprint("id", i))
			g.send(0, "T", 1, properties, "x", protocol.Success)
			ids := idsOf(&request{Request: &remoting.Request{Command: remoting.Command{Code: protocol.CodeSendMessageV2, Ext: sendFields("T", 1, properties)}}})
			if places, err := g.members[0].broker.State().FindByKey(ids[0], 0, math.MaxInt64, 2); err != nil || len(places) != 1 || len(ids) != 1 {
				t.Errorf("%q is at %v %v", properties, places, err)
			}
		}
	})
}

// Sends wait at both survivors while there is no leader, so one of them waits at the next leader. Their client has gone, and will send elsewhere.
func TestAWaitingSendIsDroppedWithItsConnection(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		single(unique("0"), "so that T is there").at(g, leader)
		others := []int{(leader + 1) % 3, (leader + 2) % 3}
		g.net.Cut(g.members[others[0]].name, g.members[others[1]].name)
		g.kill(leader)
		g.pass(10 * time.Millisecond)
		gone := make(chan error, len(others))
		for _, i := range others {
			go func() {
				a := single(unique(fmt.Sprint("A", i)), "x")
				_, err := g.try(i, a.code, sendFields("T", a.queue, a.props), a.body)
				gone <- err
			}()
		}
		g.pass(100 * time.Millisecond)
		for _, i := range others {
			g.net.Reset("client", g.members[i].name)
			if err := <-gone; err == nil {
				t.Fatal("the answer arrived")
			}
		}
		g.net.HealAll()
		next := g.leader(leader)
		g.pass(3 * time.Second)
		if n := g.stored(next); n != 1 {
			t.Errorf("%d abandoned sends were stored", n-1)
		}
	})
}

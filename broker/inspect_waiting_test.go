package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Every member says which messages wait, and until when, and the same of each by itself.
func TestMessagesThatNobodyGetsYet(t *testing.T) {
	race.SkipLong(t)
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.waitTransactions()
		g.send(leader, "T", 0, "", "makes the topic", protocol.Success)
		began := time.Now()
		g.send(leader, "T", 0, "TIMER_DELAY_SEC\x01600\x02UNIQ_KEY\x01a\x02KEYS\x01late\x02", "timed", protocol.Success)
		g.send(leader, "T", 0, "TIMER_DELAY_SEC\x0160\x02UNIQ_KEY\x01b\x02KEYS\x01soon\x02", "timed", protocol.Success)
		g.send(leader, "T", 0, "DELAY\x019\x02KEYS\x01level\x02", "delayed", protocol.Success) // 5 minutes
		half := g.half(leader, "T", "h")
		g.pass(time.Second)
		var positions []int64
		for i := range g.members {
			w, err := g.members[i].broker.Inspector().Waiting(9)
			if err != nil {
				t.Fatal(err)
			}
			shown := ""
			for _, m := range w.First {
				due := ""
				if !m.Due.IsZero() {
					due = m.Due.Sub(began).Round(time.Minute).String()
				}
				shown += fmt.Sprint(m.Kind, " ", m.Topic, " ", m.Keys, due, m.Producer, "; ")
				if held := g.held(i, m.Position); held == nil || *held != m {
					t.Errorf("member %d: %+v by itself: %+v", i, m, held)
				}
				positions = append(positions, m.Position)
			}
			if want := "time T soon1m0s; delay T level5m0s; time T late10m0s; transaction T PG; "; shown != want || w.Counts[WaitsForTime] != 2 {
				t.Errorf("member %d: %s %v, want %s", i, shown, w.Counts, want)
			}
		}
		g.end(leader, half, message.FlagCommit)
		g.pass(11 * time.Minute)
		for _, at := range positions {
			if held := g.held(leader, at); held != nil {
				t.Errorf("it has waited: %+v", held)
			}
		}
	})
}

// What came of a message that has waited is told: of a transaction that was rolled back, nothing.
func TestWhatCameOfMessagesThatWaited(t *testing.T) {
	one(t, func(o *Options) { o.Transactions.Most = 1 }, func(t *testing.T, g *testGroup) {
		g.waitTransactions()
		newTransactional(g, 0) // it knows no outcome
		g.send(0, "T", 0, "TIMER_DELAY_SEC\x0160\x02UNIQ_KEY\x01timed\x02", "x", protocol.Success)
		g.send(0, "T", 0, "DELAY\x013\x02UNIQ_KEY\x01delayed\x02", "x", protocol.Success)
		recalled := g.send(0, "T", 0, "TIMER_DELAY_SEC\x0160\x02UNIQ_KEY\x01recalled\x02", "x", protocol.Success)
		committed, rolledBack := g.half(0, "T", "committed"), g.half(0, "T", "rolledBack")
		g.half(0, "T", "given up")
		g.send(0, "T", 0, "UNIQ_KEY\x01plain\x02", "x", protocol.Success)
		ended := func(topic, id string) string {
			inspector, said := g.members[0].broker.Inspector(), "no message"
			if err := inspector.ByKey(topic, id, 1, func(m *message.Message) {
				held, err := inspector.Held(m)
				if err != nil {
					t.Fatal(err)
				}
				said = "waits"
				if held == nil {
					e, err := inspector.Ended(t.Context(), m)
					said = fmt.Sprint(err)
					if e != nil {
						said = e.Kind + ": " + e.Topic
					}
				}
			}); err != nil {
				t.Fatal(err)
			}
			return said
		}
		if said := ended(message.HalfTopic, "rolledBack"); said != "waits" {
			t.Errorf("an open transaction: %s", said)
		}
		g.end(0, committed, message.FlagCommit)
		g.end(0, rolledBack, message.FlagRollback)
		handle, _ := recalled.Ext.Get("recallHandle")
		if resp := g.call(0, protocol.CodeRecallMessage, fields("topic", "T", "recallHandle", handle), nil); resp.Code != protocol.Success {
			t.Fatalf("recall: %d %q", resp.Code, resp.Remark)
		}
		g.pass(100 * time.Second)
		for _, want := range [][3]string{
			{message.TimerTopic, "timed", "time: T"}, {message.ScheduleTopic, "delayed", "delay: T"}, {message.TimerTopic, "recalled", "time: "},
			{message.HalfTopic, "committed", "transaction: T"}, {message.HalfTopic, "rolledBack", "transaction: "},
			{message.HalfTopic, "given up", "transaction: " + message.CheckMaxTimeTopic}, {"T", "plain", "<nil>"},
		} {
			if said := ended(want[0], want[1]); said != want[2] {
				t.Errorf("%s: %q, want %q", want[1], said, want[2])
			}
		}
	})
}

// held is what a member says of the message at a place of the log.
func (g *testGroup) held(i int, at int64) *Waiting {
	g.t.Helper()
	inspector := g.members[i].broker.Inspector()
	m, err := inspector.Message(offset.Physical(at))
	if err != nil {
		g.t.Fatal(err)
	}
	held, err := inspector.Held(m)
	if err != nil {
		g.t.Fatal(err)
	}
	return held
}

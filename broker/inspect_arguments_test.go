package broker

import (
	"fmt"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestMovesCoversOnlyTheTopicThatIsNamed(t *testing.T) {
	resetGroup(t, func(t *testing.T, g *testGroup, leader int) {
		for _, c := range []struct {
			topic string
			to    Place
			want  string
		}{
			{"missing", Place{Offset: -1}, "[]"},
			{"T", Place{Offset: 4}, "[{T 0 10 4 false}]"},
			{"", Place{Offset: 4}, "[{T 0 10 4 false}]"},
			{"T", Place{Offset: 11}, "[]"},
			{"T", Place{Offset: -1, Time: time.UnixMilli(0)}, "[{T 0 10 0 false} {T 1 0 0 false} {T 2 0 0 false} {T 3 0 0 false}]"},
		} {
			if moves, err := g.members[leader].broker.Inspector().Moves("g", c.topic, c.to); err != nil || fmt.Sprint(moves) != c.want {
				t.Errorf("topic %q to %+v: got %v, %v; want %s", c.topic, c.to, moves, err, c.want)
			}
		}
	})
}

func TestInspectorTreatsANegativeLimitAsZero(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		g.send(leader, "T", 0, "KEYS\x01k\x02", "plain", protocol.Success)
		g.send(leader, "T", 0, "TIMER_DELAY_SEC\x01600\x02UNIQ_KEY\x01a\x02", "scheduled", protocol.Success)
		g.send(leader, "T", 0, "DELAY\x019\x02", "delayed", protocol.Success)
		g.pass(time.Second)
		i := g.members[leader].broker.Inspector()
		for limit, want := range map[int]int{-1: 0, 0: 0, 1: 1} {
			var byKey, before int
			if err := i.ByKey("T", "k", limit, func(*message.Message) { byKey++ }); err != nil || byKey != want {
				t.Errorf("ByKey with limit %d: %d messages, %v", limit, byKey, err)
			}
			if err := i.Before("T", -1, time.Time{}, limit, func(*message.Message) { before++ }); err != nil || before != want {
				t.Errorf("Before with limit %d: %d messages, %v", limit, before, err)
			}
			if w, err := i.Waiting(limit); err != nil || len(w.First) != 2*want || w.Counts[WaitsForTime] != 1 || w.Counts[WaitsForLevel] != 1 {
				t.Errorf("Waiting with limit %d: %+v, %v", limit, w, err)
			}
		}
	})
}

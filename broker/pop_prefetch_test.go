package broker

import (
	"testing"

	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestPrefetch(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, leader int) {
		follower := (leader + 1) % 3
		g.send(leader, "T", 0, "", "first", protocol.Success)
		g.pop(leader, popFields("waits", "T"))
		first := g.popLater(leader, popFields("waits", "T", protocol.FieldPrefetch, 256))
		second := g.popLater(follower, popFields("waits", "T", protocol.FieldPrefetch, 256))
		g.fill(leader, "T", 400, 10)
		if a, b := len(<-first), len(<-second); a != 32 || b != 32 {
			t.Errorf("two waiting consumers got %d and %d messages, want 32 each", a, b)
		}

		for _, c := range []struct {
			group string
			more  []any
			want  int
		}{
			{"without", nil, 32},
			{"some", []any{protocol.FieldPrefetch, 100}, 100},
			{"too-many", []any{protocol.FieldPrefetch, 100_000}, 256},
			{"fewer", []any{protocol.FieldPrefetch, 1}, 32},
			{"ordered", []any{protocol.FieldPrefetch, 100, "order", true}, 32},
		} {
			if got := len(g.pop(follower, popFields(c.group, "T", c.more...))); got != c.want {
				t.Errorf("%s: got %d messages, want %d", c.group, got, c.want)
			}
		}
		for _, bad := range []string{"0", "-1", "many", ""} {
			g.wantCode(leader, protocol.InvalidParameter, protocol.CodePopMessage, popFields("g", "T", protocol.FieldPrefetch, bad), nil)
		}

		g.kill(leader)
		if got := len(g.pop(g.leader(leader), popFields("too-many", "T", protocol.FieldPrefetch, 256))); got != 401-256 {
			t.Errorf("after a fail-over: got %d messages, want the %d that are not leased", got, 401-256)
		}
	})
}

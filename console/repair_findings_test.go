package console

import (
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
)

func TestRecentRepairsAreFoundOncePerNode(t *testing.T) {
	now := time.Now()
	event := func(kind, node string, age time.Duration) *state.Event {
		return &state.Event{Kind: kind, Node: node, Time: now.Add(-age).UnixMilli()}
	}
	var nodes []string
	for _, f := range checkRepairs("g", []*state.Event{
		event(broker.EventRepaired, "n0", 61*time.Minute),
		event(broker.EventRepaired, "n2", 59*time.Minute),
		event(broker.EventRepaired, "n1", time.Minute),
		event(broker.EventRepaired, "n2", time.Minute),
		event(broker.EventStarted, "n3", time.Minute),
	}, now) {
		nodes = append(nodes, f.Params["node"])
	}
	if !slices.Equal(nodes, []string{"n1", "n2"}) {
		t.Errorf("the findings are about %v", nodes)
	}
}

package console

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/health"
)

// checkRepairs returns a finding for each node that has recently repaired corrupt data of a broker group.
func checkRepairs(group string, events []*state.Event, now time.Time) (found []health.Finding) {
	var nodes []string
	for _, e := range events {
		if e.Kind == broker.EventRepaired && now.Sub(time.UnixMilli(e.Time)) < health.RepairWindow {
			nodes = append(nodes, e.Node)
		}
	}
	slices.Sort(nodes)
	for _, node := range slices.Compact(nodes) {
		found = append(found, health.DamageRepaired.Find("node", node, "group", group))
	}
	return found
}

package placement

import (
	"cmp"
	"context"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/statictopic"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// ends returns the offset that the next message of each queue will get.
func (h *handler) ends(t *state.Topic) []int64 {
	ends := make([]int64, t.Queues())
	for queue := range t.Queues() {
		ends[queue] = int64(h.State.Range(consumequeue.Key{Topic: t.ID, Queue: queue}).Max)
	}
	return ends
}

func (h *handler) holdings(r *rpc.Request) error {
	if err := cmp.Or(r.RequireSuperUser("retire a broker group"), h.decode(r, &struct{}{})); err != nil {
		return err
	}
	var result placement.Holdings
	all, _ := h.State.Topics()
	subscribers := h.Backlog.Subscribers()
	for _, t := range all {
		for _, end := range h.ends(t) {
			result.Stored += end
		}
		if mapping := statictopic.Of(t.Attributes); mapping.IsStatic() {
			if len(mapping.Hosted()) > 0 {
				result.Topics = append(result.Topics, placement.HeldTopic{Name: t.Name, Static: true})
			}
		} else if t.WriteQueues > 0 && !h.isManaged(t.Name) {
			result.Topics = append(result.Topics, placement.HeldTopic{
				Name: t.Name, Queues: h.queues(t), ReadOnly: t.Perm&protocol.PermWrite == 0, Ordered: h.whyOrdered(t, subscribers[t.Name]),
			})
		}
	}
	slices.SortFunc(result.Topics, func(a, b placement.HeldTopic) int { return cmp.Compare(a.Name, b.Name) })
	report, err := h.Backlog.Check(context.Background(), h.State.NonBlocking(), loss.Query{Scope: loss.All})
	if err != nil {
		return err
	}
	report.Items = slices.DeleteFunc(report.Items, func(item loss.Item) bool { return !item.Kind.IsUndelivered() })
	result.Remaining = report.Truncated().Lines()
	slices.Sort(result.Remaining[:min(len(result.Remaining), loss.ItemsMax)])
	return reply(r, result)
}

package placement

import (
	"cmp"
	"context"
	"math"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/loss"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (h *handler) holdings(r *rpc.Request) error {
	var req placement.HoldingsRequest
	if err := cmp.Or(r.RequireSuperUser("retire a broker group"), h.decode(r, &req)); err != nil {
		return err
	}

	var result placement.Holdings
	all, _ := h.State.Topics()
	subscribers := h.Backlog.Subscribers()
	for _, t := range all {
		for _, end := range topics.Ends(h.State, t) {
			result.Stored += end
		}
		if mapping := t.Described().Mapping; mapping.IsStatic() {
			if len(mapping.Hosted()) > 0 {
				result.Topics = append(result.Topics, placement.HeldTopic{Name: t.Name, Static: true})
			}
		} else if t.WriteQueues > 0 && !h.isManaged(t.Name) {
			result.Topics = append(result.Topics, placement.HeldTopic{
				Name:     t.Name,
				Queues:   h.queues(t),
				ReadOnly: t.Perm&protocol.PermWrite == 0,
				Ordered:  h.whyOrdered(t, subscribers[t.Name]),
			})
		}
	}
	slices.SortFunc(result.Topics, func(a, b placement.HeldTopic) int { return cmp.Compare(a.Name, b.Name) })

	report, err := h.Backlog.Check(context.Background(), h.State.NonBlocking(), loss.Query{Scope: loss.All})
	if err != nil {
		return err
	}
	report.Items = slices.DeleteFunc(report.Items, func(item loss.Item) bool {
		return !item.Kind.IsUndelivered() && (req.DiscardHistory || !h.isKeptForReplay(item))
	})
	if len(report.Items) > 0 && report.Items[0].Kind == loss.History { // which is sorted last
		for _, item := range report.Items {
			result.KeptFor = max(result.KeptFor, cmp.Or(item.Retention, math.MaxInt64))
		}
	}

	result.Remaining = report.Truncated().Lines()
	slices.Sort(result.Remaining[:min(len(result.Remaining), loss.ItemsMax)])
	return reply(r, result)
}

// defaultRetention is the default of store.retention.
const defaultRetention = 72 * time.Hour

// isKeptForReplay reports whether an operator has asked for consumed messages to be kept. Every broker group has some
// under the default retention, and scripts rely on those not stopping a retirement.
func (h *handler) isKeptForReplay(item loss.Item) bool {
	t := h.State.Topic(item.Topic)
	if t == nil || item.Kind != loss.History {
		return false
	}
	return item.Retention == 0 || item.Retention > defaultRetention || topicattr.RetentionOf(t.Attributes) > 0 || h.State.Archive() != nil
}

package pull

import (
	"cmp"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A queue is pulled by one instance of a consumer group, so a message that this instance does not want is lost to the
// others. It counts as skipped if one of them subscribes to it, whether the broker or the client filters it out.

// contest holds the filters that decide whether a pull skips a message.
type contest struct {
	own    []selector.Selector // the puller's filter, or all that it may have
	rivals []clients.Variant   // the filters of the other instances, where they differ
}

// contestOf returns the contest of a checked pull, or nil if it cannot skip anything.
func contestOf(s *state.State, q *pull) *contest {
	in, h := &q.instance, &q.header
	if in.Broadcasting || len(in.Variants) == 0 {
		return nil
	}
	if q.light != nil && s.Group(q.group.Name) == nil {
		return nil
	}

	var own instances.Filter
	filter, ambiguous := q.filter, false
	switch {
	case h.SysFlag&protocol.PullSubscription != 0:
		own = selector.Canonical(h.ExpressionType, h.Subscription)
	case in.Ambiguous || in.Subscription == nil:
		ambiguous = true
	default:
		own, filter = in.Subscription.Canonical, in.Subscription.Filter
	}

	c := contest{own: slices.Clone(in.Absent)}
	for _, v := range in.Variants {
		if ambiguous {
			c.own = append(c.own, v.Filter)
		}
		if v.Canonical != own && slices.ContainsFunc(v.Clients, func(id string) bool { return id != in.ClientID }) {
			c.rivals = append(c.rivals, v)
		}
	}
	if len(c.rivals) == 0 || own.Expression == "*" || s.FeatureLevel() < state.LevelSafeguards {
		return nil
	}
	return &contest{append(c.own, filter), c.rivals}
}

// findSkips returns the messages that q skips if it continues at end, or nil if there are none.
func (c *contest) findSkips(s *state.State, q *pull, end offset.Queue) (*instances.CountSkips, error) {
	skips := &instances.CountSkips{Generation: q.generation, Retained: q.held(s).Min}
	wanted, each := make([]bool, len(c.rivals)), c.eachCandidate
	if q.light != nil {
		each = eachLightMessage
	}
	err := each(s, q, end, func(at offset.Queue, stored []byte) {
		if c.isSkipped(message.StoredProperties(stored), wanted) {
			skips.Offsets = append(skips.Offsets, at)
		}
	})
	if err != nil || len(skips.Offsets) == 0 {
		return nil, err
	}
	for i, v := range c.rivals {
		if wanted[i] {
			skips.For = instances.JoinNames(skips.For, v.Clients)
		}
	}
	return skips, nil
}

// eachCandidate visits the messages from q.from up to end whose tags a rival may want.
func (c *contest) eachCandidate(s *state.State, q *pull, end offset.Queue, visit func(offset.Queue, []byte)) error {
	mayMatch := func(tagsCode int64) bool {
		return slices.ContainsFunc(c.rivals, func(v clients.Variant) bool { return v.Filter.MayMatch(tagsCode) })
	}
	return backlog.EachMessage(s, s.NonBlocking(), q.key, offset.Range{Min: q.from, Max: end}, mayMatch, visit)
}

// eachLightMessage visits the messages of a light queue from q.from up to end.
func eachLightMessage(s *state.State, q *pull, end offset.Queue, visit func(offset.Queue, []byte)) error {
	for at := q.from; at < end; {
		batch, err := s.NonBlocking().ReadLight(state.LightRead{
			Queue:    q.lightName,
			Count:    int(end - at),
			BytesMax: BytesMax,
		}, at)
		if batch.Next <= at {
			return err
		}
		for _, m := range batch.Messages {
			if m.Offset < end {
				visit(m.Offset, m.Stored)
			}
		}
		at = batch.Next
	}
	return nil
}

// addSkips adds to the result of a read what it skips.
func (p *puller) addSkips(q *pull, res *pullResult) {
	if c := contestOf(p.State, q); c != nil && res.err == nil {
		if res.skips, res.err = c.findSkips(p.State, q, res.next); res.err != nil {
			*res = pullResult{next: q.from, held: res.held, err: res.err}
		}
	}
}

// isSkipped reports whether only rivals want a message, and marks those in wanted.
func (c *contest) isSkipped(properties string, wanted []bool) (skipped bool) {
	if !slices.ContainsFunc(c.own, func(own selector.Selector) bool { return !own.Selects(properties) }) {
		return false
	}
	for i, v := range c.rivals {
		if v.Filter.Selects(properties) {
			wanted[i], skipped = true, true
		}
	}
	return skipped
}

// countSkips replicates the skips of res and then sends it (invariant 5). A follower leaves the pull to the leader.
func (p *puller) countSkips(r *rpc.Request, q *pull, res pullResult) {
	if !q.leads {
		if err := p.Gate.LeaveToLeader(r, p.forward); err != nil {
			r.Fail(err)
		}
		return
	}
	res.skips.By = []string{cmp.Or(q.instance.ClientID, r.Client.String())}
	command := state.AppendChangeInstances(nil, q.groupQueue(), res.skips, 0)
	err := p.ChargedTo(r).ProposeReserved(command, 1, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		if o.Err != nil || o.Results[0].Code != state.OK {
			res = homeResult(q)
		}
		p.reply(r, q, res)
	}))
	if err != nil {
		p.Gate.RetryOrFail(r, err)
	}
}

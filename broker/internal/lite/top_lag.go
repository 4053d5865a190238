package lite

import (
	"cmp"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// lagging is a lite topic with unacknowledged messages.
type lagging struct {
	queue   string
	lag     int64
	offset  offset.Queue // the offset of the first of them
	ordinal offset.Queue // the ordinal of that message in its queue of the parent topic
}

// topK keeps the first k of the values that it is given, in an order.
type topK struct {
	k       int
	compare func(a, b lagging) int
	kept    []lagging
}

func (t *topK) add(l lagging) {
	if at, _ := slices.BinarySearchFunc(t.kept, l, t.compare); at < t.k {
		t.kept = slices.Insert(t.kept[:min(len(t.kept), t.k-1)], at, l)
	}
}

// describeLag completes info for all lite topics of a consumer group. It reads only the messages that may be among the
// k oldest: in a queue of the parent topic, those are the ones with the lowest ordinals.
func describeLag(info *protocol.LiteGroupInfo, s *state.State, messages state.MessageReader, b *binding, k int) (err error) {
	longest := topK{
		k:       k,
		compare: func(a, b lagging) int { return cmp.Or(cmp.Compare(b.lag, a.lag), cmp.Compare(a.queue, b.queue)) },
	}
	oldest := map[int32]*topK{}
	prefix := b.queue("")
	var first []light.Reference
	for p := range s.Light().Progress(light.Filter{Parent: b.parent.ID, Prefix: prefix}, b.group.Name, true) {
		p.Consumer = backlog.WithoutRemoved(s, p.Queue, p.Consumer)
		if first, _ = s.Light().References(first[:0], p.Queue.Name, p.Consumer.Offset(), 1); len(first) == 0 {
			continue
		}
		l := lagging{p.Queue.Name, p.Consumer.Lag(p.Queue), p.Consumer.Offset(), first[0].Ordinal}
		if oldest[first[0].Queue] == nil {
			oldest[first[0].Queue] = &topK{
				k:       max(k, 1),
				compare: func(a, b lagging) int { return cmp.Compare(a.ordinal, b.ordinal) },
			}
		}
		info.Lag += l.lag
		longest.add(l)
		oldest[first[0].Queue].add(l)
	}

	describe := func(to []protocol.LiteLag, all []lagging) []protocol.LiteLag {
		for _, l := range all {
			stored, miss := storeTime(messages, l.queue, l.offset, -1)
			to, err = append(to, protocol.LiteLag{
				LiteTopic: l.queue[len(prefix):],
				Lag:       l.lag,
				Oldest:    stored,
			}), cmp.Or(err, miss)
		}
		return to
	}
	info.ByLag = describe(nil, longest.kept)
	for _, of := range oldest {
		info.ByAge = describe(info.ByAge, of.kept)
	}

	info.ByAge = slices.DeleteFunc(info.ByAge, func(l protocol.LiteLag) bool { return l.Oldest < 0 })
	slices.SortFunc(info.ByAge, func(a, b protocol.LiteLag) int {
		return cmp.Or(cmp.Compare(a.Oldest, b.Oldest), cmp.Compare(a.LiteTopic, b.LiteTopic))
	})
	if len(info.ByAge) > 0 {
		info.Oldest = info.ByAge[0].Oldest
	}
	info.ByAge = info.ByAge[:min(len(info.ByAge), k)]
	return err
}

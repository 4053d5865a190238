package backlog

import (
	"cmp"
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// sizeSamples is from how many messages of a queue their mean size is estimated.
const sizeSamples = 4

// Holder is what one consumer group has not read of one topic, or all of a topic that has none.
type Holder struct {
	Unread         // the oldest of the messages
	Messages int64 // in the local log
	Bytes    int64 // estimated
}

// Holders describes all unread messages in the local log.
type Holders struct {
	All []Holder // the largest first
	// Messages and Bytes cover each queue from its first unread message on. Bytes is an estimate.
	Messages, Bytes int64
}

// Holders counts what [View.FirstUnreadBefore] looks at. It reads a few units of each queue that has unread messages.
func (v *View) Holders() (h Holders, err error) {
	type name struct{ group, topic string }
	places := map[name]int{}
	for t, spans := range v.surveyedUnread {
		k := keyOf(t, spans[0].queue)
		rest := offset.Range{Min: spans[0].first, Max: v.state.Range(k).Max}
		size := v.meanSize(k, rest)
		h.Messages, h.Bytes = h.Messages+int64(rest.Max-rest.Min), h.Bytes+int64(rest.Max-rest.Min)*size
		for _, s := range spans {
			at, ok, err := v.state.LocalPosition(k, s.first)
			if err != nil {
				return Holders{}, err
			}
			if !ok {
				continue
			}
			place, known := places[name{s.group, t.Name}]
			if !known {
				place, places[name{s.group, t.Name}] = len(h.All), len(h.All)
				h.All = append(h.All, Holder{Unread: Unread{Group: s.group, Topic: t.Name, Kind: s.kind, Position: at}})
			}
			one := &h.All[place]
			one.Position = min(one.Position, at)
			one.Messages += s.messages
			one.Bytes += s.messages * size
		}
	}

	slices.SortFunc(h.All, func(a, b Holder) int {
		return cmp.Or(cmp.Compare(b.Bytes, a.Bytes), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Group, b.Group))
	})
	return h, nil
}

// meanSize estimates the size of the messages of queue k in r. Those that cannot be read are left out.
func (v *View) meanSize(k consumequeue.Key, r offset.Range) int64 {
	var units []consumequeue.Unit
	samples := min(r.Max-r.Min, sizeSamples)
	for i := range samples {
		units, _ = v.state.Units(units, k, r.Min+(r.Max-r.Min)*(2*i+1)/(2*samples), 1)
	}
	var total int64
	for _, u := range units {
		total += int64(u.Size)
	}
	return total / int64(max(len(units), 1))
}

package search

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"math"
	"sort"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/offset"
)

// remainder is the part of a queue that has yet to be searched.
type remainder struct {
	offset.Range
	key    consumequeue.Key
	newest consumequeue.Unit // zero if it is archived or gone
}

var errCursor = fmt.Errorf("%w: the cursor is incomplete, or from another topic; begin the search again", msgsearch.ErrQuery)

// firstRemainders returns the messages of each queue in the time range of q.
func firstRemainders(s *state.State, messages state.MessageReader, t *state.Topic, q msgsearch.Query) (all []*remainder, err error) {
	for queue := range t.Queues() {
		k := consumequeue.Key{Topic: t.ID, Queue: queue}
		r := s.Range(k)
		if !q.From.IsZero() {
			r.Min, err = messages.OffsetByTime(k, q.From.UnixMilli(), false)
		}
		if err == nil && !q.Until.IsZero() {
			r.Max, err = messages.OffsetByTime(k, q.Until.UnixMilli()+1, false)
		}
		if err != nil {
			return nil, err
		}
		all = append(all, &remainder{Range: r, key: k})
	}
	return all, nil
}

// encodeCursor writes varints: the topic's id, the number of remainders, and the queue, start and length of each.
func encodeCursor(all []*remainder) string {
	if len(all) == 0 {
		return ""
	}
	b := binary.AppendUvarint(binary.AppendUvarint(nil, uint64(all[0].key.Topic)), uint64(len(all)))
	for _, r := range all {
		for _, n := range []offset.Queue{offset.Queue(r.key.Queue), r.Min, r.Max - r.Min} {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	return base64.RawURLEncoding.EncodeToString(b)
}

func decodeCursor(cursor string, t *state.Topic) (all []*remainder, _ error) {
	b, err := base64.RawURLEncoding.DecodeString(cursor)
	valid := err == nil
	next := func(most uint64) uint64 {
		n, size := binary.Uvarint(b)
		b, valid = b[max(size, 0):], valid && size > 0 && n <= most
		return n
	}
	topic := next(math.MaxUint32)
	for count := next(uint64(len(b))); valid && count > 0; count-- {
		r := &remainder{key: consumequeue.Key{Topic: t.ID, Queue: int32(next(math.MaxInt32))}}
		r.Min = offset.Queue(next(math.MaxInt64))
		r.Max = r.Min + offset.Queue(next(uint64(math.MaxInt64-r.Min)))
		if r.key.Queue < t.Queues() && len(all) < int(t.Queues()) { // the topic may have lost queues since
			all = append(all, r)
		}
	}
	if !valid || len(b) > 0 || topic != uint64(t.ID) {
		return nil, errCursor
	}
	return all, nil
}

// count returns the number of messages in r. The holes of a compacted queue do not count.
func count(s *state.State, k consumequeue.Key, r offset.Range) int64 {
	return int64(r.Max-r.Min) - (s.HolesFrom(k, r.Min) - s.HolesFrom(k, r.Max))
}

// NewestFrom returns the queue offset at which the last limit messages in r begin.
func NewestFrom(s *state.State, k consumequeue.Key, r offset.Range, limit int) offset.Queue {
	return r.Min + offset.Queue(sort.Search(int(r.Max-r.Min), func(i int) bool {
		return count(s, k, offset.Range{Min: r.Min + offset.Queue(i), Max: r.Max}) <= int64(limit)
	}))
}

package compaction

import (
	"errors"
	"math"
	"sort"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/consumequeue/keyindex"
	"github.com/raftmq/raftmq/internal/offset"
)

const (
	// snapshotBytesPerKey is the allowance for a survivor in a snapshot. docs/topic-kinds.md has the measured size.
	snapshotBytesPerKey = 16
	// countTimeMax is the time after which PassCosts reads no further interval.
	countTimeMax = 100 * time.Millisecond
)

// uncompacted describes the messages of an interval that are at or above their horizons.
type uncompacted struct {
	end      offset.Physical
	messages int64
}

// PassCosts returns, for each interval that ends at one of boundaries, the size of its copies and by how much they
// enlarge a snapshot, if no message is superseded. Calls must not overlap.
//
// It remembers what it has read of the consume queues. On a long log, the first calls return only the oldest intervals.
func (c *Compactor) PassCosts(boundaries []state.Boundary) (copyBytes, snapshotGrowth []int64, err error) {
	table, copyBytes := c.State.Survivors(), make([]int64, len(boundaries)+1)
	next, keysLeft := map[consumequeue.Key]offset.Queue{}, map[uint32]int64{}
	for k := range table.Backlog(math.MaxInt64) {
		for s := range table.All(k) {
			copyBytes[sort.Search(len(boundaries), func(i int) bool { return s.Position < boundaries[i].End })] += int64(s.Size)
		}
		_, next[k], _ = table.Bounds(k)
		keysLeft[k.Topic] = SurvivorsMax
	}

	known, began := c.sizes, time.Now()
	c.sizes = map[uncompacted]int64{}
	for i, b := range boundaries {
		part := uncompacted{end: b.End}
		keys := int64(0)
		ranges := map[consumequeue.Key]offset.Range{}
		for k, end := range table.Backlog(b.End) {
			if count := int64(end - next[k]); count > 0 {
				ranges[k], next[k] = offset.Range{Min: next[k], Max: end}, end
				part.messages, keys = part.messages+count, keys+min(count, keysLeft[k.Topic])
				keysLeft[k.Topic] = max(keysLeft[k.Topic]-count, 0)
			}
		}

		size, ok := known[part]
		if !ok {
			if time.Since(began) > countTimeMax {
				break
			}
			for k, r := range ranges {
				n, err := c.copyBytes(k, r)
				if err != nil {
					return nil, nil, err
				}
				size += n
			}
		}

		c.sizes[part] = size
		copyBytes[i], snapshotGrowth = copyBytes[i]+size, append(snapshotGrowth, keys*snapshotBytesPerKey)
	}
	return copyBytes[:len(snapshotGrowth)], snapshotGrowth, nil
}

// IndexGrowth returns by how much the files of the key index may grow during a pass that writes copyBytes of log. The
// entries that are still in memory are written with those of the copies, and those of the originals are freed up to one
// run later.
func (c *Compactor) IndexGrowth(copyBytes int64) int64 {
	unwritten, all := c.State.KeyIndexBytesBefore(0), c.State.KeyIndexBytesBefore(math.MaxInt64)
	return unwritten + min(copyBytes*indexBytesPerByte, all, keyindex.RunBytes)
}

// copyBytes returns the log that copies of the messages of queue k with the given ordinals take.
func (c *Compactor) copyBytes(k consumequeue.Key, ordinals offset.Range) (total int64, err error) {
	var units []consumequeue.Unit
	origin := c.State.Origin(k)
	for at := max(ordinals.Min, c.State.LocalRange(k).Min-origin); err == nil && at < ordinals.Max; at += offset.Queue(max(len(units), 1)) {
		units, err = c.State.Units(units[:0], k, at+origin, int(min(ordinals.Max-at, ingest.UnitsPerRead)))
		for _, u := range units {
			total += int64(u.Size) + copyOverhead
		}
	}
	if err != nil && !errors.Is(err, consumequeue.ErrOutOfRange) { // else the topic was deleted, or its messages have expired
		return 0, c.explain(k, err)
	}
	return total, nil
}

package compaction

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/compacted"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/message"
)

// A window ends when its keys take windowBytesMax, counting keyOverhead for each. More keys only take more windows. The
// price is that a key which occurs in several of them is copied in each.
const (
	windowBytesMax = 32 << 20
	keyOverhead    = 128
)

// window is a run of consecutive messages from the horizon of a queue on.
type window struct {
	ordinals offset.Range
	last     map[string]offset.Queue       // by key, the ordinal of its last message
	replaces map[offset.Queue]offset.Queue // by the ordinal of such a message, that of the survivor with its key
	bytes    int
}

func newWindow(horizon offset.Queue) *window {
	return &window{
		ordinals: offset.Range{Min: horizon, Max: horizon},
		last:     map[string]offset.Queue{},
		replaces: map[offset.Queue]offset.Queue{},
	}
}

// add extends the window by the next message, and reports whether there is room for more. A message without a key never
// survives.
func (w *window) add(key string) (more bool) {
	if key != "" {
		if _, known := w.last[key]; !known {
			w.bytes += len(key) + keyOverhead
		}
		w.last[strings.Clone(key)] = w.ordinals.Max // a copy, or the map would keep all properties of the message
	}
	w.ordinals.Max++
	return w.bytes < windowBytesMax
}

// compactWindow adds to b the commands that raise the horizon from ordinals.Min towards ordinals.Max, and returns where
// it will be.
func (c *Compactor) compactWindow(b *batch, k consumequeue.Key, ordinals offset.Range) (reached offset.Queue, err error) {
	present, err := c.State.OrdinalsIn(k, 0, 0)
	if err != nil {
		return 0, err
	}
	if first := max(present.Min, c.State.FirstOrdinal(k)); first > ordinals.Min { // they were removed before the topic was compacted
		reached = min(first, ordinals.Max)
		return reached, b.drop(k, offset.Range{Min: ordinals.Min, Max: reached})
	}
	w := newWindow(ordinals.Min)
	err = c.State.ExportMessages(k, ordinals, false, func(m tier.Message) bool {
		return w.add(compacted.Key(message.StoredProperties(m.Stored))) && b.ctx.Err() == nil
	})
	if err != nil && w.ordinals.Max == ordinals.Min { // after a later failure, the next window begins with that message
		return ordinals.Min + 1, c.giveUp(b, k, ordinals.Min, err)
	}
	if err := cmp.Or(b.ctx.Err(), c.findReplaced(b, k, w)); err != nil {
		return 0, err
	}
	return w.ordinals.Max, c.copyLast(b, k, w)
}

// findReplaced fills in w.replaces.
func (c *Compactor) findReplaced(b *batch, k consumequeue.Key, w *window) error {
	hashes := make(map[uint32]bool, len(w.last))
	for key := range w.last {
		hashes[compacted.Hash(key)] = true
	}
	for s := range c.State.Survivors().All(k) {
		if !hashes[s.KeyHash] {
			continue
		}
		old, err := c.State.ReadSurvivor(k, s)
		if err != nil {
			err = c.giveUp(b, k, s.Ordinal, err)
		} else if ordinal, ok := w.last[compacted.Key(message.StoredProperties(old.Stored))]; ok { // invariant 3
			w.replaces[ordinal] = s.Ordinal
		}
		if err = cmp.Or(err, b.ctx.Err()); err != nil {
			return err
		}
	}
	return nil
}

// copyLast adds to b the copies of the last message of each key in w, in the order of the queue.
func (c *Compactor) copyLast(b *batch, k consumequeue.Key, w *window) (err error) {
	horizon := w.ordinals.Min
	keep := func(m tier.Message) bool {
		replaces, ok := w.replaces[m.Ordinal]
		if !ok {
			replaces = -1
		}
		err = b.copy(&state.SurvivorCopy{
			Queue:       k,
			Ordinal:     m.Ordinal,
			Horizon:     horizon,
			Replaces:    replaces,
			KeyHash:     compacted.Hash(compacted.Key(message.StoredProperties(m.Stored))),
			TagsCode:    m.Unit.TagsCode,
			StoreTime:   m.StoreTime,
			IndexHashes: m.KeyHashes,
			Stored:      m.Stored,
		}, m.Unit.Position)
		horizon = m.Ordinal + 1
		return err == nil
	}

	for left := slices.Sorted(maps.Values(w.last)); len(left) > 0; {
		run := 1
		for run < len(left) && left[run] == left[0]+offset.Queue(run) {
			run++
		}
		readErr := c.State.ExportMessages(k, offset.Range{Min: left[0], Max: left[0] + offset.Queue(run)}, false, keep)
		if readErr != nil || err != nil {
			return cmp.Or(readErr, err)
		}
		left = left[run:]
	}
	if horizon < w.ordinals.Max {
		return b.drop(k, offset.Range{Min: horizon, Max: w.ordinals.Max})
	}
	return nil
}

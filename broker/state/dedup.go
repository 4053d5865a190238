package state

import (
	"encoding/binary"
	"hash/maphash"
	"math/bits"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/featurelevel"
	"github.com/raftmq/raftmq/internal/offset"
)

// LevelDedup is the feature level from which on a message may have a SendKey.
const LevelDedup = featurelevel.Dedup

// SendKey identifies an idempotent send. It is stored with the message, so every member can find that message by it
// until the window has passed. The zero SendKey is that of a send that is not idempotent.
type SendKey struct {
	Topic       uint32 // the id of the topic to which it was sent, also if the message waits in another
	Fingerprint uint64 // a hash of the message id and the content
	Window      time.Duration
}

// IsZero reports whether the send is not idempotent.
func (k SendKey) IsZero() bool { return k.Window == 0 }

// DedupEntriesMax is the default of Options.DedupEntriesMax.
const DedupEntriesMax = 10_000_000

const tableDedup uint8 = 16

// dedupIndex finds the messages of idempotent sends. It is a function of the log, but no part of the replicated state:
// checkpoints have it, and snapshots and digests do not. That is enough, because a member that starts from a snapshot
// applies all of the retained log afterwards.
//
// The entries of a topic are in generations, which expire whole. A generation takes entries for half a window, so a
// look-up asks three tables, and an entry stays for one and a half windows at most. Beyond entriesMax, the topic with
// the most entries loses its oldest generation early: a retry of those sends is stored again.
type dedupIndex struct {
	entriesMax int

	mu      sync.Mutex
	topics  map[uint32][]*generation // the oldest first
	entries int
	evicted uint64        // entries that were dropped before they expired
	unsaved []*generation // those with entries that no checkpoint has
	pending int           // the bytes of those entries
}

type generation struct {
	topic   uint32
	first   offset.Physical // the position of its first message
	began   int64           // store time, ms
	expires int64           // the same, of the end of its last window
	places  fingerprintTable
	blocks  uint32 // records in checkpoints
	unsaved []byte
}

const (
	dedupEntrySize = 16
	// dedupBlockSize bounds a record. The database rewrites the neighbours of a record that it adds.
	dedupBlockSize = 2000 * dedupEntrySize
)

var dedupOf = registerTable(
	tableSpec{
		table: tableDedup,
		name:  "dedup, in state.db only",
		key:   "u32 topic id, i64 position of the first message of a generation, u32 number of the block",
		value: "i64 store time of that message, i64 store time at which the generation expires; for each send u64 fingerprint, i64 position",
	},
	func() *dedupIndex {
		return &dedupIndex{entriesMax: DedupEntriesMax, topics: map[uint32][]*generation{}}
	})

// add indexes a message that was applied.
func (x *dedupIndex) add(m *machine, key SendKey, at offset.Physical, storeTime int64) {
	x.mu.Lock()
	defer x.mu.Unlock()
	all, window := x.topics[key.Topic], key.Window.Milliseconds()
	if n := len(all); n == 0 || storeTime-all[n-1].began >= window/2 || all[n-1].places.added > x.entriesMax/4 {
		all = x.beginGenerationLocked(m, key.Topic, at, storeTime)
	}
	g := all[len(all)-1]
	g.places.put(key.Fingerprint, at)
	g.expires = max(g.expires, storeTime+window)
	if len(g.unsaved) == 0 {
		x.unsaved = append(x.unsaved, g)
	}
	g.unsaved = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(g.unsaved, key.Fingerprint), uint64(at))
	x.pending += dedupEntrySize
	for x.entries++; x.entries > x.entriesMax; {
		x.evictLocked(m)
	}
}

// beginGenerationLocked adds a generation to a topic, drops those that have expired, and returns the topic's
// generations.
//
// At a steady rate one generation expires whenever one begins, and the new one takes over its table. Growing a new
// table instead would pause Apply for each rehash and fault in every page.
func (x *dedupIndex) beginGenerationLocked(m *machine, topic uint32, at offset.Physical, storeTime int64) []*generation {
	g := &generation{topic: topic, first: at, began: storeTime}
	if all := x.topics[topic]; len(all) > 0 {
		oldest, newest := all[0], all[len(all)-1]
		newest.places.flush() // so that look-ups need not scan its batch
		expected := newest.places.added
		if oldest.expires < storeTime && newest.expires >= storeTime && x.entries-oldest.places.added+expected <= x.entriesMax {
			g.places = oldest.places.recycle(expected)
		}
	}
	x.expireLocked(m, topic, storeTime)
	x.topics[topic] = append(x.topics[topic], g)
	return x.topics[topic]
}

// expireLocked drops the generations of a topic that have expired at now (ms).
func (x *dedupIndex) expireLocked(m *machine, topic uint32, now int64) {
	for _, g := range slices.Clone(x.topics[topic]) {
		if g.expires < now {
			x.dropLocked(m, g)
		}
	}
}

// evictLocked drops the oldest generation of the topic with the most entries, so that a busy topic does not shorten the
// window of a quiet one.
func (x *dedupIndex) evictLocked(m *machine) {
	var oldest *generation
	most := 0
	for topic, all := range x.topics {
		entries := 0
		for _, g := range all {
			entries += g.places.added
		}
		if entries > most || (entries == most && topic < oldest.topic) {
			oldest, most = all[0], entries
		}
	}
	if oldest.expires >= m.meta.wallTime {
		x.evicted += uint64(oldest.places.added)
	}
	x.dropLocked(m, oldest)
}

func (x *dedupIndex) dropLocked(m *machine, g *generation) {
	for block := range g.blocks {
		m.removeRecord(tableDedup, g.key(block))
	}
	x.entries, x.pending = x.entries-g.places.added, x.pending-len(g.unsaved)
	g.places, g.unsaved = fingerprintTable{}, nil
	if x.topics[g.topic] = slices.DeleteFunc(x.topics[g.topic], func(other *generation) bool { return other == g }); len(x.topics[g.topic]) == 0 {
		delete(x.topics, g.topic)
	}
}

func (g *generation) key(block uint32) string {
	key := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, g.topic), uint64(g.first))
	return string(binary.BigEndian.AppendUint32(key, block))
}

// gather drops what has expired, and puts the new entries into the next checkpoint.
func (x *dedupIndex) gather(m *machine) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for topic := range x.topics {
		x.expireLocked(m, topic, m.meta.wallTime)
	}
	for _, g := range x.unsaved {
		for entries := range slices.Chunk(g.unsaved, dedupBlockSize) {
			value := binary.BigEndian.AppendUint64(make([]byte, 0, 16+len(entries)), uint64(g.began))
			m.putRecord(tableDedup, g.key(g.blocks), append(binary.BigEndian.AppendUint64(value, uint64(g.expires)), entries...))
			g.blocks++
		}
		g.unsaved = nil
	}
	x.unsaved, x.pending = nil, 0
}

// restore takes the blocks in the order of their keys.
func (x *dedupIndex) restore(k, v reader) bool {
	topic := k.uint32()
	first := offset.Physical(k.int64())
	block := k.uint32()
	began, expires := v.int64(), v.int64()
	all := x.topics[topic]
	if block == 0 {
		all = append(all, &generation{topic: topic, first: first, began: began})
	}
	if !k.ok() || len(all) == 0 || len(v.src) == 0 || len(v.src)%dedupEntrySize != 0 {
		return false
	}
	g := all[len(all)-1]
	if g.first != first || g.blocks != block {
		return false
	}
	x.topics[topic], x.entries = all, x.entries-g.places.added
	for len(v.src) > 0 {
		fingerprint := v.uint64()
		g.places.put(fingerprint, offset.Physical(v.int64()))
	}
	g.blocks = block + 1
	g.expires = expires
	x.entries += g.places.added
	return v.ok()
}

// records adds nothing: the index is in no snapshot.
func (x *dedupIndex) records(func(key string, value []byte)) {}

// unsavedBytes is about how much the next checkpoint writes of the index.
func (x *dedupIndex) unsavedBytes() int64 {
	x.mu.Lock()
	defer x.mu.Unlock()
	return int64(x.pending)
}

// FindSend returns the position of the newest message that was stored with the topic and the fingerprint of key. It
// finds every such message within its window, unless the index has overflowed, and may find older ones: the caller
// reads the message, and compares.
func (s *State) FindSend(key SendKey) (at offset.Physical, found bool) {
	x := dedupOf(s.live.Load())
	x.mu.Lock()
	defer x.mu.Unlock()
	all := x.topics[key.Topic]
	for _, g := range all {
		g.places.prefetch(key.Fingerprint)
	}
	for _, g := range slices.Backward(all) {
		if at, found = g.places.get(key.Fingerprint); found {
			break
		}
	}
	return at, found
}

// DedupEntries returns how many idempotent sends the index has, and how many it has dropped early since the start
// because it was full.
func (s *State) DedupEntries() (entries int, evicted uint64) {
	x := dedupOf(s.live.Load())
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.entries, x.evicted
}

// fingerprintTable maps fingerprints to the position of their newest message. The zero table is empty.
//
// It is a hash table with linear probing. The slots of a large table are in neither the processor's cache nor its TLB,
// so probing reads a separate array with one byte of hash for each slot, and a look-up of a new fingerprint rarely
// touches a slot. Insertions are made in batches, whose cache misses overlap. With a Go map they took 4 % of the
// processor time of a broker group at full load.
type fingerprintTable struct {
	slots      []fingerprinted // a power of two of them, at most three quarters used
	tags       []uint8         // for each slot: 0 if it is empty, whatever it contains; otherwise the tag of its fingerprint
	used       int
	multiplier uint64          // odd. Seeded as a Go map is: clients cannot choose fingerprints with the same slot, and no result depends on it
	batch      []fingerprinted // not in slots yet, the newest last
	added      int             // calls of put
	touched    uint8           // keeps the compiler from dropping the loads of prefetch
}

type fingerprinted struct {
	fingerprint uint64
	at          offset.Physical
}

const fingerprintBatch = 32

func (t *fingerprintTable) put(fingerprint uint64, at offset.Physical) {
	t.added++
	if t.batch = append(t.batch, fingerprinted{fingerprint, at}); len(t.batch) == fingerprintBatch {
		t.flush()
	}
}

func (t *fingerprintTable) get(fingerprint uint64) (at offset.Physical, found bool) {
	for _, e := range slices.Backward(t.batch) {
		if e.fingerprint == fingerprint {
			return e.at, true
		}
	}
	if t.used == 0 {
		return 0, false
	}
	if i, _ := t.probe(fingerprint); t.tags[i] != 0 {
		return t.slots[i].at, true
	}
	return 0, false
}

// prefetch loads the first tag that probe will read into the cache. Nothing waits for the result, so the misses of
// consecutive calls overlap.
func (t *fingerprintTable) prefetch(fingerprint uint64) {
	if len(t.tags) > 0 {
		home, _ := t.hash(fingerprint)
		t.touched += t.tags[home]
	}
}

// recycle returns an empty table with room for about the given number of entries. It reuses the memory of t unless that
// is too large. t must not be used again.
func (t *fingerprintTable) recycle(entries int) fingerprintTable {
	if len(t.slots) > 4*entries {
		return fingerprintTable{}
	}
	clear(t.tags)
	return fingerprintTable{slots: t.slots, tags: t.tags, multiplier: t.multiplier}
}

func (t *fingerprintTable) flush() {
	if 4*(t.used+len(t.batch)) > 3*len(t.slots) {
		t.grow()
	}
	for _, e := range t.batch {
		t.prefetch(e.fingerprint)
	}
	for _, e := range t.batch {
		t.insert(e)
	}
	t.batch = t.batch[:0]
}

// grow doubles the table. Entries keep their order, so it reads and writes memory in sequence.
func (t *fingerprintTable) grow() {
	slots, tags := t.slots, t.tags
	if slots == nil {
		t.multiplier = maphash.Comparable(maphash.MakeSeed(), 0) | 1
	}
	size := 2 * max(len(slots), fingerprintBatch)
	t.slots = make([]fingerprinted, size)
	t.tags = make([]uint8, size)
	t.used = 0
	for i, tag := range tags {
		if tag != 0 {
			t.insert(slots[i])
		}
	}
}

func (t *fingerprintTable) insert(e fingerprinted) {
	i, tag := t.probe(e.fingerprint)
	if t.tags[i] == 0 {
		t.used++
	}
	t.slots[i], t.tags[i] = e, tag
}

// hash returns the first slot that a fingerprint may have, and its tag, which is never 0. They come from different bits
// of the product.
func (t *fingerprintTable) hash(fingerprint uint64) (home int, tag uint8) {
	high, low := bits.Mul64(fingerprint*t.multiplier, uint64(len(t.tags)))
	return int(high), max(uint8(low>>56), 1)
}

// probe returns the slot that has a fingerprint, or the empty one that it would get, and its tag.
func (t *fingerprintTable) probe(fingerprint uint64) (slot int, tag uint8) {
	slot, tag = t.hash(fingerprint)
	for t.tags[slot] != 0 && (t.tags[slot] != tag || t.slots[slot].fingerprint != fingerprint) {
		slot = (slot + 1) & (len(t.tags) - 1)
	}
	return slot, tag
}

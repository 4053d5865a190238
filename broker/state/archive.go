package state

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// The archive is the broker group's second tier. The log decides what it contains, never a listing of the object store:
//
//	putArchiveStarts ─► putTier ─► archiveInterval ─► dropObjects ─► (the leader deletes the objects) ─► forgetObjects
//
// While there is an archive, a retain command beyond its end has no effect, so no message leaves the log before it is
// archived.
//
// An archived interval that loses an object is repaired while the log still has its messages:
//
//	markDamaged ─► (the leader uploads the interval under a new name) ─► replaceInterval

const (
	tableArchive       uint8 = 21
	tableArchiveStarts uint8 = 22
)

// LevelArchive is the feature level that brings the archive.
const LevelArchive = 11

// Tier names the archive and says who may change it.
type Tier struct {
	Name  tier.Archive
	Owner uint32 // from 1; see tier.Claim
	// Lineage is the lineage of the broker group that claimed Owner. After a restore or a recovery it differs from
	// raftlog.Node.Lineage until the leader has claimed anew.
	Lineage  string
	ReadOnly bool // the broker group reads the archive, but neither claims it nor writes or deletes objects
}

// OwnedBy reports whether the log lets the broker group with the given lineage (raftlog.Node.Lineage) write and delete
// objects. A writer must also ask the object store, with tier.CheckOwner.
func (t Tier) OwnedBy(lineage string) bool { return !t.ReadOnly && t.Lineage == lineage }

// Archive is the state of the archive at one moment. Nothing in it may be changed; each command replaces it.
type Archive struct {
	Tier
	Created    offset.Index    // the entry that turned the tier on. Only later snapshots know the archive
	OwnedSince int64           // group time (ms) at which Owner was set
	Boundary   offset.Index    // the snapshot point up to which the log is archived
	End        offset.Physical // the end of that entry

	// Intervals has the intervals with a live class, oldest first. There are gaps where all classes were dropped.
	Intervals []*ArchivedInterval
	// Records has those too whose objects still wait to be deleted. The newest interval is always among them.
	Records []*ArchivedInterval
	Bytes   int64 // the size of the live classes and their indexes
}

// IndexClass stands for the index of an interval where a class is expected. The index is dropped with the last class.
const IndexClass uint8 = math.MaxUint8

// ArchivedInterval is the replicated record of an interval. Classes has only the live classes.
//
// A message at or above its queue's first offset is normally readable. The exceptions are a message in a skipped
// object, in a class that is not live, or in none of [Archive.Intervals]: it was given up because its object is damaged
// or missing, and consumers pass over it. So they do with one that was corrupt in the log of the only member.
type ArchivedInterval struct {
	tier.Interval
	GroupTime  int64           // the time of its snapshot point, ms
	Retentions []time.Duration // by class ID, the longest retention of the class's topics at the upload; 0 is unlimited
	Dropped    []DroppedClass
	Damaged    bool // it lost an object while it was in the log, and was neither uploaded again nor skipped since
}

// DroppedClass is a class that nobody reads any more, and whose objects may still exist.
type DroppedClass struct {
	tier.Class
	GroupTime int64 // when it was dropped, ms
}

// ClassRef identifies a class of the interval that ends at Boundary.
type ClassRef struct {
	Boundary offset.Index
	Class    uint8
}

// Readable reports whether a data object belongs to a live class and was not skipped.
func (iv *ArchivedInterval) Readable(class uint8, number uint32) bool {
	return slices.ContainsFunc(iv.Classes, func(c tier.Class) bool { return c.ID == class && number < c.Objects }) &&
		!slices.Contains(iv.Skipped, tier.DataObject{Class: class, Number: number})
}

// ReadableObjects returns the objects that readers of a live interval may need. The first is the index.
func (iv *ArchivedInterval) ReadableObjects() []tier.DataObject {
	all := []tier.DataObject{{Class: IndexClass}}
	for _, class := range iv.Classes {
		for number := range class.Objects {
			if iv.Readable(class.ID, number) {
				all = append(all, tier.DataObject{Class: class.ID, Number: number})
			}
		}
	}
	return all
}

// ObjectName returns the name of a data object of an upload, or that of its index for IndexClass.
func ObjectName(archive tier.Archive, u tier.Upload, o tier.DataObject) string {
	if o.Class == IndexClass {
		return archive.IndexName(u)
	}
	return archive.DataName(u, o.Class, o.Number)
}

func (iv *ArchivedInterval) liveBytes() (n int64) {
	if len(iv.Classes) == 0 {
		return 0
	}
	for _, c := range iv.Classes {
		n += c.Bytes
	}
	return n + iv.IndexBytes
}

// Record returns the interval that ends at a snapshot point, or nil if the archive has none.
func (a *Archive) Record(boundary offset.Index) *ArchivedInterval {
	if i, ok := findInterval(a.Records, boundary); ok {
		return a.Records[i]
	}
	return nil
}

func findInterval(all []*ArchivedInterval, boundary offset.Index) (int, bool) {
	return slices.BinarySearchFunc(all, boundary, func(iv *ArchivedInterval, b offset.Index) int { return cmp.Compare(iv.Upload.Boundary, b) })
}

// Archive returns the present state of the archive, or nil if the broker group has none. It takes no lock and does not
// allocate.
func (s *State) Archive() *Archive { return s.live.Load().archive() }

// Archive returns the archive at the end of the copy, or nil if there is none.
func (r *Replay) Archive() *Archive { return r.machine.archive() }

func (m *machine) archive() *Archive { return archiveOf(m).Load() }

// FirstArchived returns the ordinal with which queue k begins in the archive, whether or not that message has expired
// since or is archived yet. It means nothing while there is no archive.
func (s *State) FirstArchived(k consumequeue.Key) offset.Queue {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return m.firstArchivedLocked(k)
}

// firstArchivedLocked needs m.mu, except on the Apply goroutine.
func (m *machine) firstArchivedLocked(k consumequeue.Key) offset.Queue {
	t := m.ids.get(k.Topic)
	if t == nil {
		return 0
	}
	return max(archiveStartsOf(m)[k], floorsOf(m)[t.Name].next)
}

// archiveTable is read without a lock. It holds nil while there is no archive.
type archiveTable struct{ atomic.Pointer[Archive] }

var archiveOf = registerTable(
	tableSpec{
		table: tableArchive,
		name:  "archive",
		key:   "nothing; or u64 snapshot point of an interval",
		value: "tier, u64 index of the first putTier, i64 group time of the last change of owner, u64 newest archived snapshot point, i64 end of its record; archived interval",
	},
	func() *archiveTable { return &archiveTable{} })

func (t *archiveTable) restore(k, v reader) bool {
	t.CompareAndSwap(nil, &Archive{})
	a := t.Load()
	if len(k.src) == 0 {
		a.Tier = v.tier()
		a.Created = offset.Index(v.uint64())
		a.OwnedSince = v.int64()
		a.Boundary = offset.Index(v.uint64())
		a.End = offset.Physical(v.int64())
		return v.ok()
	}
	iv := v.archivedInterval()
	a.put(iv)
	return offset.Index(k.uint64()) == iv.Upload.Boundary && k.ok() && v.ok()
}

func (t *archiveTable) records(add func(key string, value []byte)) {
	if a := t.Load(); a != nil {
		add("", a.value())
		for _, iv := range a.Records {
			add(boundaryKey(iv.Upload.Boundary), appendArchivedInterval(nil, iv))
		}
	}
}

// clone returns a copy that may be changed until it is stored. The intervals themselves are shared.
func (a *Archive) clone() *Archive {
	c := *a
	c.Intervals, c.Records = slices.Clone(a.Intervals), slices.Clone(a.Records)
	return &c
}

// put adds or replaces an interval. One that has neither live nor dropped classes is removed.
func (a *Archive) put(iv *ArchivedInterval) {
	if old := a.Record(iv.Upload.Boundary); old != nil {
		a.Bytes -= old.liveBytes()
	}
	a.Bytes += iv.liveBytes()
	a.Intervals = setInterval(a.Intervals, iv, len(iv.Classes) > 0)
	a.Records = setInterval(a.Records, iv, len(iv.Classes)+len(iv.Dropped) > 0)
}

func setInterval(all []*ArchivedInterval, iv *ArchivedInterval, keep bool) []*ArchivedInterval {
	switch i, found := findInterval(all, iv.Upload.Boundary); {
	case found && keep:
		all[i] = iv
	case found:
		return slices.Delete(all, i, i+1)
	case keep:
		return slices.Insert(all, i, iv)
	}
	return all
}

// putInterval changes a, which is a clone, and the next checkpoint. It drops the index of an interval whose last class
// is gone.
func (m *machine) putInterval(a *Archive, iv *ArchivedInterval) {
	key := boundaryKey(iv.Upload.Boundary)
	if old := a.Record(iv.Upload.Boundary); (old == nil || len(old.Classes) > 0) && len(iv.Classes) == 0 && iv.droppedAt(IndexClass) < 0 {
		iv.Dropped = append(slices.Clip(iv.Dropped), DroppedClass{tier.Class{ID: IndexClass, Objects: 1, Bytes: iv.IndexBytes}, m.meta.groupTime})
	}
	a.put(iv)
	if a.Record(iv.Upload.Boundary) == nil {
		m.removeRecord(tableArchive, key)
	} else {
		m.putRecord(tableArchive, key, appendArchivedInterval(nil, iv))
	}
}

// droppedAt returns the place of a class in Dropped, or -1.
func (iv *ArchivedInterval) droppedAt(class uint8) int {
	return slices.IndexFunc(iv.Dropped, func(d DroppedClass) bool { return d.ID == class })
}

func (m *machine) storeArchive(a *Archive) {
	m.putRecord(tableArchive, "", a.value())
	archiveOf(m).Store(a)
}

// isUnarchived reports whether there is an archive that lacks part of the log before a snapshot point.
func (m *machine) isUnarchived(boundary offset.Index) bool {
	a := m.archive()
	return a != nil && boundary > a.Boundary
}

// archiveStartTable has the first ordinals of the queues that retention had shortened when the tier was turned on.
// Apply cannot work them out, because a member that has started from a snapshot does not know where queues began before
// it. The table does not change while there is an archive.
type archiveStartTable map[consumequeue.Key]offset.Queue

var archiveStartsOf = registerTable(
	tableSpec{
		table: tableArchiveStarts,
		name:  "archiveStarts",
		key:   "u32 topic id, i32 queue id",
		value: "i64 ordinal with which the queue begins in the archive",
	},
	func() archiveStartTable { return archiveStartTable{} })

func (t archiveStartTable) restore(k, v reader) bool {
	t[consumequeue.Key{Topic: k.uint32(), Queue: k.int32()}] = offset.Queue(v.int64())
	return k.ok() && v.ok()
}

func (t archiveStartTable) records(add func(key string, value []byte)) {
	for k, first := range t {
		add(queueKey(k), offsetBytes(first))
	}
}

// IntervalsAfter returns those of Intervals that end after a snapshot point.
func (a *Archive) IntervalsAfter(boundary offset.Index) []*ArchivedInterval {
	i, _ := findInterval(a.Intervals, boundary+1)
	return a.Intervals[i:]
}

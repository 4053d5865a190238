package state

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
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
	kindPutTier          Kind = 31
	kindArchiveInterval  Kind = 32
	kindDropObjects      Kind = 33
	kindForgetObjects    Kind = 34
	kindSkipObject       Kind = 35
	kindPutArchiveStarts Kind = 36
	kindMarkDamaged      Kind = 60
	kindReplaceInterval  Kind = 61

	tableArchive       uint8 = 21
	tableArchiveStarts uint8 = 22
)

// LevelArchive is the feature level that brings the archive.
const LevelArchive = 11

func init() {
	const classes = "for each class u64 snapshot point of its interval, u8 class"
	registerCommands(
		commandSpec{
			kind:      kindPutTier,
			name:      "putTier",
			level:     LevelArchive,
			apply:     (*machine).applyPutTier,
			priority:  diskspace.Essential,
			payload:   "tier, u64 first snapshot point",
			onlyIf:    "there is no archive, and the log begins at that snapshot point; or the archive has this name, and the owner is higher, or the same and read-only, or 0, which removes the archive",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindArchiveInterval,
			name:      "archiveInterval",
			level:     LevelArchive,
			apply:     (*machine).applyArchiveInterval,
			priority:  diskspace.Essential,
			payload:   "u64 term, archived interval",
			onlyIf:    "the interval reaches from the end of the archive to a known snapshot point; the term is 0, or that of the entry and the interval is the owner's",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindDropObjects,
			name:      "dropObjects",
			level:     LevelArchive,
			apply:     (*machine).applyDropObjects,
			priority:  diskspace.Administrative,
			payload:   classes,
			onlyIf:    "each: the class is live",
			otherwise: "0, that class skipped",
		},
		commandSpec{
			kind:      kindForgetObjects,
			name:      "forgetObjects",
			level:     LevelArchive,
			apply:     (*machine).applyForgetObjects,
			priority:  diskspace.Administrative,
			payload:   classes,
			onlyIf:    "each: the class was dropped",
			otherwise: "0, that class skipped",
		},
		commandSpec{
			kind:      kindSkipObject,
			name:      "skipObject",
			level:     LevelArchive,
			apply:     (*machine).applySkipObject,
			priority:  diskspace.Essential,
			payload:   "u64 snapshot point of the interval, u8 class, u32 number",
			onlyIf:    "the class is live and has that data object, which is not skipped yet",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindPutArchiveStarts,
			name:      "putArchiveStarts",
			level:     LevelArchive,
			apply:     (*machine).applyPutArchiveStarts,
			priority:  diskspace.Essential,
			payload:   "u64 first snapshot point; for each queue u32 topic id, i32 queue id, i64 ordinal",
			onlyIf:    "there is no archive, and the log begins at that snapshot point",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindMarkDamaged,
			name:      "markDamaged",
			level:     LevelSafeguards,
			apply:     (*machine).applyMarkDamaged,
			priority:  diskspace.Essential,
			payload:   "u32 owner, u64 term and u64 snapshot point of an interval",
			onlyIf:    "that interval has a live class, and is still in the log",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindReplaceInterval,
			name:      "replaceInterval",
			level:     LevelSafeguards,
			apply:     (*machine).applyReplaceInterval,
			priority:  diskspace.Essential,
			payload:   "archived interval",
			otherwise: "3",
			onlyIf:    "the interval with these bounds has a live class, and is still in the log; the new one is the owner's, from the term of the entry",
		},
	)
}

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

// QueueStart is the ordinal of the first message that a queue has in the log.
type QueueStart struct {
	Queue consumequeue.Key
	First offset.Queue
}

// AppendPutArchiveStarts notes where queues begin while the log begins at the snapshot point from. It must precede the
// AppendPutTier with the same from, and is Stale under the same conditions.
func AppendPutArchiveStarts(dst []byte, from offset.Index, starts []QueueStart) []byte {
	payload := binary.BigEndian.AppendUint64(nil, uint64(from))
	for _, s := range starts {
		payload = append(append(payload, queueKey(s.Queue)...), offsetBytes(s.First)...)
	}
	return commitlog.AppendSubRecord(dst, uint8(kindPutArchiveStarts), kindVersion, 0, payload)
}

func (m *machine) applyPutArchiveStarts(_ entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	from := offset.Index(p.uint64())
	var starts []QueueStart
	for len(p.src) > 0 {
		starts = append(starts, QueueStart{consumequeue.Key{Topic: p.uint32(), Queue: p.int32()}, offset.Queue(p.int64())})
	}
	if r.Code = resultOf(p.ok(), m.archive() == nil && from == m.meta.retainedIndex); r.Code != OK {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, s := range starts {
		archiveStartsOf(m)[s.Queue] = s.First
		m.putRecord(tableArchiveStarts, queueKey(s.Queue), offsetBytes(s.First))
	}
}

// resultOf returns the result of a command from whether it decodes and whether its precondition holds.
func resultOf(valid, holds bool) int32 {
	switch {
	case !valid:
		return Invalid
	case !holds:
		return Stale
	}
	return OK
}

// AppendPutTier turns the tier on, with an archive that begins at the snapshot point from; the result is Stale unless
// that is [State.Retained]. If the archive exists, from is ignored, and the command gives it a higher owner, or makes
// it read-only with the same owner.
//
// A restore needs it only for a read-only broker group. Otherwise the first leader notices the new lineage and claims
// the archive.
func AppendPutTier(dst []byte, t Tier, from offset.Index) []byte {
	return commitlog.AppendSubRecord(dst, uint8(kindPutTier), kindVersion, 0, binary.BigEndian.AppendUint64(appendTier(nil, t), uint64(from)))
}

// AppendRemoveTier gives up the named archive, and with it all messages that are not in the log.
func AppendRemoveTier(dst []byte, name tier.Archive) []byte {
	return AppendPutTier(dst, Tier{Name: name}, 0)
}

func (m *machine) applyPutTier(e entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	t, from := p.tier(), offset.Index(p.uint64())
	old := m.archive()
	holds := t.Owner > 0 && from == m.meta.retainedIndex
	if old != nil {
		becomesReadOnly := t.Owner == old.Owner && t.ReadOnly
		holds = t.Name == old.Name && (t.Owner == 0 || t.Owner > old.Owner || becomesReadOnly)
	}
	switch r.Code = resultOf(p.ok(), holds); {
	case r.Code != OK:
	case old == nil:
		m.storeArchive(&Archive{
			Tier:       t,
			Created:    e.Index,
			OwnedSince: m.meta.groupTime,
			Boundary:   from,
			End:        m.meta.retainedEnd,
		})
	case t.Owner == 0:
		m.removeArchive(old)
	default:
		a := *old
		a.Tier, a.OwnedSince = t, m.meta.groupTime
		m.storeArchive(&a)
	}
}

func (m *machine) removeArchive(a *Archive) {
	archiveOf(m).Store(nil)
	m.removeRecord(tableArchive, "")
	for _, iv := range a.Records {
		m.removeRecord(tableArchive, boundaryKey(iv.Upload.Boundary))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for k := range archiveStartsOf(m) {
		m.removeRecord(tableArchiveStarts, queueKey(k))
	}
	clear(archiveStartsOf(m))
}

// AppendArchiveInterval adds an uploaded interval to the end of the archive. The result is Stale unless the entry has
// the given term, because a later leader may have deleted the objects as orphans. A restore repeats intervals that were
// committed before, and passes term 0, which fits any entry.
func AppendArchiveInterval(dst []byte, term offset.Term, iv *ArchivedInterval) []byte {
	return commitlog.AppendSubRecord(dst, uint8(kindArchiveInterval), kindVersion, 0, appendArchivedInterval(binary.BigEndian.AppendUint64(nil, uint64(term)), iv))
}

func (m *machine) applyArchiveInterval(e entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	term, iv := offset.Term(p.uint64()), p.archivedInterval()
	a := m.archive()
	continuesArchive := a != nil && iv.After == a.Boundary && iv.Start == a.End && iv.Upload.Boundary > iv.After
	endsInterval := func(b Boundary) bool { return b.Index == iv.Upload.Boundary && b.End == iv.End }
	isByOwner := a != nil && term == e.Term && iv.Upload.Owner == a.Owner && !a.ReadOnly
	holds := continuesArchive && slices.ContainsFunc(m.boundaries, endsInterval) && (term == 0 || isByOwner)
	if r.Code = resultOf(p.ok(), holds); r.Code != OK {
		return
	}
	a = a.clone()
	a.Boundary, a.End = iv.Upload.Boundary, iv.End
	m.putInterval(a, iv)
	m.storeArchive(a)
}

// AppendDropObjects makes live classes unreadable, and notes the group time.
func AppendDropObjects(dst []byte, classes []ClassRef) []byte {
	return appendClassCommand(dst, kindDropObjects, classes)
}

// AppendForgetObjects removes dropped classes whose objects have been deleted. The record of an interval goes with the
// last of them.
func AppendForgetObjects(dst []byte, classes []ClassRef) []byte {
	return appendClassCommand(dst, kindForgetObjects, classes)
}

func appendClassCommand(dst []byte, kind Kind, classes []ClassRef) []byte {
	var payload []byte
	for _, c := range classes {
		payload = append(binary.BigEndian.AppendUint64(payload, uint64(c.Boundary)), c.Class)
	}
	return commitlog.AppendSubRecord(dst, uint8(kind), kindVersion, 0, payload)
}

func (m *machine) applyDropObjects(_ entry, payload []byte, r *raftlog.Result) {
	m.changeClasses(payload, r, func(iv *ArchivedInterval, class uint8) {
		if i := slices.IndexFunc(iv.Classes, func(c tier.Class) bool { return c.ID == class }); i >= 0 {
			iv.Dropped = append(slices.Clip(iv.Dropped), DroppedClass{iv.Classes[i], m.meta.groupTime})
			iv.Classes = slices.Concat(iv.Classes[:i], iv.Classes[i+1:])
			iv.Skipped = slices.DeleteFunc(slices.Clone(iv.Skipped), func(o tier.DataObject) bool { return o.Class == class })
		}
	})
}

func (m *machine) applyForgetObjects(_ entry, payload []byte, r *raftlog.Result) {
	m.changeClasses(payload, r, func(iv *ArchivedInterval, class uint8) {
		if i := iv.droppedAt(class); i >= 0 && (class != IndexClass || iv.Upload.Boundary < m.archive().Boundary) {
			iv.Dropped = slices.Concat(iv.Dropped[:i], iv.Dropped[i+1:])
		}
	})
}

// changeClasses calls change for each class in payload whose interval exists, with a shallow copy of that interval.
func (m *machine) changeClasses(payload []byte, r *raftlog.Result, change func(iv *ArchivedInterval, class uint8)) {
	p := reader{src: payload}
	var classes []ClassRef
	for len(p.src) > 0 {
		classes = append(classes, ClassRef{offset.Index(p.uint64()), p.uint8()})
	}
	if r.Code = resultOf(p.ok(), true); r.Code != OK || m.archive() == nil {
		return
	}
	a := m.archive().clone()
	for _, c := range classes {
		if old := a.Record(c.Boundary); old != nil {
			iv := *old
			change(&iv, c.Class)
			m.putInterval(a, &iv)
		}
	}
	m.storeArchive(a)
}

// AppendSkipObject gives up the messages of a damaged or missing data object. To give up an interval whose index is
// lost, drop its classes.
func AppendSkipObject(dst []byte, boundary offset.Index, o tier.DataObject) []byte {
	return commitlog.AppendSubRecord(dst, uint8(kindSkipObject), kindVersion, 0, appendDataObject(binary.BigEndian.AppendUint64(nil, uint64(boundary)), o))
}

func (m *machine) applySkipObject(_ entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	boundary, o := offset.Index(p.uint64()), p.dataObject()
	var old *ArchivedInterval
	if a := m.archive(); a != nil {
		old = a.Record(boundary)
	}
	if r.Code = resultOf(p.ok(), old != nil && old.Readable(o.Class, o.Number)); r.Code != OK {
		return
	}
	a, iv := m.archive().clone(), *old
	iv.Skipped = append(slices.Clip(iv.Skipped), o)
	iv.Damaged = false
	m.putInterval(a, &iv)
	m.storeArchive(a)
}

// IntervalsAfter returns those of Intervals that end after a snapshot point.
func (a *Archive) IntervalsAfter(boundary offset.Index) []*ArchivedInterval {
	i, _ := findInterval(a.Intervals, boundary+1)
	return a.Intervals[i:]
}

// repairable returns the live interval that ends at a snapshot point if the log has all of it, or else nil.
func (m *machine) repairable(boundary offset.Index) *ArchivedInterval {
	if a := m.archive(); a != nil {
		if iv := a.Record(boundary); iv != nil && len(iv.Classes) > 0 && iv.After >= m.meta.retainedIndex {
			return iv
		}
	}
	return nil
}

// AppendMarkDamaged sets [ArchivedInterval.Damaged], so that later leaders know of the damage too.
func AppendMarkDamaged(dst []byte, u tier.Upload) []byte {
	payload := appendInt64s(binary.BigEndian.AppendUint32(nil, u.Owner), int64(u.Term), int64(u.Boundary))
	return commitlog.AppendSubRecord(dst, uint8(kindMarkDamaged), kindVersion, 0, payload)
}

func (m *machine) applyMarkDamaged(_ entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	u := tier.Upload{Owner: p.uint32(), Term: p.uint64(), Boundary: offset.Index(p.uint64())}
	old := m.repairable(u.Boundary)
	if r.Code = resultOf(p.ok(), old != nil && old.Upload == u); r.Code != OK {
		return
	}
	a, iv := m.archive().clone(), *old
	iv.Damaged = true
	m.putInterval(a, &iv)
	m.storeArchive(a)
}

// AppendReplaceInterval replaces the record of an interval by that of a repeated upload. The result is Stale if the
// interval has left the log meanwhile, because the upload may then lack messages, and in any other term than that of
// the upload, because a later leader may have deleted its objects as orphans.
func AppendReplaceInterval(dst []byte, iv *ArchivedInterval) []byte {
	return commitlog.AppendSubRecord(dst, uint8(kindReplaceInterval), kindVersion, 0, appendArchivedInterval(nil, iv))
}

func (m *machine) applyReplaceInterval(e entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	iv := p.archivedInterval()
	a, old := m.archive(), m.repairable(iv.Upload.Boundary)
	hasSameRange := old != nil && old.After == iv.After && old.Start == iv.Start && old.End == iv.End
	isNewUpload := hasSameRange && old.Upload != iv.Upload
	holds := isNewUpload && iv.Upload.LeaderTerm() == e.Term && iv.Upload.Owner == a.Owner && !a.ReadOnly
	if r.Code = resultOf(p.ok(), holds); r.Code != OK {
		return
	}
	a = a.clone()
	m.putInterval(a, iv)
	m.storeArchive(a)
}

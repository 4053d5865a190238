package state

import (
	"encoding/binary"
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const (
	kindPutTier          Kind = 31
	kindArchiveInterval  Kind = 32
	kindDropObjects      Kind = 33
	kindForgetObjects    Kind = 34
	kindSkipObject       Kind = 35
	kindPutArchiveStarts Kind = 36
	kindMarkDamaged      Kind = 60
	kindReplaceInterval  Kind = 61
)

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

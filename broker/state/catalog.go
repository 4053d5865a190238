package state

import (
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"sort"
	"unique"

	"github.com/raftmq/raftmq/internal/historylimit"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// The cluster catalog is a table of opaque records in the state of one broker group. Every broker group that follows
// the catalog, that one included, has a second table with its copy of the records. Apply does not interpret a record:
// the commands in the span of syncCatalog put it into effect.

const (
	kindPutCatalog  Kind = 28
	kindSyncCatalog Kind = 29
	kindSeedCatalog Kind = 62

	tableCatalog     uint8 = 18
	tableCatalogCopy uint8 = 19

	// tombstonesMax is the number of tombstones above which the catalog drops them all. It is part of the format.
	tombstonesMax = 10_000
)

func init() {
	registerCommands(
		commandSpec{
			kind:      kindPutCatalog,
			name:      "putCatalog",
			level:     LevelCatalog,
			apply:     (*machine).applyPutCatalog,
			priority:  diskspace.Administrative,
			payload:   "catalog position, u32 count, catalog records",
			onlyIf:    "the version in the position is the catalog's",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindSyncCatalog,
			name:      "syncCatalog",
			level:     LevelCatalog,
			apply:     (*machine).applySyncCatalog,
			priority:  diskspace.Administrative,
			payload:   "catalog position, u32 count, catalog records",
			onlyIf:    "the version in the position is the copy's",
			otherwise: "3",
		},
		commandSpec{
			kind:      kindSeedCatalog,
			name:      "seedCatalog",
			level:     LevelSafeguards,
			apply:     (*machine).applySeedCatalog,
			priority:  diskspace.Administrative,
			payload:   "catalog position, u32 count, catalog records",
			onlyIf:    "the version in the position is the catalog's",
			otherwise: "3",
		},
	)
}

// CatalogKey identifies a record of the cluster catalog.
type CatalogKey struct {
	Kind  string
	Scope string // the broker group that the record concerns; "" for all
	Name  string
}

// catalogSection is what thousands of keys have in common.
type catalogSection struct{ kind, scope string }

func (k CatalogKey) section() catalogSection { return catalogSection{k.Kind, k.Scope} }

// CatalogRecord is one record of the cluster catalog. Those that State returns must not be changed.
type CatalogRecord struct {
	CatalogKey
	Value    string // "" in a tombstone
	Revision uint64 // the revision of the last change
	Created  uint64 // the revision since which the record has existed without interruption; 0 in a tombstone
}

// CatalogPosition says how far the catalog, or a broker group's copy of it, has come.
type CatalogPosition struct {
	Epoch    string // identifies one catalog; "" if there is none. Revisions of different epochs are unrelated
	Lineage  string // the lineage of the broker group that holds the table, when it wrote the position. A restore or a recovery changes a group's lineage
	Revision uint64 // the last revision of the catalog that the table includes completely
	Horizon  uint64 // the catalog has no tombstones of this or an earlier revision; 0 in a copy
	Version  uint64 // counts the commands that changed the table
}

// recordTable is the catalog or a copy.
type recordTable struct {
	number     uint8
	position   CatalogPosition
	byName     map[catalogSection]map[string]*CatalogRecord
	count      int
	tombstones int
	// history has the catalog's records in the order of their revisions, including some that were replaced since. Its
	// elements are never overwritten, so a reader may keep it without the lock. A copy has none.
	history []*CatalogRecord
}

var (
	catalogOf     = registerRecordTable(tableCatalog, "catalog")
	catalogCopyOf = registerRecordTable(tableCatalogCopy, "catalogCopy")
)

func registerRecordTable(number uint8, name string) func(*machine) *recordTable {
	return registerTable(
		tableSpec{
			table: number,
			name:  name,
			key:   "nothing; or string kind, string scope, string name",
			value: "catalog position; of a record u64 revision, u64 created, u32 length, value",
		},
		func() *recordTable {
			return &recordTable{number: number, byName: map[catalogSection]map[string]*CatalogRecord{}}
		})
}

func appendCatalogPosition(dst []byte, p CatalogPosition) []byte {
	dst = appendString(appendString(dst, p.Epoch), p.Lineage)
	for _, v := range []uint64{p.Revision, p.Horizon, p.Version} {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	return dst
}

func (r *reader) catalogPosition() CatalogPosition {
	return CatalogPosition{
		Epoch:    string(r.name()),
		Lineage:  r.string(),
		Revision: r.uint64(),
		Horizon:  r.uint64(),
		Version:  r.uint64(),
	}
}

func appendCatalogKey(dst []byte, k CatalogKey) []byte {
	return appendString(appendString(appendString(dst, k.Kind), k.Scope), k.Name)
}

func (r *reader) catalogKey() CatalogKey {
	k := CatalogKey{Kind: string(r.name()), Scope: r.string(), Name: string(r.name())}
	r.bad = r.bad || len(k.Scope) > nameBytesMax
	return k
}

func appendCatalogValue(dst []byte, rec *CatalogRecord) []byte {
	dst = binary.BigEndian.AppendUint64(dst, rec.Revision)
	dst = binary.BigEndian.AppendUint64(dst, rec.Created)
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(rec.Value)))
	return append(dst, rec.Value...)
}

func (r *reader) catalogValue(k CatalogKey) *CatalogRecord {
	rec := &sharedRecord{CatalogRecord: CatalogRecord{CatalogKey: k, Revision: r.uint64(), Created: r.uint64()}}
	rec.value = unique.Make(string(r.bytes(int(r.uint32()))))
	rec.Value = rec.value.Value()
	return &rec.CatalogRecord
}

// sharedRecord is a record whose value is in memory once, however many members of this process hold the catalog or a
// copy. A pointer to the CatalogRecord keeps the handle alive too.
type sharedRecord struct {
	CatalogRecord
	value unique.Handle[string]
}

func appendCatalogCommand(dst []byte, kind Kind, span uint16, p CatalogPosition, records []*CatalogRecord) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kind), kindVersion, span)
	dst = binary.BigEndian.AppendUint32(appendCatalogPosition(dst, p), uint32(len(records)))
	for _, rec := range records {
		dst = appendCatalogValue(appendCatalogKey(dst, rec.CatalogKey), rec)
	}
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeCatalogCommand(b []byte) (p CatalogPosition, records []*CatalogRecord, ok bool) {
	r := reader{src: b}
	p = r.catalogPosition()
	for n := r.uint32(); n > 0 && !r.bad; n-- {
		records = append(records, r.catalogValue(r.catalogKey()))
	}
	return p, records, r.ok()
}

// AppendPutCatalog writes records to the catalog as its next revision; an empty value deletes. Apply sets their
// Revision and Created. The result is Stale unless p.Version is the catalog's. If p.Epoch is not the catalog's, the
// catalog is emptied first. From feature level 10.
func AppendPutCatalog(dst []byte, p CatalogPosition, records []*CatalogRecord) []byte {
	return appendCatalogCommand(dst, kindPutCatalog, 0, p, records)
}

// AppendSyncCatalog writes records to the broker group's copy of the catalog, removes those with an empty value, and
// moves the copy to p. Unless p.Version is the copy's, the result is Stale and the next span commands are cancelled. If
// p.Epoch is not the copy's, or p.Revision is below the copy's, the copy is emptied first. From feature level 10.
func AppendSyncCatalog(dst []byte, p CatalogPosition, records []*CatalogRecord, span uint16) []byte {
	return appendCatalogCommand(dst, kindSyncCatalog, span, p, records)
}

// AppendSeedCatalog is AppendPutCatalog for a catalog that continues a copy. The records keep their Revision and
// Created, and must come oldest first. p.Revision becomes the catalog's revision and horizon. From feature level 13.
func AppendSeedCatalog(dst []byte, p CatalogPosition, records []*CatalogRecord) []byte {
	return appendCatalogCommand(dst, kindSeedCatalog, 0, p, records)
}

func (m *machine) applySeedCatalog(_ entry, payload []byte, r *raftlog.Result) {
	t := catalogOf(m)
	t.apply(m, payload, r, func(p CatalogPosition, records []*CatalogRecord) {
		t.position.Revision, t.position.Horizon = p.Revision, p.Revision
		for _, rec := range records {
			t.put(m, rec)
		}
		t.history = append(t.history, records...)
	})
}

func (m *machine) applyPutCatalog(_ entry, payload []byte, r *raftlog.Result) {
	t := catalogOf(m)
	t.apply(m, payload, r, func(_ CatalogPosition, records []*CatalogRecord) {
		t.position.Revision++
		for _, rec := range records {
			rec.Revision, rec.Created = t.position.Revision, t.position.Revision
			if old := t.get(rec.CatalogKey); rec.Value == "" {
				rec.Created = 0
			} else if old != nil {
				rec.Created = old.Created
			}
			t.put(m, rec)
		}
		t.history = append(t.history, records...)
		if t.tombstones > historylimit.Count(tombstonesMax) {
			t.removeIf(m, func(rec *CatalogRecord) bool { return rec.Value == "" })
			t.position.Horizon = t.position.Revision
			t.rebuildHistory()
		} else if len(t.history) > 2*t.count {
			t.rebuildHistory()
		}
	})
}

func (m *machine) applySyncCatalog(_ entry, payload []byte, r *raftlog.Result) {
	t := catalogCopyOf(m)
	t.apply(m, payload, r, func(p CatalogPosition, records []*CatalogRecord) {
		if p.Revision < t.position.Revision {
			t.removeIf(m, func(*CatalogRecord) bool { return true })
		}
		t.position.Revision = p.Revision
		for _, rec := range records {
			if rec.Value == "" {
				t.remove(m, rec.CatalogKey)
			} else {
				t.put(m, rec)
			}
		}
	})
}

// apply does what both commands have in common, and calls change with m.mu held if the precondition holds.
func (t *recordTable) apply(m *machine, payload []byte, r *raftlog.Result, change func(CatalogPosition, []*CatalogRecord)) {
	p, records, ok := decodeCatalogCommand(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	if p.Version != t.position.Version {
		r.Code = Stale
		return
	}
	r.Code = OK
	m.mu.Lock()
	defer m.mu.Unlock()
	if p.Epoch != t.position.Epoch {
		t.removeIf(m, func(*CatalogRecord) bool { return true })
		t.position, t.history = CatalogPosition{Epoch: p.Epoch}, nil
	}
	t.position.Lineage, t.position.Version = p.Lineage, p.Version+1
	change(p, records)
	m.putRecord(t.number, "", appendCatalogPosition(nil, t.position))
}

// get returns nil for a key without a record or with a tombstone.
func (t *recordTable) get(k CatalogKey) *CatalogRecord {
	if rec := t.byName[k.section()][k.Name]; rec != nil && rec.Value != "" {
		return rec
	}
	return nil
}

// set and unset change the table in memory only. put and remove change the next checkpoint too.
func (t *recordTable) set(rec *CatalogRecord) {
	t.unset(rec.CatalogKey)
	if t.byName[rec.section()] == nil {
		t.byName[rec.section()] = map[string]*CatalogRecord{}
	}
	t.byName[rec.section()][rec.Name] = rec
	t.count++
	if rec.Value == "" {
		t.tombstones++
	}
}

func (t *recordTable) unset(k CatalogKey) {
	if old := t.byName[k.section()][k.Name]; old != nil {
		delete(t.byName[k.section()], k.Name)
		t.count--
		if old.Value == "" {
			t.tombstones--
		}
	}
}

func (t *recordTable) put(m *machine, rec *CatalogRecord) {
	t.set(rec)
	m.putRecord(t.number, string(appendCatalogKey(nil, rec.CatalogKey)), appendCatalogValue(nil, rec))
}

func (t *recordTable) remove(m *machine, k CatalogKey) {
	t.unset(k)
	m.removeRecord(t.number, string(appendCatalogKey(nil, k)))
}

func (t *recordTable) removeIf(m *machine, match func(*CatalogRecord) bool) {
	for _, rec := range t.all() {
		if match(rec) {
			t.remove(m, rec.CatalogKey)
		}
	}
}

// all returns the records and tombstones in no order.
func (t *recordTable) all() []*CatalogRecord {
	all := make([]*CatalogRecord, 0, t.count)
	for _, records := range t.byName {
		all = slices.AppendSeq(all, maps.Values(records))
	}
	return all
}

func (t *recordTable) rebuildHistory() {
	t.history = t.all()
	slices.SortFunc(t.history, func(a, b *CatalogRecord) int { return cmp.Compare(a.Revision, b.Revision) })
}

func (t *recordTable) restore(k, v reader) bool {
	if len(k.src) == 0 {
		t.position = v.catalogPosition()
	} else {
		t.set(v.catalogValue(k.catalogKey()))
	}
	return k.ok() && v.ok()
}

func (t *recordTable) records(add func(key string, value []byte)) {
	if t.position.Version > 0 {
		add("", appendCatalogPosition(nil, t.position))
	}
	for _, rec := range t.all() {
		add(string(appendCatalogKey(nil, rec.CatalogKey)), appendCatalogValue(nil, rec))
	}
}

// CatalogTable reads the catalog or a copy of it. Each call sees all entries that were applied before it.
type CatalogTable struct {
	state *State
	of    func(*machine) *recordTable
}

// Catalog returns the cluster catalog, which is empty unless this broker group holds it.
func (s *State) Catalog() CatalogTable { return CatalogTable{s, catalogOf} }

// CatalogCopy returns this broker group's copy of the catalog. It has no tombstones.
func (s *State) CatalogCopy() CatalogTable { return CatalogTable{s, catalogCopyOf} }

func (c CatalogTable) read(do func(*recordTable)) {
	m := c.state.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	do(c.of(m))
}

// Position returns the table's position, which is zero if it was never written.
func (c CatalogTable) Position() (p CatalogPosition) {
	c.read(func(t *recordTable) { p = t.position })
	return p
}

// Get returns a record, or nil if there is none or only a tombstone.
func (c CatalogTable) Get(k CatalogKey) (rec *CatalogRecord) {
	c.read(func(t *recordTable) { rec = t.get(k) })
	return rec
}

// Records returns the records of a kind, or of all kinds for "", in no order and without tombstones.
func (c CatalogTable) Records(kind string) (records []*CatalogRecord) {
	c.read(func(t *recordTable) {
		if kind == "" {
			records = t.all()
			return
		}
		for section, named := range t.byName {
			if section.kind == kind {
				records = slices.AppendSeq(slices.Grow(records, len(named)), maps.Values(named))
			}
		}
	})
	return slices.DeleteFunc(records, func(rec *CatalogRecord) bool { return rec.Value == "" })
}

// Changes returns the catalog's position, and its records and tombstones with a revision above after, oldest first. A
// key may occur several times; the last one counts. Deletions are missing if after is below the horizon. The slice must
// not be changed. For a copy it is empty.
func (c CatalogTable) Changes(after uint64) (p CatalogPosition, changes []*CatalogRecord) {
	c.read(func(t *recordTable) { p, changes = t.position, t.history })
	first := sort.Search(len(changes), func(i int) bool { return changes[i].Revision > after })
	return p, slices.Clip(changes[first:])
}

// CatalogRecords returns the catalog's records of one kind.
func (r *Replay) CatalogRecords(kind string) []*CatalogRecord {
	s := &State{}
	s.live.Store(r.machine)
	return s.Catalog().Records(kind)
}

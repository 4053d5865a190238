package tier

import (
	"cmp"
	"fmt"
	"slices"
	"sort"

	"github.com/raftmq/raftmq/consumequeue"
)

// A table is a sorted list of rows of integers, stored as a B-tree that is written once. The root page of the index has
// one row and one ref for each table.
const (
	rootKind = iota
	rootClass
	rootColumns
)

// tableKind says what the rows of a table are.
type tableKind uint8

const (
	queueTable    tableKind = iota // one for each interval, in the index object
	messageTable                   // one for each class
	positionTable                  // one for each run of a class
	keyTable                       // one for each run of a class that has keys
)

var columnsOf = [...]int{queueTable: queueColumns, messageTable: messageColumns, positionTable: positionColumns, keyTable: keyColumns}

// A row of the queue table. Rows ascend by topic id and queue id.
const (
	queueTopic = iota
	queueID
	queueClass
	queueFirst
	queueNext
	queueBytes
	queueFirstTime
	queueLastTime
	queueColumns
)

// A row of a message table. Rows ascend by topic id, queue id and ordinal.
const (
	messageTopic = iota
	messageQueue
	messageOrdinal
	messagePosition
	messageSize
	messageTags
	messageStoreTime
	messageGroupTime
	messageBlock  // index into the refs of the leaf
	messageStart  // the start of the stored bytes in the block
	messageLength // the length of the stored bytes
	messageColumns
)

// A row of a position table. Rows ascend by position.
const (
	positionPosition = iota
	positionTopic
	positionQueue
	positionColumns
)

// A row of a key table. Rows ascend by hash, and then descend by store time and position.
const (
	keyHash = iota
	keyStoreTime
	keyPosition
	keyColumns
)

// queueKeyOf returns the queue of a row of the queue table or of a message table.
func queueKeyOf(row []int64) consumequeue.Key {
	return consumequeue.Key{Topic: uint32(row[queueTopic]), Queue: int32(row[queueID])}
}

func compareKeys(a, b consumequeue.Key) int {
	return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Queue, b.Queue))
}

// tableWriter builds a table from rows that arrive in order. It keeps one unfinished page for each level.
type tableWriter struct {
	leaves  *packer
	inner   *packer // for the pages above the leaves
	columns int
	rowsMax int
	levels  []*page
}

func newTableWriter(leaves, inner *packer, kind tableKind, rowsMax int) *tableWriter {
	return &tableWriter{
		leaves:  leaves,
		inner:   inner,
		columns: columnsOf[kind],
		rowsMax: rowsMax,
		levels:  []*page{{columns: columnsOf[kind]}},
	}
}

func (t *tableWriter) leaf() *page { return t.levels[0] }

// add appends a row. The caller follows it with flushFull, once the leaf has the refs that its rows need.
func (t *tableWriter) add(row ...int64) { t.leaf().values = append(t.leaf().values, row...) }

// flushFull writes the pages that are full.
func (t *tableWriter) flushFull() {
	for level := 0; t.levels[level].rows() >= t.rowsMax; level++ {
		t.flush(level)
	}
}

func (t *tableWriter) flush(level int) {
	if level+1 == len(t.levels) {
		t.levels = append(t.levels, &page{level: uint8(level + 1), columns: t.columns})
	}
	p, parent := t.levels[level], t.levels[level+1]
	parent.values = append(parent.values, p.row(0)...)
	parent.refs = append(parent.refs, t.write(p))
	p.values, p.refs = p.values[:0], p.refs[:0]
}

// finish writes the remaining pages and returns the top one.
func (t *tableWriter) finish() ref {
	for level := 0; level < len(t.levels)-1; level++ {
		if t.levels[level].rows() > 0 {
			t.flush(level)
		}
	}
	top := t.levels[len(t.levels)-1]
	if top.level > 0 && top.rows() == 1 {
		return top.refs[0]
	}
	return t.write(top)
}

func (t *tableWriter) write(p *page) ref {
	if p.level == 0 {
		return t.leaves.addPage(p)
	}
	return t.inner.addPage(p)
}

// address is all that is needed to fetch, verify and decode a page. It is the key of the cache.
type address struct {
	archive    Archive
	upload     Upload
	kind       tableKind
	class      uint8
	isBlock    bool
	indexBytes int64 // not 0 only for the root page, whose ref has nothing but the checksum
	ref        ref
}

func (a address) objectName() string {
	if a.ref.object == inIndex {
		return a.archive.IndexName(a.upload)
	}
	return a.archive.DataName(a.upload, a.class, a.ref.object)
}

// subtree is a page of a table with the pages below it.
type subtree struct {
	address
	skipped []DataObject // the skipped objects of the interval
}

// child is the subtree that the top page of t refers to.
func (t subtree) child(r ref) subtree {
	t.ref = r
	return t
}

func (t subtree) isSkipped(r ref) bool {
	return slices.Contains(t.skipped, DataObject{t.class, r.object})
}

// block is the address of a block that the leaf at a refers to.
func (a address) block(r ref) address {
	a.ref, a.isBlock = r, true
	return a
}

func (a address) unavailable(cause error) error {
	return fmt.Errorf("%w: object %s: %w", ErrUnavailable, a.objectName(), cause)
}

func (a address) damaged(format string, args ...any) error {
	return &DamagedError{Object: a.objectName(), Err: fmt.Errorf(format, args...)}
}

// tables returns the top pages of the tables of one kind, without those of classes that were dropped.
func (v View) tables(in *Interval, kind tableKind) ([]subtree, error) {
	root, err := v.page(address{
		archive:    v.archive,
		upload:     in.Upload,
		indexBytes: in.IndexBytes,
		ref:        ref{object: inIndex, checksum: in.IndexRoot},
	})
	if err != nil {
		return nil, err
	}
	var found []subtree
	for i, r := range root.refs {
		row := root.row(i)
		if class := uint8(row[rootClass]); row[rootKind] == int64(kind) && (kind == queueTable || in.hasClass(class)) {
			found = append(found, subtree{address{
				archive: v.archive,
				upload:  in.Upload,
				kind:    kind,
				class:   class,
				ref:     r,
			}, in.Skipped})
		}
	}
	return found, nil
}

// scan calls visit with the leaves of t, from the first row for which compare is not negative, until visit returns
// false. from is that row's index in the leaf, and 0 in later leaves. compare may return 0 for one row at most. more is
// false if visit or an error ended the scan. A page in a skipped object counts as empty.
func (v View) scan(t subtree, compare func(row []int64) int, visit func(leaf *page, from int) bool) (more bool, err error) {
	if t.isSkipped(t.ref) {
		return true, nil
	}
	p, err := v.page(t.address)
	if err != nil {
		return false, err
	}
	from := sort.Search(p.rows(), func(i int) bool { return compare(p.row(i)) >= 0 })
	if p.level == 0 {
		return from == p.rows() || visit(p, from), nil
	}
	if from > 0 && (from == p.rows() || compare(p.row(from)) > 0) {
		from-- // the row may be at the end of the subtree before
	}
	for i := from; v.ahead != nil && i < p.rows() && (i == from || v.ahead(p.row(i))); i++ {
		if !t.isSkipped(p.refs[i]) {
			v.reader.cache.prefetch(t.child(p.refs[i]).address)
		}
	}
	for _, r := range p.refs[from:] {
		if more, err := v.scan(t.child(r), compare, visit); !more {
			return false, err
		}
	}
	return true, nil
}

// scanRows is scan row by row.
func (v View) scanRows(t subtree, compare func(row []int64) int, visit func(leaf *page, row []int64) bool) error {
	_, err := v.scan(t, compare, func(leaf *page, from int) bool {
		for i := from; i < leaf.rows(); i++ {
			if !visit(leaf, leaf.row(i)) {
				return false
			}
		}
		return true
	})
	return err
}

// seek returns the first row for which compare is not negative, or nil.
func (v View) seek(t subtree, compare func(row []int64) int) (leaf *page, row []int64, err error) {
	_, err = v.scan(t, compare, func(p *page, from int) bool {
		leaf, row = p, p.row(from)
		return false
	})
	return leaf, row, err
}

// fromStart makes a scan begin with the first row.
func fromStart([]int64) int { return 1 }

// atMessage compares the rows of a message table with the message of queue k that has this value in a column that rises
// strictly within a queue.
func atMessage(k consumequeue.Key, column int, value int64) func(row []int64) int {
	return func(row []int64) int { return cmp.Or(compareKeys(queueKeyOf(row), k), cmp.Compare(row[column], value)) }
}

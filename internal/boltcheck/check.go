package boltcheck

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"

	"go.etcd.io/bbolt"

	"github.com/raftmq/raftmq/internal/vfs"
)

// ErrDamaged is wrapped by the errors of Check, except those that keep it from opening the file.
var ErrDamaged = errors.New("inconsistent pages")

// Version 2 of bbolt's format, in the byte order of the machine:
//
//	page header     u64 id, u16 type, u16 count of elements, u32 count of further pages
//	branch element  u32 distance to the key, u32 key size, u64 child page
//	leaf element    u32 flags, u32 distance to the key, u32 key size, u32 value size
//	bucket value    u64 root page, u64 sequence, and a leaf page if the root is 0
const (
	headerSize       = 16
	elementSize      = 16
	bucketHeaderSize = 16
	metaPages        = 2
	metaFreeListAt   = headerSize + 32

	branchPage   = 0x01
	leafPage     = 0x02
	freeListPage = 0x10
	bucketFlag   = 0x01

	// longFreeList replaces a count that does not fit the header, and which is then the first entry of the list.
	longFreeList = 0xFFFF
)

var native = binary.NativeEndian

// Check examines the pages that the read-only transaction tx sees. The file must contain its free list.
func Check(tx *bbolt.Tx) error {
	info, err := vfs.OS().Stat(tx.DB().Path())
	if err != nil {
		return err
	}
	if info.Size() < tx.Size() {
		return fmt.Errorf("%w: %d bytes of %d", ErrDamaged, info.Size(), tx.Size())
	}
	file, err := vfs.OS().Open(tx.DB().Path())
	if err != nil {
		return err
	}
	defer file.Close()

	pageSize := int64(tx.DB().Info().PageSize)
	w := walker{file: file, pageSize: pageSize, claimed: make([]bool, tx.Size()/pageSize)}
	_, err = w.tree(uint64(tx.Cursor().Bucket().Root()))
	if err == nil {
		err = w.freeList(int64(tx.ID() % metaPages))
	}
	if err == nil {
		for problem := range tx.Check() {
			err = errors.Join(err, problem) // the checker's goroutine ends only after its last problem
		}
	}

	if err != nil {
		return fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return nil
}

// page has at least a header.
type page []byte

func (p page) id() uint64       { return native.Uint64(p) }
func (p page) kind() uint16     { return native.Uint16(p[8:]) }
func (p page) count() int64     { return int64(native.Uint16(p[10:])) }
func (p page) overflow() uint64 { return uint64(native.Uint32(p[12:])) }

// element is an entry of a branch or leaf page.
type element struct {
	keyAt, keySize, valueSize int64 // keyAt counts from the start of the page
	flags                     uint32
	child                     uint64
}

func (p page) element(i int64) element {
	at := headerSize + i*elementSize
	field := func(n int64) int64 { return int64(native.Uint32(p[at+4*n:])) }
	if p.kind() == branchPage {
		return element{keyAt: at + field(0), keySize: field(1), child: native.Uint64(p[at+8:])}
	}
	return element{flags: uint32(field(0)), keyAt: at + field(1), keySize: field(2), valueSize: field(3)}
}

// walker visits each page of a file at most once.
type walker struct {
	file     io.ReaderAt
	pageSize int64
	claimed  []bool // by page id
}

func (w *walker) claim(id uint64) error {
	if id < metaPages || id >= uint64(len(w.claimed)) || w.claimed[id] {
		return fmt.Errorf("page %d does not exist or is used twice", id)
	}
	w.claimed[id] = true
	return nil
}

// read claims and returns a page with those that continue it.
func (w *walker) read(id uint64) (page, error) {
	if err := w.claim(id); err != nil {
		return nil, err
	}
	p := make(page, w.pageSize)
	if _, err := w.file.ReadAt(p, int64(id)*w.pageSize); err != nil {
		return nil, err
	}
	if p.id() != id {
		return nil, fmt.Errorf("page %d has the id %d", id, p.id())
	}

	for i := range p.overflow() {
		if err := w.claim(id + 1 + i); err != nil {
			return nil, err
		}
	}
	p = append(p, make(page, int64(p.overflow())*w.pageSize)...)
	_, err := w.file.ReadAt(p[w.pageSize:], int64(id+1)*w.pageSize)
	return p, err
}

// freeList checks the free list that a meta page names.
func (w *walker) freeList(meta int64) error {
	var id [8]byte
	if _, err := w.file.ReadAt(id[:], meta*w.pageSize+metaFreeListAt); err != nil {
		return err
	}
	p, err := w.read(native.Uint64(id[:]))
	if err != nil {
		return err
	}

	count := uint64(p.count())
	ids := p[headerSize:]
	if count == longFreeList {
		count, ids = native.Uint64(ids), ids[8:]
	}
	if p.kind() != freeListPage || count > uint64(len(ids)/8) {
		return fmt.Errorf("page %d is no list of %d free pages", p.id(), count)
	}

	for i := range count {
		if err := w.claim(native.Uint64(ids[8*i:])); err != nil {
			return err
		}
	}
	return nil
}

// tree checks a page and all that it leads to, and returns its first key.
func (w *walker) tree(id uint64) (firstKey []byte, err error) {
	p, err := w.read(id)
	if err != nil {
		return nil, err
	}
	return w.node(p)
}

// node is tree for a page that has been read.
func (w *walker) node(p page) (firstKey []byte, err error) {
	next := headerSize + p.count()*elementSize
	isNode := p.kind() == leafPage || (p.kind() == branchPage && p.count() > 0)
	if !isNode || next > int64(len(p)) {
		return nil, fmt.Errorf("page %d has the type %d and %d elements", p.id(), p.kind(), p.count())
	}

	for i := range p.count() {
		e := p.element(i)
		end := next + e.keySize + e.valueSize
		if e.keyAt != next || end > int64(len(p)) || e.flags > bucketFlag {
			return nil, fmt.Errorf("element %d of page %d is invalid", i, p.id())
		}
		key := p[next : next+e.keySize]
		if i == 0 {
			firstKey = key
		}

		switch {
		case p.kind() == branchPage:
			err = w.child(e.child, key)
		case e.flags == bucketFlag:
			err = w.bucket(p[next+e.keySize : end])
		}
		if err != nil {
			return nil, err
		}
		next = end
	}

	// Any other wrong count leaves a gap. Damage further back in the unused part is harmless.
	if unused := p[next:]; p.count() == 0 && len(bytes.Trim(unused[:min(len(unused), elementSize)], "\x00")) > 0 {
		return nil, fmt.Errorf("page %d has elements, but counts none", p.id())
	}
	return firstKey, nil
}

func (w *walker) child(id uint64, key []byte) error {
	firstKey, err := w.tree(id)
	if err == nil && !bytes.Equal(firstKey, key) {
		return fmt.Errorf("page %d does not begin with the key in its parent", id)
	}
	return err
}

func (w *walker) bucket(value []byte) (err error) {
	switch {
	case len(value) == bucketHeaderSize:
		_, err = w.tree(native.Uint64(value))
	case isInlineBucket(value):
		_, err = w.node(value[bucketHeaderSize:])
	default:
		err = errors.New("the page within a bucket is no leaf")
	}
	return err
}

func isInlineBucket(value []byte) bool {
	if len(value) < bucketHeaderSize+headerSize {
		return false
	}
	root := page(value[bucketHeaderSize:])
	return native.Uint64(value) == 0 && root.id() == 0 && root.kind() == leafPage
}

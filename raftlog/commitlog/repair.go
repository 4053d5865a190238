package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// A damaged record is replaced by another member's copy only if all of this holds (design D10):
//
//  1. The record is committed and durable here, so it will never change, and the other member says so of its own.
//  2. The copy passes every checksum at this position of this broker group, and has the expected index and size.
//  3. If the header of the damaged record is intact, the copy has the same: term, time and the checksum of the data.
//  4. Both members have the same header at the witness, the first intact header at or after the last damaged record.
//     Logs that agree on the term of one index agree on all earlier entries (Raft's Log Matching Property), so this
//     proves the term of a record whose own header is lost.
//
// At a start (repair_start.go), the other member's word takes the place of this one's in rule 1.

// A repair covers at most so many adjacent records, and ends with the record that reaches so many bytes.
const (
	repairRecordsMax = 4096
	repairBytesMax   = 4 << 20
)

var (
	// ErrUncommitted: the record is not known to be committed and durable on this member.
	ErrUncommitted = errors.New("the record is not known to be committed")
	// ErrWrongCopy: a copy is damaged, or nothing proves that it is of the same record. It was not accepted.
	ErrWrongCopy = errors.New("the copy is not of the same record")
)

// Repair is a run of adjacent damaged records in one segment, and the copies that have been accepted for them. It is
// for one goroutine.
type Repair struct {
	Position offset.Physical // of the first record
	Witness  offset.Index    // the record whose header each copy must come with

	log     *Log
	witness []byte // its header here
	records []damagedRecord
}

type damagedRecord struct {
	at          place
	bytes, copy []byte // copy is nil until one is accepted
}

// BeginRepair reads the damaged record that holds the byte at pos, and its damaged neighbours. It returns nil if that
// record is intact, and ErrNotFound if it is no longer in the log. After any other error, no copy can repair it.
func (l *Log) BeginRepair(pos offset.Physical) (*Repair, error) {
	f, err := l.findRecordAt(pos)
	if err != nil {
		return nil, err
	}
	defer f.seg.release()
	first, isDamaged, err := l.inspect(f)
	if err != nil || !isDamaged {
		return nil, err
	}
	if !l.isSettled(f.at.index) {
		return nil, ErrUncommitted
	}

	r, size := &Repair{log: l, records: []damagedRecord{first}}, f.size
	for _, step := range []int64{-1, 1} {
		for index := int64(f.at.index) + step; len(r.records) < repairRecordsMax && size < repairBytesMax; index += step {
			next, ok := l.damagedIn(f.seg, offset.Index(index))
			if !ok {
				break
			}
			r.records, size = append(r.records, next), size+int64(len(next.bytes))
		}
		if step < 0 {
			slices.Reverse(r.records)
		}
	}
	r.Position = r.records[0].at.position
	return r, r.findWitness()
}

// isSettled reports whether the record of index is committed and durable.
func (l *Log) isSettled(index offset.Index) bool {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return index <= l.committed && index < l.flushed.index
}

// inspect reads a record without reporting damage. A record that the disk does not return is an error.
func (l *Log) inspect(f found) (_ damagedRecord, isDamaged bool, err error) {
	b, err := l.read(f, f.size)
	if err != nil {
		return damagedRecord{}, false, err
	}
	_, err = l.checkRecord(f, b)
	return damagedRecord{at: f.at, bytes: b}, err != nil, nil
}

// damagedIn returns the record of index if it is in seg, settled and damaged.
func (l *Log) damagedIn(seg *segment, index offset.Index) (damagedRecord, bool) {
	f, err := l.findIndex(index)
	if err != nil {
		return damagedRecord{}, false
	}
	defer f.seg.release()
	if f.seg != seg || !l.isSettled(index) {
		return damagedRecord{}, false
	}
	record, isDamaged, _ := l.inspect(f)
	return record, isDamaged
}

// findWitness looks for an intact header from the last damaged record on, in growing steps.
func (r *Repair) findWitness() error {
	last := r.records[len(r.records)-1].at.index
	for distance := offset.Index(0); r.log.isSettled(last + distance); distance = max(1, 2*distance) {
		if b, err := r.log.verifiedBytes(last+distance, false); err == nil {
			r.Witness, r.witness = last+distance, b
			return nil
		}
	}
	return errors.New("no later record proves the term of the damaged one")
}

// verifiedBytes returns the stored header of a record, or all of it, without reporting damage.
func (l *Log) verifiedBytes(index offset.Index, isWhole bool) ([]byte, error) {
	f, err := l.findIndex(index)
	if err != nil {
		return nil, err
	}
	defer f.seg.release()
	size := int64(RecordHeaderSize)
	if isWhole {
		size = f.size
	}
	b, err := l.read(f, size)
	switch {
	case err != nil:
	case isWhole:
		_, err = l.checkRecord(f, b)
	default:
		_, err = l.checkHeader(f, b)
	}
	return b, err
}

// CopyForRepair returns what [Repair.Accept] of another member takes: the stored header of the witness, followed by
// the stored record of index. It returns ErrUncommitted unless both are committed here. Damage is not reported to
// OnDamage, so that two members never wait for each other.
func (l *Log) CopyForRepair(index, witness offset.Index) ([]byte, error) {
	l.mu.RLock()
	committed := l.committed
	l.mu.RUnlock()
	if max(index, witness) > committed {
		return nil, ErrUncommitted
	}
	header, err := l.verifiedBytes(witness, false)
	if err != nil {
		return nil, err
	}
	record, err := l.verifiedBytes(index, true)
	if err != nil {
		return nil, err
	}
	return append(header, record...), nil
}

// Missing returns the records for which no copy has been accepted yet.
func (r *Repair) Missing() (indexes []offset.Index) {
	for _, d := range r.records {
		if d.copy == nil {
			indexes = append(indexes, d.at.index)
		}
	}
	return indexes
}

// Damaged returns the bytes of all the records as they were found.
func (r *Repair) Damaged() []byte { return foundBytes(r.records) }

func foundBytes(records []damagedRecord) (all []byte) {
	for _, d := range records {
		all = append(all, d.bytes...)
	}
	return all
}

// Accept keeps another member's [Log.CopyForRepair] for one of the missing records, or returns ErrWrongCopy.
func (r *Repair) Accept(index offset.Index, offered []byte) error {
	d := &r.records[index-r.records[0].at.index]
	if len(offered) != RecordHeaderSize+len(d.bytes) {
		return fmt.Errorf("%w: it has another size", ErrWrongCopy)
	}
	witness, record := offered[:RecordHeaderSize], offered[RecordHeaderSize:]
	if !bytes.Equal(witness, r.witness) {
		return fmt.Errorf("%w: the logs differ at entry %d", ErrWrongCopy, r.Witness)
	}
	if err := checkCopy(record, r.log.seed, d.at); err != nil {
		return err
	}
	_, lost := decodeHeader(d.bytes, r.log.seed, d.at.position)
	if lost == nil && !bytes.Equal(record[:RecordHeaderSize], d.bytes[:RecordHeaderSize]) {
		return fmt.Errorf("%w: it has another header", ErrWrongCopy)
	}
	d.copy = record
	return nil
}

// checkCopy returns ErrWrongCopy unless record is exactly one intact record that belongs at this place.
func checkCopy(record []byte, group seed, at place) error {
	h, err := decodeHeader(record, group, at.position)
	switch {
	case err != nil:
	case h.index != at.index || h.size() != int64(len(record)):
		err = fmt.Errorf("it has index %d and %d bytes", h.index, h.size())
	default:
		err = h.verifyData(record[RecordHeaderSize:])
	}
	if err != nil {
		return fmt.Errorf("%w: %v", ErrWrongCopy, err)
	}
	return nil
}

// Finish writes the copies over the damaged records and syncs them. Of each record it writes only the span from its
// first to its last wrong byte, so a crash leaves every other record, and an intact header, as they were.
//
// It returns ErrNotFound if the records are no longer in the log. A failed write or fsync latches the Log.
func (r *Repair) Finish() error {
	if missing := r.Missing(); len(missing) > 0 {
		return fmt.Errorf("BUG: entry %d has no copy", missing[0])
	}
	l := r.log
	l.housekeeping.Lock() // the segment stays
	defer l.housekeeping.Unlock()
	l.syncing.Lock() // no other fsync may miss the failure of this one
	defer l.syncing.Unlock()
	l.repairing.Lock()
	defer l.repairing.Unlock()
	if err := l.Err(); err != nil {
		return err
	}
	f, err := l.findUpTo(r.records[len(r.records)-1].at.position, 1)
	if err != nil {
		return err
	}
	defer f.seg.release()

	err = l.calls.watch(func() error {
		return errors.Join(l.restoreSegmentHeader(f.seg), writeCopies(f.seg.file, f.seg.first.position, r.records))
	})
	if err != nil {
		return l.fail(err)
	}
	if err := l.syncLocked(f.seg); err != nil {
		return err
	}
	l.noteRepair()
	return nil
}

// restoreSegmentHeader writes the header of seg again if it is damaged too, as after the loss of the file's first
// block. Only a start reads it, and would quarantine the member.
func (l *Log) restoreSegmentHeader(seg *segment) error {
	want, got := appendSegmentHeader(nil, segmentHeader{l.opts.Group, l.opts.Instance, seg.first}), make([]byte, SegmentHeaderSize)
	if _, err := seg.file.ReadAt(got, 0); err != nil || bytes.Equal(got, want) {
		return nil // the records can be repaired all the same
	}
	_, err := seg.file.WriteAt(want, 0)
	return err
}

// writeCopies writes over the wrong bytes of records in the segment that begins at base.
func writeCopies(segment vfs.File, base offset.Physical, records []damagedRecord) error {
	for _, d := range records {
		first, end := differingSpan(d.bytes, d.copy)
		if _, err := segment.WriteAt(d.copy[first:end], SegmentHeaderSize+int64(d.at.position-base)+int64(first)); err != nil {
			return err
		}
	}
	return nil
}

// noteRepair has the reads under way begin again, and drops what readers share.
func (l *Log) noteRepair() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.removals++
}

// differingSpan returns the shortest range outside which a and b, of the same length, are equal.
func differingSpan(a, b []byte) (first, end int) {
	for end = len(a); end > 0 && a[end-1] == b[end-1]; {
		end--
	}
	for first < end && a[first] == b[first] {
		first++
	}
	return first, end
}

// awaitRepair returns when no repair is writing, so that removals tells of all bytes that one has changed.
func (l *Log) awaitRepair() {
	l.repairing.Lock()
	defer l.repairing.Unlock()
}

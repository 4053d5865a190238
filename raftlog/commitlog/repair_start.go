package commitlog

import (
	"bytes"
	"errors"
	"fmt"
	"path"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// StartRepair is a [Repair] for damage that keeps a member from starting. Such a member knows neither what is committed
// nor, behind a lost header, where its records begin. So it follows the committed records of one other member, from the
// damaged record up to the first header that is intact here: the witness.
//
// It works on the segment file. Nothing may truncate the log or remove a segment until it has finished.
type StartRepair struct {
	fs      vfs.FS
	seed    seed
	name    string          // of the segment
	base    offset.Physical // of its first record
	first   place           // of the first damaged record
	records []damagedRecord
}

// NewStartRepair returns the repair of damage that Open or a read has reported. It fails unless that is a record which
// the disk returns.
func NewStartRepair(fsys vfs.FS, group UUID, damage *DamageError) (*StartRepair, error) {
	if damage.index == 0 || damage.Cause != nil {
		return nil, errors.New("the damage is not that of a record")
	}
	b, err := readPart(fsys, damage.File, 0, SegmentHeaderSize)
	if err != nil {
		return nil, err
	}
	h, err := decodeSegmentHeader(b)
	return &StartRepair{
		fs:    fsys,
		seed:  newSeed(group),
		name:  damage.File,
		base:  h.first.position,
		first: place{damage.index, damage.Position},
	}, err
}

// Follow replaces what an earlier call has collected by the copies of one member. fetch returns that member's
// [Log.CopyForRepair]. The error is that of fetch, or wraps ErrWrongCopy if the copies prove nothing.
func (r *StartRepair) Follow(fetch func(index, witness offset.Index) ([]byte, error)) error {
	r.records = nil
	var records []damagedRecord
	for at := r.first; len(records) < repairRecordsMax && at.position-r.first.position < repairBytesMax; {
		offered, err := fetch(at.index, at.index)
		if err != nil {
			return err
		}
		record := offered[min(RecordHeaderSize, len(offered)):]
		if err := checkCopy(record, r.seed, at); err != nil {
			return err
		}
		own, isInNextSegment, err := r.read(at.position, len(record))
		if err != nil {
			return err
		}

		_, lost := decodeHeader(own, r.seed, at.position)
		if lost == nil && !bytes.Equal(own[:RecordHeaderSize], record[:RecordHeaderSize]) {
			return fmt.Errorf("%w: the logs differ at entry %d", ErrWrongCopy, at.index)
		}
		if !isInNextSegment && !bytes.Equal(own, record) {
			records = append(records, damagedRecord{at: at, bytes: own, copy: record})
		}
		if lost == nil && len(records) == 0 {
			return errors.New("the disk returns other bytes with each read")
		}
		if lost == nil {
			r.records = records
			return nil
		}
		if isInNextSegment {
			break
		}
		at = place{at.index + 1, at.position + offset.Physical(len(record))}
	}
	return fmt.Errorf("%w: no later record proves its term", ErrWrongCopy)
}

// read returns the bytes that this member has in the place of a record.
func (r *StartRepair) read(pos offset.Physical, size int) (b []byte, isInNextSegment bool, err error) {
	next := segmentName(path.Dir(r.name), pos)
	if _, err := r.fs.Stat(next); err == nil && pos != r.base {
		b, err = readPart(r.fs, next, SegmentHeaderSize, size)
		return b, true, err
	}
	b, err = readPart(r.fs, r.name, SegmentHeaderSize+int64(pos-r.base), size)
	return b, false, err
}

func readPart(fsys vfs.FS, name string, at int64, size int) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	b := make([]byte, size)
	if n, err := f.ReadAt(b, at); n < size {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return b, nil
}

// Damaged returns the bytes of all the records as they were found.
func (r *StartRepair) Damaged() []byte { return foundBytes(r.records) }

// Finish is [Repair.Finish] for the copies that Follow has accepted. open is the log of the segment, or nil if Open has
// failed.
func (r *StartRepair) Finish(open *Log) error {
	if len(r.records) == 0 {
		return errors.New("BUG: there is no copy")
	}
	f, err := r.fs.OpenReadWrite(r.name)
	if err != nil {
		return err
	}
	if open != nil {
		open.repairing.Lock()
		defer open.repairing.Unlock()
		defer open.noteRepair()
	}
	if err = writeCopies(f, r.base, r.records); err == nil {
		err = f.Sync()
	}
	if err = errors.Join(err, f.Close()); err != nil && open != nil {
		return open.fail(err)
	}
	return err
}

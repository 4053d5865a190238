package commitlog

import (
	"errors"
	"fmt"
	"math"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// ErrInterrupted: a truncation or reset was interrupted. The next start of the member finishes it; verify then.
var ErrInterrupted = errors.New("a truncation or reset was interrupted")

// Report is what Verify found.
type Report struct {
	Group, Instance             UUID
	Segments                    int
	Records, SubRecords         int64
	FirstIndex, LastIndex       offset.Index // 0 and 0 if the log is empty
	FirstPosition, NextPosition offset.Physical
	// DurableMark is the position before which everything was fsynced; Closed, that the log was closed in order.
	DurableMark offset.Physical
	Closed      bool
	// TornTail: bytes that were never acknowledged stand behind the last record. Open cuts them. False where a removed segment is written over: there the
	// bytes may be old records.
	TornTail bool
	// Problems, mostly *DamageError, each wrapped by the error that Verify returns.
	Problems []error
}

// problemsMax bounds the list: a damaged disk may have a million.
const problemsMax = 100

// Verify reads the whole log in dir, of a member that is stopped, and changes nothing: every checksum, index and
// position, names that join up, and the decision that Open would take. visit, if not nil, gets each entry that is
// right, in order, with the position of its Data, which it must not keep. The error is nil only if all is right; it
// joins the report's problems, or says why reading or visit failed.
func Verify(fsys vfs.FS, dir string, visit func(data offset.Physical, e Entry) error) (Report, error) {
	v := Verification{Visit: visit}
	err := v.Run(fsys, dir)
	return v.Report, err
}

// Describe is Verify without reading the records, which its report does not count. It is quick for a log of any length.
func Describe(fsys vfs.FS, dir string) (Report, error) {
	v := Verification{From: math.MaxUint64}
	err := v.Run(fsys, dir)
	return v.Report, err
}

// Verification is a Verify that can continue an earlier one.
type Verification struct {
	From  offset.Index // the records before it are not read
	Visit func(data offset.Physical, e Entry) error
	// Report is up to date whenever Visit is called. Run adds to the counts of records that it has before.
	Report Report

	r recovery
}

// Run verifies the log in dir. It is called once.
func (v *Verification) Run(fsys vfs.FS, dir string) error {
	side, err := openSideFile(fsys.Open, dir)
	if err != nil {
		return err
	}
	defer side.file.Close()
	v.Report.Group, v.Report.DurableMark, v.Report.Closed = side.state.group, side.state.mark, side.state.clean
	if side.state.intent != intentNone {
		return ErrInterrupted
	}
	files, err := list(fsys, dir)
	if err != nil {
		return err
	}
	v.r = recovery{fs: fsys, open: fsys.Open, dir: dir, side: side.state, files: files, lazy: true}
	defer v.r.close()
	if err := v.r.load(); err != nil && !v.note(err) {
		return err
	}
	v.summarize()
	for i, seg := range v.r.segments {
		if seg.end().index <= v.From {
			continue
		}
		if seg.isAsleep() {
			seg.asleep = 0
			if err := v.r.loadSealed(seg, v.r.segments[i+1].first, false); err != nil && !v.note(err) {
				return err
			}
		}
		if err := v.segment(seg); err != nil {
			return err
		}
		seg.offsets = nil // those of a long log take gigabytes
	}
	return errors.Join(v.Report.Problems...)
}

// note takes damage into the report. It reports whether the error was damage.
func (v *Verification) note(err error) bool {
	var damage *DamageError
	if !errors.As(err, &damage) && !errors.Is(err, ErrForeign) {
		return false
	}
	if len(v.Report.Problems) < problemsMax {
		v.Report.Problems = append(v.Report.Problems, err)
	}
	return true
}

// segment verifies every retained record that load has found in a segment, going on behind a bad one.
func (v *Verification) segment(seg *segment) error {
	s, err := newScanner(seg.file, newSeed(v.r.side.group), seg.first.position)
	if err != nil {
		return err
	}
	for i := range seg.offsets {
		pos, size := seg.record(i)
		if pos < v.r.side.first.position || seg.first.index+offset.Index(i) < v.From {
			continue // no longer retained, or verified before
		}
		h, data, err := s.next(place{seg.first.index + offset.Index(i), pos}, true)
		if err == nil && h.size() != size {
			err = errBad{fmt.Errorf("record of %d bytes where %d belong", h.size(), size)}
		}
		if isBad(err) {
			v.note(&DamageError{File: seg.name, Position: pos, Reason: err.Error()})
			continue
		}
		if err == nil {
			err = v.record(pos, h, data)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (v *Verification) record(pos offset.Physical, h header, data []byte) error {
	v.Report.Records++
	if h.flags&flagBatch != 0 {
		b, err := DecodeBatch(data)
		if err != nil {
			return err
		}
		v.Report.SubRecords += int64(b.Count)
	}
	if v.Visit == nil {
		return nil
	}
	return v.Visit(pos+RecordHeaderSize, h.entry(data))
}

func (v *Verification) summarize() {
	first, end := v.r.side.first, v.r.end
	v.Report.Instance, v.Report.Segments, v.Report.TornTail = v.r.instance, len(v.r.segments), v.r.tornAppend()
	v.Report.FirstPosition, v.Report.NextPosition = first.position, end.position
	if first.index < end.index {
		v.Report.FirstIndex, v.Report.LastIndex = first.index, end.index-1
	}
}

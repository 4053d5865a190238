package state

import (
	"errors"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Verification is a VerifyDir that reports its progress and can be continued. All fields are optional. An error of one
// of the functions ends it.
type Verification struct {
	// From is where an earlier Verification has stopped. It is ignored if the member has changed its files since.
	From VerifyPoint
	// Resumed is called if From is used.
	Resumed func()
	// Progress is told after each entry how many bytes of the log are verified, and how many there are.
	Progress func(done, total int64) error
	// Reached is called at each snapshot up to which all is right.
	Reached func(VerifyPoint) error
}

// VerifyPoint is how far a Verification has come: to a snapshot that equals the result of replaying the log, so that
// the replay can continue from it.
type VerifyPoint struct {
	Of       string // identifies the member, the range of its log and its applied index
	Snapshot offset.Index
	// These continue the counts of the Report.
	Base                       offset.Index
	Records, SubRecords, Units int64
	Images                     int
	// Begins says where the replay has found the queues to begin, which a snapshot does not hold.
	Begins []queueBegin
}

type queueBegin struct {
	Queue consumequeue.Key
	At    offset.Queue
}

// Run is VerifyDir. If one of the functions has ended it, the error is that function's.
func (c Verification) Run(fsys vfs.FS, dir, realDir string) (Report, error) {
	v := verifier{Verification: c, fs: fsys, dir: dir, seen: map[string]bool{}}
	v.run(realDir)
	if v.stopped != nil {
		return v.report, v.stopped
	}
	return v.report, errors.Join(v.report.Problems...)
}

// resume puts the verifier at v.From, and reports whether that is possible.
func (v *verifier) resume(compare *comparison) bool {
	p := &v.From
	if p.Of != v.identity {
		return false
	}
	records, err := v.image(p.Snapshot)
	if err != nil || v.beginWith(compare, records) != nil { // loadImages reports it
		return false
	}
	for _, q := range compare.queues {
		q.min = 0
	}
	for _, begin := range p.Begins {
		compare.queue(begin.Queue).min = begin.At
	}
	v.log.From, v.last = p.Snapshot+1, p.Snapshot
	v.log.Report.Records, v.log.Report.SubRecords = p.Records, p.SubRecords
	v.report.Base = p.Base
	v.report.Units = p.Units
	v.report.Images = p.Images
	if v.Resumed != nil {
		v.Resumed()
	}
	return true
}

// passed is called when the entry at index, which ends at the position end, has been verified and applied.
func (v *verifier) passed(index offset.Index, end offset.Physical) error {
	log := &v.log.Report
	_, hasSnapshot := v.images[index]
	isProven := hasSnapshot && v.machine.meta.applied == index && len(v.report.Problems)+len(log.Problems) == 0
	if isProven && v.Reached != nil {
		p := VerifyPoint{
			Of:         v.identity,
			Snapshot:   index,
			Base:       v.report.Base,
			Records:    log.Records,
			SubRecords: log.SubRecords,
			Units:      v.report.Units,
			Images:     v.report.Images,
		}
		for k, q := range v.machine.queues.(*comparison).queues {
			if q.min > 0 {
				p.Begins = append(p.Begins, queueBegin{k, q.min})
			}
		}
		if err := v.Reached(p); err != nil {
			return err
		}
	}
	if v.Progress == nil {
		return nil
	}
	return v.Progress(int64(end-log.FirstPosition), int64(log.NextPosition-log.FirstPosition))
}

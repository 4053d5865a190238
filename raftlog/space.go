package raftlog

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// SpaceOptions say how a group manages its disks (design D45). With the zero value, only the leader's disk counts.
type SpaceOptions struct {
	// Accounts is shared by the members of all groups in a process. By default the member has its disk to itself.
	Accounts *diskspace.Accounts
	// Level is the feature level of the programs that exchange disk reports. With 0, none are exchanged.
	Level uint32
	// Priority classifies the sub-records of ProposeReserved when the disk is too full for diskspace.Consuming. By
	// default all are essential.
	Priority func(subs []byte) diskspace.Priority
	// Retained returns the snapshot point before which the applied entries have removed the log.
	Retained func() (offset.Index, offset.Physical)
	// Trim makes the Applier stop reading the log before a snapshot point. A member that is short of space calls it, and
	// then deletes log that the group has removed, without waiting for Host.Retain.
	Trim func(before offset.Index)
	// Checkpointed returns the newest snapshot point up to an index that the Applier's state on disk has reached, or 0.
	// The Applier has tried to write that snapshot, and can start without the log before it.
	Checkpointed func(upTo offset.Index) offset.Index
}

func (o *SpaceOptions) ensureDefaults() {
	if o.Accounts == nil {
		o.Accounts = &diskspace.Accounts{}
	}
	if o.Priority == nil {
		o.Priority = func([]byte) diskspace.Priority { return diskspace.Essential }
	}
	if o.Retained == nil {
		o.Retained = func() (offset.Index, offset.Physical) { return 0, 0 }
	}
	if o.Trim == nil {
		o.Trim = func(offset.Index) {}
	}
	if o.Checkpointed == nil {
		o.Checkpointed = func(offset.Index) offset.Index { return 0 }
	}
}

// reportsDisk reports whether a program that knows the given feature level exchanges disk reports with this one.
func (o *Options) reportsDisk(level uint32) bool {
	return o.Space.Level > 0 && min(level, o.Level) >= o.Space.Level
}

// keptFromOldLeader is the most room that a follower withholds from a leader that ignores its disk. That leader would
// fill it with sends, and its upgraded successor could then free nothing.
const keptFromOldLeader = 16 << 20

// claimLifetime is how long diskspace.Note.LongCopy outlasts its leader. It would otherwise block the other groups.
const claimLifetime = 15 * time.Second

// spaceWatch measures this member's disk. It has a goroutine of its own, since the question for free space may hang
// with the disk.
type spaceWatch struct {
	opts     *Options
	store    *storage
	measured func() // called after each measurement
	logger   hclog.Logger
	due      wait.Bell
	removed  wait.Bell // the group has removed log

	measuring wait.Lock
	fullAt    offset.Physical // guarded by measuring: the end of the log when the disk became full

	share   atomic.Pointer[diskspace.Share] // nil while the member does not run
	starved atomic.Bool                     // the last append was refused for lack of space
	last    atomic.Pointer[measurement]     // never nil

	mu      sync.Mutex
	note    diskspace.Note // the note of the leader, which may be this member
	hasNote bool           // the leader's last heartbeat had a note
	notedAt time.Time
}

type measurement struct {
	diskspace.Report
	encoded []byte // nil if the free space is unknown
	remark  string // why the disk counts as full, "" if it does not
}

func newSpaceWatch(o *Options, store *storage, logger hclog.Logger) *spaceWatch {
	w := &spaceWatch{
		opts:      o,
		store:     store,
		logger:    logger,
		due:       wait.NewBell(),
		removed:   wait.NewBell(),
		measuring: wait.NewLock(),
	}
	w.last.Store(&measurement{})
	return w
}

// open joins the account of the disk and makes the first measurement. The storage must be open.
func (w *spaceWatch) open() {
	w.share.Store(w.opts.Space.Accounts.Join(vfs.Device(w.opts.FS, w.opts.Dir), w.describe))
	w.measure()
}

func (w *spaceWatch) close() {
	if share := w.share.Swap(nil); share != nil {
		share.Leave()
	}
}

// run measures when that is due, until ctx ends.
func (w *spaceWatch) run(ctx context.Context) {
	for {
		select {
		case <-w.due:
			w.measure()
		case <-ctx.Done():
			return
		}
	}
}

// measure may wait for the disk.
func (w *spaceWatch) measure() {
	w.measuring.Lock()
	defer w.measuring.Unlock()
	share := w.share.Load()
	if share == nil {
		return
	}

	w.learnStart(w.opts.Space.Retained())
	log, wasFull := w.store.log, w.last.Load().Full
	r, err := share.Measure(log.FreeBytes)
	note, _ := w.leaderNote()
	log.SetPromised(r.Promised + note.Copies)

	hasSpace, remark := log.HasSpace()
	switch {
	case !wasFull && !hasSpace:
		w.fullAt = r.End
		w.logger.Error("disk full: refusing sends, still serving reads", "reason", remark)
		w.opts.notify(Notice{Kind: NoticeDiskFull, Text: remark})
	case wasFull && hasSpace:
		w.logger.Info("disk space available again: accepting sends")
		w.opts.notify(Notice{Kind: NoticeDiskFree})
	}

	r.Reserve = log.ReserveBytes()
	r.Full = !hasSpace
	r.LargestSegment = log.LargestSegment()
	if r.Full {
		r.SinceFull = max(int64(r.End-w.fullAt), 0)
	}
	m := &measurement{Report: r, remark: remark}
	if err == nil {
		m.encoded = r.Encode()
	}
	if last := w.last.Load(); m.remark != last.remark || m.encoded == nil || !bytes.Equal(m.encoded, last.encoded) {
		w.last.Store(m)
	}
	w.measured()
}

// DiskContents records the position from which this member's log is needed, and returns the contents of that log and of
// the other logs on its disk. The results are zero while it does not run.
func (n *Node) DiskContents(neededFrom offset.Physical) (own diskspace.Contents, others []diskspace.Contents) {
	if share := n.space.share.Load(); share != nil {
		return share.Contents(neededFrom)
	}
	return own, nil
}

// describe does no I/O.
func (w *spaceWatch) describe() diskspace.Log {
	log := w.store.log
	note, _ := w.leaderNote()
	l := diskspace.Log{SetAside: note.SetAside, LongCopy: note.LongCopy, KeepsUnread: note.KeepsUnread}
	keptFrom := log.SegmentStart(w.cutPoint())
	l.Oldest, l.End, l.Preallocated = log.Extent()
	l.First = min(max(note.First, l.Oldest), l.End)
	l.Removable = max(int64(keptFrom-l.Oldest), 0)
	return l
}

// cutPoint returns this member's newest snapshot before which the group has removed the log, or 0 if there is none.
func (w *spaceWatch) cutPoint() offset.Index {
	images := w.store.images.list()
	if n, _ := slices.BinarySearch(images, w.groupStart()+1); n > 0 {
		return images[n-1]
	}
	return 0
}

// urgentCut returns where the log is to be cut at once because this member is short of space, or 0.
func (w *spaceWatch) urgentCut() offset.Index {
	if !w.isShort() {
		return 0
	}
	return w.cutPoint()
}

func (w *spaceWatch) isShort() bool { return w.last.Load().Full || w.starved.Load() }

// isNearlyFull reports whether sends have less room left than the size of the reserve.
func (w *spaceWatch) isNearlyFull() bool {
	m := w.last.Load()
	note, _ := w.leaderNote()
	return m.encoded != nil && m.Free-m.Promised-note.SetAside < 2*m.Reserve
}

// earlyCut returns where the applied entries have removed the log, if the room for sends and copies might not last
// until the Applier's next checkpoint. Otherwise it returns 0.
func (w *spaceWatch) earlyCut() offset.Index {
	m := w.last.Load()
	note, _ := w.leaderNote()
	if setAside := m.Promised + note.SetAside; m.encoded == nil || setAside == 0 || m.Free >= 2*m.Reserve+3*setAside {
		return 0
	}
	if applied, _ := w.opts.Space.Retained(); applied == w.cutPoint() {
		return applied
	}
	return 0
}

// missedCut returns a snapshot point at which this member, being short of space, would free more than at urgentCut if
// it had the snapshot, or 0.
func (w *spaceWatch) missedCut() offset.Index {
	if !w.isShort() {
		return 0
	}
	log, point := w.store.log, w.opts.Space.Checkpointed(w.groupStart())
	if log.SegmentStart(point) <= log.SegmentStart(w.cutPoint()) {
		return 0
	}
	return point
}

// groupStart returns the snapshot point before which the group has removed the log, as far as this member knows.
func (w *spaceWatch) groupStart() offset.Index {
	note, _ := w.leaderNote()
	return note.Retained
}

// leaderNote returns the leader's note, with the newest start of the log that this member has applied or heard of.
func (w *spaceWatch) leaderNote() (note diskspace.Note, ok bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.note.LongCopy > 0 && time.Since(w.notedAt) > claimLifetime {
		w.note.LongCopy = 0
	}
	return w.note, w.hasNote
}

// setNote takes the note of the leader. ok is false if the leader sends none.
func (w *spaceWatch) setNote(note diskspace.Note, ok bool) {
	if w.learnStart(note.Retained, note.First) {
		w.due.Ring()
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	note.Retained, note.First = w.note.Retained, w.note.First
	w.note, w.hasNote = note, ok
	w.notedAt = time.Now()
}

// learnStart records that the group has removed the log before a snapshot point, and reports whether that is news.
func (w *spaceWatch) learnStart(retained offset.Index, first offset.Physical) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	if retained <= w.note.Retained {
		return false
	}
	w.note.Retained, w.note.First = retained, first
	w.removed.Ring()
	return true
}

// answer takes the note of a heartbeat, which is empty if the leader runs an earlier release, and returns the report
// for the response.
func (w *spaceWatch) answer(encoded []byte) []byte {
	note, ok := diskspace.DecodeNote(encoded)
	w.setNote(note, ok)
	if !ok {
		return nil
	}
	return w.last.Load().encoded
}

// admitReplicated returns an error that wraps commitlog.ErrFull if this follower keeps its remaining room instead of
// appending entries. It gives up its last bytes only to a leader that manages them and cannot commit without it.
func (w *spaceWatch) admitReplicated(entries []commitlog.Entry) error {
	m := w.last.Load()
	note, hasNote := w.leaderNote()
	isNeeded := hasNote && !note.Dispensable
	if m.encoded == nil || !w.opts.reportsDisk(w.opts.Level) || isNeeded {
		return nil
	}
	end := w.store.log.NextPosition()
	for i := range entries {
		end += commitlog.RecordHeaderSize + offset.Physical(len(entries[i].Data))
	}
	after := m.Project(0, end)
	room := after.Room(diskspace.Unblocking, after.Promised)
	if !hasNote {
		room = after.Preallocated + after.Free - min(after.Reserve, keptFromOldLeader)
	}
	if room < 0 {
		return fmt.Errorf("%w: the remaining space is kept for elections and the removal of old log", commitlog.ErrFull)
	}
	return nil
}

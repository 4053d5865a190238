package retention

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// searchPauseFactor keeps the search for the oldest unread message below one percent of the time.
const searchPauseFactor = 100

// searchTopicsPerSecond adds a second between two such searches for each so many topics, up to holderInterval, however
// many charts, peers and scrapes ask for the result.
const searchTopicsPerSecond = 200

// The present rate is that of at least the last rateWindow. A new log is judged from rateWindowMin on.
const (
	rateWindow    = time.Hour
	rateWindowMin = 10 * time.Minute
)

// Outlook says how far a member's disk is from full. The free space does not show that: while the Cleaner removes log
// that has been read, it stays at store.disk_free_min however fast a backlog grows. Sizes are in bytes.
type Outlook struct {
	Held    int64 // the used space without preallocated files and without log that has been read or archived
	Room    int64 // by how much Held can grow until the disk is full
	FreeMin int64 // the free space below which log is removed early; at least the reserve
	Deletes bool  // a full disk costs unread messages instead of refused sends
}

// Forecaster computes the Outlook of a leader or follower. Any goroutine may use it.
type Forecaster struct {
	Node     *raftlog.Node
	State    *state.State
	Settings *settings.Settings
	Backlog  *backlog.View

	last atomic.Pointer[search]
}

type search struct {
	neededFrom offset.Physical
	holder     Holder           // the holder of the message there, if that holds a finished interval
	carried    bool             // the oldest unread messages will be carried forward
	backlogs   []backlog.Holder // those that reach into a finished interval
	tooMany    bool             // only their number keeps them from being carried forward
	validUntil time.Time
}

// Outlook returns the outlook for a disk of the given size and free space. It may wait for the disk.
func (f *Forecaster) Outlook(total, free int64) Outlook {
	l, archive := limitsOf(f.Settings), f.State.Archive()
	l.keepUnread = l.keepUnread || archive != nil // log is never removed before it is archived
	own, others := f.Node.DiskContents(f.neededFrom(archive))
	o := l.outlook(total, free, cmp.Or(f.Settings.Config().DiskReserve, commitlog.DefaultReserveBytes), own, others)
	step := min(l.between, total/intervalsPerDisk/int64(1+len(others)))
	switch {
	case f.Node.Status().DiskFull != "":
		o.Room, o.Deletes = 0, false
	case o.Deletes && f.State.Retained() > 0 && own.Needed > step && o.Room < 2*step:
		o.Room = 0 // each deletion of unread messages makes this much room, so the disk would never appear full
	case l.carries(f.State): // see fixedFront
		setAside := f.Node.SetAsideBytes()
		o.Room, o.FreeMin = max(o.Room-setAside, min(o.Room, 1)), o.FreeMin+setAside*3/2
	}
	return o
}

// Holder takes the result of Cleaner.Holder. If nothing needs the oldest interval, it returns the backlog at which the
// removal of log is going to stop, as of the last Outlook. It does no I/O.
func (f *Forecaster) Holder(oldest Holder) Holder {
	last := f.last.Load()
	if last != nil && last.carried && oldest.Name() != "" {
		oldest = Holder{Kind: HeldByRetention}
	}
	if last != nil && oldest.Kind == HeldByRetention {
		return cmp.Or(last.holder, oldest)
	}
	return oldest
}

// neededFrom returns where the log that is neither read nor archived begins, or 0 if that is unknown.
func (f *Forecaster) neededFrom(archive *state.Archive) (from offset.Physical) {
	if archive != nil {
		f.last.Store(nil)
		for _, b := range f.State.Boundaries() {
			if b.Index <= archive.Boundary {
				from = b.Position
			}
		}
		return from
	}
	began := time.Now()
	if last := f.last.Load(); last != nil && began.Before(last.validUntil) {
		return last.neededFrom
	}
	unread, err := f.Backlog.Holders()
	var found search
	if len(unread.All) > 0 {
		found = f.judgeUnread(unread)
	} else if err == nil {
		found.neededFrom = math.MaxInt64
	}
	pause := min(time.Duration(f.State.TopicCount()/searchTopicsPerSecond)*time.Second, holderInterval)
	found.validUntil = time.Now().Add(min(max(searchPauseFactor*time.Since(began), pause), time.Minute))
	f.last.Store(&found)
	return found.neededFrom
}

// judgeUnread finds the log that unread messages hold. If they are carried forward, they hold only as much of it as
// makes that pay.
func (f *Forecaster) judgeUnread(unread backlog.Holders) (s search) {
	u := slices.MinFunc(unread.All, func(a, b backlog.Holder) int { return cmp.Compare(a.Position, b.Position) })
	s.neededFrom = u.Position
	from := f.State.LogEnd() - offset.Physical(copyFactor*unread.Bytes)
	pays := limitsOf(f.Settings).carries(f.State) && from > s.neededFrom
	if s.tooMany = pays && unread.Messages > carriedMax; pays && !s.tooMany && f.Node.Status().DiskFull == "" {
		s.neededFrom = from
		s.carried = true
		u = unread.All[0]
	}
	all := f.State.Boundaries()
	if len(all) == 0 || s.neededFrom >= all[len(all)-1].Position {
		return s
	}
	s.backlogs = slices.DeleteFunc(unread.All, func(h backlog.Holder) bool { return h.Position >= all[len(all)-1].Position && h != u })
	s.holder = (Holder{Kind: HeldByGroup, Group: u.Group, Topic: u.Topic})
	if u.Group == "" {
		s.holder.Kind = HeldByTopic
	}
	return s
}

// RetentionFits returns how long messages stay on a disk with the given free space at the present rate, if that is less
// than their retention, and else 0. It assumes that the other logs on the disk grow in proportion, and does no I/O.
func (f *Forecaster) RetentionFits(free int64, o Outlook) time.Duration {
	l := limitsOf(f.Settings)
	boundaries := f.State.Boundaries()
	now := time.Now()
	if l.age <= 0 || len(boundaries) == 0 || f.State.Archive() != nil {
		return 0
	}

	since := boundaries[0]
	for _, b := range boundaries {
		if now.Sub(time.UnixMilli(b.WallTime)) >= rateWindow {
			since = b
		}
	}
	span, written := now.Sub(time.UnixMilli(since.WallTime)), float64(f.State.LogEnd()-since.End)

	own, others := f.Node.DiskContents(0)
	size := float64(own.Needed + own.Dispensable)
	logs := size
	for _, c := range others {
		logs += float64(c.Needed + c.Dispensable)
	}
	isMeasured := span >= rateWindowMin || f.State.Retained() > 0
	if !isMeasured || span <= 0 || written <= 0 || size <= 0 {
		return 0
	}

	share := size / logs * (logs + float64(max(free-o.FreeMin, 0)))
	fits := share / written * span.Seconds()
	if limitedBySize := l.bytes > 0 && float64(l.bytes) <= share; limitedBySize || fits >= l.age.Seconds() {
		return 0
	}
	return max(time.Duration(fits*float64(time.Second)), time.Second)
}

// Backlogs returns the unread messages that hold log as of the last Outlook, the largest backlog first. tooMany says
// that they would be carried forward if they were fewer. It does no I/O.
func (f *Forecaster) Backlogs() (all []backlog.Holder, tooMany bool) {
	if last := f.last.Load(); last != nil {
		return last.backlogs, last.tooMany
	}
	return nil, false
}

func (l Limits) outlook(total, free, reserve int64, own diskspace.Contents, others []diskspace.Contents) Outlook {
	d := disk{free: free, reserve: reserve}
	held := total - free - own.Dispensable - own.Preallocated
	for _, c := range others {
		d.otherLogs = append(d.otherLogs, c.Needed+c.Dispensable)
		held -= c.Dispensable + c.Preallocated
	}
	freeMin := l.freeMin(d, own.Needed+own.Dispensable)
	o := Outlook{Held: max(held, 0), FreeMin: max(freeMin, reserve), Deletes: freeMin > 0 && !l.keepUnread}
	switch {
	case freeMin == 0: // nothing is removed early
		o.Held, o.Room = o.Held+own.Dispensable, free-reserve
		for _, c := range others {
			o.Held += c.Dispensable
		}
	case o.Deletes: // the largest log gives way first, so the others shrink only to the size of this one
		o.Room = free - o.FreeMin + own.Dispensable
		for _, c := range others {
			o.Room += min(c.Dispensable, max(c.Needed+c.Dispensable-own.Needed, 0))
		}
	default:
		o.Room = free - reserve + own.Dispensable
		for _, c := range others {
			o.Room += c.Dispensable
		}
	}
	o.Room = max(o.Room, 0)
	return o
}

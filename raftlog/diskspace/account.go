package diskspace

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// freeingTime is how long a file system may take to show deleted segments as free space.
const freeingTime = 15 * time.Second

// freeingTimeMin is how much of that a deletion gets at least, if the space of an earlier one is still missing.
const freeingTimeMin = 5 * time.Second

// Accounts has one account for each file system on which a process keeps logs. The zero value is ready for use.
type Accounts struct {
	mu       sync.Mutex
	byDevice map[uint64]*account
}

// Log describes the files of one log.
type Log struct {
	Oldest, First, End offset.Physical // see Report
	Preallocated       int64
	Removable          int64 // bytes of the segments that the member is going to delete
	SetAside           int64 // see Report.Room
	LongCopy           int64 // see Needs
	KeepsUnread        bool  // see Needs
}

// Share is the part of one log in the account of its disk.
type Share struct {
	account  *account
	describe func() Log

	neededFrom atomic.Int64 // see Contents

	oldest offset.Physical // at the last measurement; guarded by account.mu
}

type account struct {
	mu     sync.Mutex
	shares []*Share // replaced, never changed in place

	// capacity is the space that the logs hold or could take. Neither appending nor deleting changes it, so a drop after
	// a deletion is space that the file system has yet to release.
	capacity    int64
	unreleased  int64
	releasedBy  time.Time
	deletedLate int64 // within freeingTimeMin of releasedBy
}

// Join adds a log to the account of a device. describe must not wait for the disk.
func (as *Accounts) Join(device uint64, describe func() Log) *Share {
	as.mu.Lock()
	if as.byDevice == nil {
		as.byDevice = map[uint64]*account{}
	}
	if as.byDevice[device] == nil {
		as.byDevice[device] = &account{}
	}
	a := as.byDevice[device]
	as.mu.Unlock()

	s := &Share{account: a, describe: describe, oldest: describe().Oldest}
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shares = append(slices.Clip(a.shares), s)
	return s
}

// Totals returns the size of all logs on a device, and the space that their groups have set aside.
func (as *Accounts) Totals(device uint64) (logBytes, setAside int64) {
	as.mu.Lock()
	a := as.byDevice[device]
	as.mu.Unlock()
	if a == nil {
		return 0, 0
	}
	a.mu.Lock()
	shares := a.shares
	a.mu.Unlock()
	for _, share := range shares {
		l := share.describe()
		logBytes, setAside = logBytes+int64(l.End-l.Oldest), setAside+l.SetAside
	}
	return logBytes, setAside
}

// Leave takes the log out of the account.
func (s *Share) Leave() {
	a := s.account
	a.mu.Lock()
	defer a.mu.Unlock()
	a.shares = slices.DeleteFunc(slices.Clone(a.shares), func(other *Share) bool { return other == s })
}

// Measure returns a report without Reserve, Full and SinceFull. free asks the file system.
func (s *Share) Measure(free func() (int64, error)) (r Report, err error) {
	a := s.account
	a.mu.Lock()
	shares := a.shares
	a.mu.Unlock()

	logs := make([]Log, len(shares))
	for i, share := range shares {
		l := share.describe()
		logs[i] = l
		r.Freeing += l.Removable
		if share == s {
			r.Oldest = l.Oldest
			r.First = l.First
			r.End = l.End
			r.Preallocated = l.Preallocated
			continue
		}
		r.Promised += l.SetAside
		r.LongCopy = max(r.LongCopy, l.LongCopy)
		r.OthersMayDelete = r.OthersMayDelete || !l.KeepsUnread
		r.OtherLogs = append(r.OtherLogs, int64(l.End-l.First))
	}
	slices.Sort(r.OtherLogs)
	slices.Reverse(r.OtherLogs)
	if r.Free, err = free(); err != nil { // after the logs, so that a segment allocated in between does not count twice
		return r, err
	}
	for i, share := range shares {
		if share.describe().Oldest != logs[i].Oldest { // nor may a segment that was deleted in between
			return s.Measure(free)
		}
	}
	r.Freeing += a.noteDeletions(shares, logs, r.Free)
	return r, nil
}

// noteDeletions returns how many bytes of recently deleted segments are missing from free.
func (a *account) noteDeletions(shares []*Share, logs []Log, free int64) int64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	if now := time.Now(); a.unreleased == 0 || now.After(a.releasedBy) {
		a.unreleased = min(a.unreleased, a.deletedLate)
		a.deletedLate = 0
		a.releasedBy = now.Add(freeingTime)
	}
	capacity, deleted := free, int64(0)
	for i, l := range logs {
		capacity += int64(l.End-l.Oldest) + l.Preallocated
		deleted += max(int64(l.Oldest-shares[i].oldest), 0)
		shares[i].oldest = max(l.Oldest, shares[i].oldest)
	}
	a.unreleased = max(a.unreleased+min(deleted, a.capacity-capacity), 0)
	if time.Until(a.releasedBy) < freeingTimeMin {
		a.deletedLate += deleted
	}
	a.capacity = capacity
	return a.unreleased
}

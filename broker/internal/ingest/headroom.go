package ingest

import (
	"cmp"
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Headroom keeps pending messages from filling the disk permanently. A delayed, scheduled or half message holds its
// part of the log until a copy of it is appended. So does the last message of a key in a compacted topic, and an unread
// message that must be kept; here they all count as pending. So freeing space first takes space. The front of the log
// is the part that must be free of pending messages before the oldest segment file can be removed. These rules
// guarantee progress:
//
//  1. New messages are refused while free space is less than the reserve plus the size of the pending messages in the
//     front. Between two checks of the disk, they take no more than was spare at the first.
//  2. A message behind the front is copied only if that leaves room for copies of all pending messages in the front.
//  3. Retention moves scheduled messages, and blocked delay levels, out of the front while a copy is being refused.
//
// So the front can be emptied, its segment is removed, and the next part of the log becomes the front. That front needs
// no more room than was freed (see frontEnd in package retention). If something else fills the disk, copies stop short
// of the last bytes, which retention and elections need for their entries.
//
// A refusal that the next check of the disk may lift is [rpc.Provisional], so that requests wait for that check.
//
// Its methods are safe for concurrent use.
type Headroom struct {
	space func() commitlog.Space
	// CheckDue rings when new messages have taken DiskCheck.RecheckBytes.
	CheckDue wait.Bell
	// Outdated rings when a request waits for the next [Headroom.Update].
	Outdated wait.Bell

	mu      sync.Mutex
	check   DiskCheck // the last one, which admit keeps up to date
	refused bool      // a copy was refused since the last call of HasRefused
	// spareAtCheck is SpareBytes as the last check has found it, and spentAt is when that first fell short of a message.
	spareAtCheck int64
	spentAt      time.Time
}

// sendWaitMax is how long new messages wait for a check of the disk. After that, their producers are better off with
// another broker group.
const sendWaitMax = 500 * time.Millisecond

// MessageOverhead is the disk space that is set aside for a message or its copy beyond its stored size: for the
// commands around it, its consume queue unit and two entries of the key index.
const MessageOverhead = 128

// LogFront describes the front of the log, the range [Begin, End). See [Headroom].
type LogFront struct {
	Begin, End   offset.Physical
	PendingBytes int64 // the disk space for copies of the pending messages before End; left at 0 while the disk has room to copy the whole front
}

// DiskCheck is the result of retention's check of the disk.
type DiskCheck struct {
	Front      LogFront
	Low        bool   // free space is below the limit of rule 1
	FullRemark string // raftlog.Status.SendsRefused
	// With FreeKnown and HasPending, new messages may take only SpareBytes until the next check. Copies beyond that are
	// checked one by one.
	FreeKnown  bool
	HasPending bool // the log has pending messages, in the front or later, or any new message may become one
	SpareBytes int64
	// RecheckBytes, if positive, is how much new messages may take before the disk is to be checked ahead of time.
	RecheckBytes int64
	// IntervalBytes is the size at which an interval of the log ends.
	IntervalBytes int64
	// PromisedBytes is the space that the other broker groups on the disk have set aside for the fronts of their logs,
	// plus the space that the consumers of this log's front need, and the space by which carried messages grow.
	PromisedBytes int64
}

// refusal says why new messages are refused.
func (c *DiskCheck) refusal() string {
	return cmp.Or(c.FullRemark, "the free space is needed to copy the messages that must be kept out of the oldest log")
}

// Update records the result of a check. The zero value lifts all limits.
func (h *Headroom) Update(check DiskCheck) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.check, h.spareAtCheck, h.spentAt = check, check.SpareBytes, time.Time{}
}

// admit returns an error that wraps raftlog.ErrDiskFull if new messages that take size bytes of the disk are refused.
// mayNeedCopy says that they add to the pending messages.
func (h *Headroom) admit(size int, mayNeedCopy bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := &h.check
	copiesAreDue := c.Low && c.Front.PendingBytes > 0
	takesRoomOfCopies := c.FreeKnown && c.HasPending && c.SpareBytes < int64(size)
	if copiesAreDue || takesRoomOfCopies {
		err := fmt.Errorf("%w: %s", raftlog.ErrDiskFull, c.refusal())
		if !c.Low && int64(size) <= h.spareAtCheck {
			h.spentAt = cmp.Or(h.spentAt, time.Now())
			if time.Since(h.spentAt) < sendWaitMax {
				return h.untilNextCheck(err)
			}
		}
		return err
	}
	c.SpareBytes -= int64(size)
	c.HasPending = c.HasPending || mayNeedCopy
	if c.HasPending && c.RecheckBytes > 0 {
		if c.RecheckBytes -= int64(size); c.RecheckBytes <= 0 {
			h.CheckDue.Ring()
		}
	}
	return nil
}

// untilNextCheck asks for a check of the disk, and makes the request that err refuses wait for it.
func (h *Headroom) untilNextCheck(err error) error {
	h.Outdated.Ring()
	return rpc.Provisional(err)
}

// IntervalBytes returns the interval size that the last disk check chose, or 0 before the first check.
func (h *Headroom) IntervalBytes() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.check.IntervalBytes
}

// isTight reports whether copies of size bytes must be checked with admitCopies.
func (h *Headroom) isTight(size int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	c := &h.check
	exceedsSpare := c.FreeKnown && c.SpareBytes < int64(size)
	return c.Low || c.Front.PendingBytes > 0 || exceedsSpare
}

// useSpare records that copies took size bytes of a disk that was not tight.
func (h *Headroom) useSpare(size int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.check.SpareBytes -= int64(size)
}

// errNoRoom is returned for a copy that has to wait until retention has freed space.
var errNoRoom = fmt.Errorf("%w: no room for a copy of the waiting message until older log is removed", raftlog.ErrDiskFull)

// admitCopies returns errNoRoom unless copies of size bytes in total may be stored on a tight disk. newest is the
// highest position among their originals.
func (h *Headroom) admitCopies(newest offset.Physical, size int) error {
	space := h.space()
	h.mu.Lock()
	defer h.mu.Unlock()
	// Part of the reserve stays free for other files, and half as much again for log entries that are in flight or must
	// never fail. Copies from the front may use more of both. The difference is the margin for everything else that is
	// written until the front is removed.
	leaving := func(keep int64) int64 { return space.Room(keep) - keep/2 }
	var room int64
	switch {
	case newest < h.check.Front.End:
		room = leaving(space.ReserveBytes / 4)
	case space.Oldest == h.check.Front.Begin:
		room = leaving(space.ReserveBytes/4*3) - h.check.Front.PendingBytes - h.check.PromisedBytes
	default: // the front has moved, and its pending messages are not counted yet
		h.refused = true
		return h.untilNextCheck(errNoRoom)
	}
	if int64(size) > room {
		h.refused = true
		return errNoRoom
	}
	return nil
}

// Allows reports whether [Writer.PutCopies] would find room for copies of size bytes, whose newest original is at the
// given position. Callers use it to choose what to copy. It reserves nothing, but a refusal shows in
// [Headroom.HasRefused].
func (h *Headroom) Allows(newest offset.Physical, size int) bool {
	return !h.isTight(size) || h.admitCopies(newest, size) == nil
}

// HasRefused reports whether a copy was refused since the last call.
func (h *Headroom) HasRefused() (refused bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	refused, h.refused = h.refused, false
	return refused
}

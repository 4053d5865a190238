package ingest

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Headroom keeps pending messages from filling the disk permanently. A delayed, scheduled or half message holds its part of the log until a copy of it is
// appended, and so does the last message of a key in a compacted topic. So freeing space first takes space.
// The front of the log is the part that must be free of pending messages before the oldest segment file can be removed. Three rules guarantee progress:
//
//  1. New messages are refused while free space is less than the reserve plus the size of the pending messages in the front.
//  2. A message behind the front is copied only if that leaves room for copies of all pending messages in the front.
//  3. Retention frees the space that copies took without its usual pause, and moves scheduled messages out of the front while a copy is being refused.
//
// So the front can be emptied, its segment is removed, and the next part of the log becomes the front. That front needs no more room than was freed, because
// of intervalLimiter (see frontEnd in package retention). If something else fills the disk, copies stop short of the last bytes, which retention and
// elections need for their entries.
//
// Its methods are safe for concurrent use.
type Headroom struct {
	space func() commitlog.Space

	mu        sync.Mutex
	front     LogFront
	low       bool  // free space is below the limit of rule 1
	owedBytes int64 // bytes of copies stored on a low disk that retention has not yet freed again
	refused   bool  // a copy was refused since the last call of Pressure
}

// LogFront describes the front of the log, the range [Begin, End). See [Headroom].
type LogFront struct {
	Begin, End   offset.Physical
	PendingBytes int64 // the size of the pending messages before End; left at 0 while the disk has room to copy the whole front
	HasPending   bool  // the log has pending messages, not necessarily in the front, or a topic is compacted
	// With Metered and HasPending, new messages may take only SpareBytes until the next Update. Otherwise sends between two checks of the disk could use up
	// the room for the copies. Metered is false if the free space is unknown.
	Metered    bool
	SpareBytes int64
	DiskFull   string // raftlog.Status.DiskFull
}

// refusal says why new messages are refused.
func (f *LogFront) refusal() string {
	if f.PendingBytes == 0 {
		return cmp.Or(f.DiskFull, "the free space is needed to deliver delayed, scheduled or half messages, or to compact topics")
	}
	return fmt.Sprintf("the free space is needed to deliver %d MiB of delayed, scheduled or half messages, or to compact topics", (f.PendingBytes+1<<20-1)>>20)
}

// Update records the result of retention's check of the disk. low says that free space is below the limit of rule 1. Zero values lift all limits.
func (h *Headroom) Update(front LogFront, low bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.front, h.low = front, low
}

// admit returns an error that wraps raftlog.ErrDiskFull if new messages of size bytes are refused. mayNeedCopy says that they add to the pending messages.
func (h *Headroom) admit(size int, mayNeedCopy bool) error {
	h.mu.Lock()
	defer h.mu.Unlock()
	f := &h.front
	if h.low && f.PendingBytes > 0 || f.Metered && f.HasPending && f.SpareBytes < int64(size) {
		return fmt.Errorf("%w: %s", raftlog.ErrDiskFull, f.refusal())
	}
	f.SpareBytes -= int64(size)
	f.HasPending = f.HasPending || mayNeedCopy
	return nil
}

// IsLow reports whether free space was below the limit of rule 1 at the last Update.
func (h *Headroom) IsLow() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.low
}

// isTight reports whether copies must be checked with fits.
func (h *Headroom) isTight() bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.low || h.front.PendingBytes > 0
}

// fits reports whether copies of size bytes in total may be stored on a tight disk. newest is the highest position among their originals.
func (h *Headroom) fits(newest offset.Physical, size int) bool {
	space := h.space()
	h.mu.Lock()
	defer h.mu.Unlock()
	// Part of the reserve stays free for other files, and half as much again for log entries that are in flight or must never fail. Copies from the front may
	// use more of both. The difference is the margin for everything else that is written until the front is removed.
	leaving := func(keep int64) int64 { return space.Room(keep) - keep/2 }
	var room int64
	switch {
	case newest < h.front.End:
		room = leaving(space.ReserveBytes / 4)
	case space.Oldest == h.front.Begin: // otherwise the front has moved, and its pending messages are not counted yet
		room = leaving(space.ReserveBytes/4*3) - h.front.PendingBytes
	}
	h.refused = h.refused || int64(size) > room
	return int64(size) <= room
}

// Allows reports whether [Writer.PutCopies] would find room for copies of size bytes, whose newest original is at the given position. Callers use it to choose
// what to copy. It reserves nothing, but a refusal shows in [Headroom.Pressure].
func (h *Headroom) Allows(newest offset.Physical, size int) bool {
	return !h.isTight() || h.fits(newest, size)
}

// recordCopies records that size bytes of copies were stored on a tight disk.
func (h *Headroom) recordCopies(size int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.owedBytes += size
}

// Freed records that retention has removed size bytes of log.
func (h *Headroom) Freed(size int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.owedBytes = max(h.owedBytes-size, 0)
}

// Pressure reports whether retention still has to free space that copies took on a low disk, and whether a copy was refused since the last call.
func (h *Headroom) Pressure() (owes, refused bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if !h.low {
		h.owedBytes = 0
	}
	refused, h.refused = h.refused, false
	return h.owedBytes > 0, refused
}

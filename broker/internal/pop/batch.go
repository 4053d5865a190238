package pop

import (
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// batch collects the result of one scan for one request.
type batch struct {
	*request
	now                int64  // group time, ms
	retryLane          uint32 // the lane of the requested topic in the consumer group's retry topic
	remaining          int    // how many more messages the request accepts
	awaited            int    // the size of the first message, if there was no memory to read it
	bodyFull           bool   // the next message would exceed lease.ResponseBytesMax
	incomplete         bool   // the scan ended early, so another one may find more
	peek               bool   // the messages are only read, not leased
	blockedByRetention bool   // retention is removing messages that the scan selected
	awaitsFetch        bool   // archived messages that the scan selected are being fetched
	redeliveryStalled  bool   // in the queue being scanned, the first redelivery cannot be read from the archive
	released           bool   // reservations were released, so requests that scanned meanwhile have to be woken
	needsConfirmation  bool   // the scan selected messages that the attempt holds, and that freeLimit does not cover
	started            time.Time
	messages           state.MessageReader // waits for the object store only in a peek
	grant              *quota.Grant        // nil if no quota applies
	body               []byte
	parts              []*batchPart
	units              []consumequeue.Unit
	backlog            int64 // number of messages beyond the point where the scan of each queue stopped

	generation uint32      // the generation of the consumer offset in the queue being scanned
	routes     *routeIndex // the index of that queue; nil unless the request has a routing

	retryLevels map[*queue]int32 // in a scan in priority order: the levels of the retry queues that have messages
}

// batchPart is the part of a batch that one command leases or skips. All its messages are from one queue.
type batchPart struct {
	state.Take
	queue           *queue
	ordered         bool
	priorDeliveries []int32        // for each of Messages
	reserved        []offset.Range // its entries in queue.reservedRanges
	candidates      []candidate    // its entries in queue.reservedOffsets
	from, to        int            // the byte range of its messages in batch.body
}

// candidate is a message that is reserved individually rather than as part of a range: a redelivery, or a message from
// a lane.
type candidate struct {
	offset          offset.Queue
	lane            uint32
	priorDeliveries int32
	fence           int64 // the fence of the previous delivery
}

func (b *batch) hasRoom() bool { return !b.bodyFull && b.remaining > 0 }

func (b *batch) messageCount() (count int) {
	for _, part := range b.parts {
		count += len(part.Messages)
	}
	return count
}

// timeSliceOver reports whether the scan has used up scanTimeSlice.
func (b *batch) timeSliceOver() bool { return time.Since(b.started) > scanTimeSlice }

// unblocksLane reports whether part has candidates and skips messages. The messages after them can be selected only
// once part has been applied.
func (part *batchPart) unblocksLane() bool { return len(part.candidates) > 0 && len(part.Passed) > 0 }

// firstOffsetIn returns the offset of the first message from q that b already contains. Skipped messages do not count.
func (b *batch) firstOffsetIn(q *queue) (first offset.Queue, ok bool) {
	for _, part := range b.parts {
		if part.queue == q && len(part.Messages) > 0 {
			return part.Messages[0].Message, true
		}
	}
	return 0, false
}

// newPart starts a part for q. batch.add adds it to the batch unless it stays empty.
func (sc *scanner) newPart(b *batch, q *queue) *batchPart {
	return &batchPart{
		queue:   q,
		ordered: b.ordered,
		Take:    state.Take{GroupQueue: q.GroupQueue, Generation: b.generation, Attempt: b.attempt},
		from:    len(b.body),
	}
}

func (b *batch) add(part *batchPart) {
	part.to = len(b.body)
	if len(part.Messages) > 0 || len(part.Passed) > 0 {
		b.parts = append(b.parts, part)
	}
}

// skip records that count messages, starting at from, are to be settled without delivery, because the filter rejects
// them or the log no longer has them.
func (part *batchPart) skip(from offset.Queue, count int) {
	if count == 0 {
		return
	}
	to := from + offset.Queue(count)
	if last := len(part.Passed) - 1; last >= 0 && part.Passed[last].Max == from {
		part.Passed[last].Max = to
		return
	}
	part.Passed = append(part.Passed, offset.Range{Min: from, Max: to})
}

func (part *batchPart) skippedCount() (count int) {
	for _, r := range part.Passed {
		count += int(r.Max - r.Min)
	}
	return count
}

// makeRoom grows the body for the messages of run. Once a second queue has messages, the others probably have as many,
// and growing for each would copy the messages several times.
func (b *batch) makeRoom(run []consumequeue.Unit) {
	size := sizeOf(run)
	if len(b.body) > 0 && size > cap(b.body)-len(b.body) {
		size = max(size, min(size*b.remaining/len(run), size*int(b.topic.Queues())-len(b.body)))
	}
	b.body = slices.Grow(b.body, max(min(size, lease.ResponseBytesMax-len(b.body)), 0))
}

// sizeOf returns the bytes that the messages of units take in the log, which is a little more than in a response.
func sizeOf(units []consumequeue.Unit) (size int) {
	for i := range units {
		size += int(units[i].Size)
	}
	return size
}

// release ends the reservations of candidates that b does not use.
func (b *batch) release(q *queue, candidates []candidate) {
	q.mu.Lock()
	defer q.mu.Unlock()
	b.releaseLocked(q, candidates)
}

func (b *batch) releaseLocked(q *queue, candidates []candidate) {
	for _, cand := range candidates {
		q.releaseLocked(cand.offset, cand.lane)
		b.released = true
	}
}

// releaseLocked ends the reservation of one candidate and marks its lane ready. q.mu must be held.
func (q *queue) releaseLocked(at offset.Queue, lane uint32) {
	delete(q.reservedOffsets, at)
	if q.lanes != nil {
		q.lanes.markReady(lane)
	}
}

// release ends all reservations of part.
func (part *batchPart) release() {
	q := part.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	for _, r := range part.reserved {
		if i := slices.Index(q.reservedRanges, r); i >= 0 {
			q.reservedRanges = slices.Delete(q.reservedRanges, i, i+1)
		}
	}
	for _, cand := range part.candidates {
		q.releaseLocked(cand.offset, cand.lane)
	}
}

// releaseParts ends the reservations of parts that were not applied, and wakes the requests that may now pop their
// messages.
func (h *handler) releaseParts(parts []*batchPart) {
	for _, part := range parts {
		part.release()
		h.polls.wakeQueue(part.GroupQueue)
	}
}

// partApplied ends the reservations of an applied part, whose leases are now in the replicated state, and updates the
// lane index.
func (h *handler) partApplied(part *batchPart) {
	part.release()
	if part.unblocksLane() {
		h.polls.wakeQueue(part.GroupQueue)
	}
	q := part.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.lanes != nil && !part.ordered && !q.isRetry() {
		q.lanes.outdated = true
	}
	if q.lanes != nil && part.Attempt != 0 {
		for _, taken := range part.Messages {
			q.lanes.recordAttempt(part.Attempt, taken.Lane)
		}
	}
}

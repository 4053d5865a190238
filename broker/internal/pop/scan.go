package pop

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// unitsPerRead is how many ConsumeQueue units are read at once.
	unitsPerRead = 128
	// scanTimeSlice is how long one scan may run before it yields to other requests.
	scanTimeSlice = 10 * time.Millisecond
	// OffsetSpanMax is the maximum distance between the offsets of one queue in one response, because clients acknowledge
	// them with a bit set that starts at the first offset. Messages beyond it are released, which wakes the next parked
	// request.
	OffsetSpanMax = 1 << 14
	// OrderedScanMax is how many messages of an ordered queue one scan tests against its filter. If the filter rejects all
	// of them, they are recorded as skipped and the request scans again.
	OrderedScanMax = 1 << 12
	// sparseSpanMax is how far beyond the consumer offset the survivors of a compacted queue are popped. The state has a
	// bit for each offset in between, and holes have no limit. Pops go on when the first message is acknowledged or
	// becomes a dead letter.
	sparseSpanMax = 1 << 22
	// scanTimeMin is how long a request may keep scanning even if its poll time is shorter. It then gets an empty
	// response, and the next pop starts after the skipped messages.
	scanTimeMin = time.Second
)

// scanner selects, reserves and reads the messages for a request.
type scanner struct {
	state          *state.State
	removingBefore atomic.Int64 // retention is removing the log before this offset.Physical, so nothing is popped from there
}

// tryPop scans the queues for req. It reports true if req has been taken care of: it has been or will be answered, or
// it will be served again. If it returns false and no error, no message is available and the caller parks req.
func (h *handler) tryPop(req *request) (handled bool, err error) {
	if req.isSuperseded {
		req.respondEmpty(protocol.PollingTimeout, protocol.PullNoMessageInQueue)
		return true, nil
	}
	if handled, err = h.filters.route(req); handled || err != nil {
		return handled, err
	}
	queues := h.queuesToScan(req)
	if handled, err = h.ensureOffsets(req, queues); handled || err != nil {
		return handled, err
	}

	grant, deferred := h.polls.deferForQuota(req)
	if deferred {
		req.waitQueue.undoRotation()
		return true, nil
	}

	b := &batch{
		request:   req,
		messages:  h.State.NonBlocking(),
		now:       h.GroupClock.Now(),
		retryLane: nameHash(req.topic.Name),
		grant:     grant,
		remaining: grant.Messages(req.messagesMax()),
		started:   time.Now(),
	}
	err = h.scanQueues(b, queues)
	if b.needsConfirmation {
		grant.Settle(0, 0)
		h.releaseParts(b.parts)
		req.askForConfirmation()
		return true, nil
	}
	grant.Settle(b.messageCount(), len(b.body))

	found := len(b.body) > 0
	if !found {
		req.rpc.ReleaseReply()
	}
	switch {
	case found && req.notify:
		h.releaseParts(b.parts)
		b.respondHasMessage()
		return true, nil
	case found:
		return true, h.proposeLeases(b)
	case b.awaited > 0:
		h.releaseParts(b.parts)
		req.rpc.AwaitReply(b.awaited, func() { h.polls.serveAgain(req) })
		return true, nil
	}
	return h.finishEmptyScan(b, err)
}

// scanQueues fills b from queues, and returns the first error.
func (h *handler) scanQueues(b *batch, queues []*queue) (err error) {
	req := b.request
	filter := req.filter
	if req.notify {
		req.filter, _ = selector.Parse("", "") // see nothingMatches
	}
	byPriority := req.followsPriorities()
	if byPriority {
		queues = h.orderByPriority(b, queues)
	}
	for _, q := range queues {
		if byPriority && b.incomplete { // a more urgent queue may have further messages
			break
		}
		if req.notify && req.header.Expression != "" && req.routing.filters == nil && h.scanner.nothingMatches(b, q, filter) {
			continue
		}
		if b.hasRoom() {
			err = cmp.Or(err, h.scanOrFetch(b, q)) // a queue that cannot be read does not hold up the others
		}
		if b.released {
			b.released = false
			h.polls.wakeQueue(q.GroupQueue)
		}
	}
	return err
}

// finishEmptyScan continues after a scan that has found no message and ended with err. It records the messages that
// were skipped, and serves the request again if another scan may find some. Its results are those of tryPop.
func (h *handler) finishEmptyScan(b *batch, err error) (handled bool, _ error) {
	req := b.request
	again := err == nil && req.mayRescan()
	if again && slices.ContainsFunc(b.parts, (*batchPart).unblocksLane) {
		return true, h.proposeSkips(h.ChargedTo(req.rpc), b, func() { h.Gate.Retry(req.rpc) })
	}
	if len(b.parts) > 0 {
		payer := h.ChargedTo(req.rpc)
		if !b.incomplete { // no message waits behind the skipped ones
			payer = payer.Deferrable()
		}
		// If this fails, the next scan skips the same messages.
		if refused := h.proposeSkips(payer, b, func() {}); b.incomplete && errors.Is(refused, rpc.ErrOverQuota) {
			return true, refused
		}
	}
	if err == nil && b.blockedByRetention && time.Now().Before(req.deadline) {
		h.Gate.Park(req.rpc, errRemoving)
		return true, nil
	}
	if again && b.incomplete {
		h.Gate.Retry(req.rpc)
		return true, nil
	}
	if until := req.rpc.WaitUntil(scanTimeMin); b.awaitsFetch && until.After(req.deadline) { // a short poll waits for the fetch too
		req.deadline = until
	}
	return false, err
}

var errRemoving = rpc.Refuse(rpc.ErrSystem, "retention is removing the oldest messages of the topic, try again")

// mayRescan reports whether req has time left for another scan.
func (req *request) mayRescan() bool {
	return time.Now().Before(req.deadline) || time.Since(req.rpc.Received) < scanTimeMin
}

// scanQueue adds the available messages of q to b. In an unordered queue, redeliveries come before new messages.
func (sc *scanner) scanQueue(b *batch, q *queue) (err error) {
	bounds := sc.state.Range(q.key)
	floor, generation, _ := sc.state.ConsumerOffset(q.Group, q.Topic, q.Queue)
	if bounds.Max <= floor {
		return nil
	}
	if b.topic.Compacted() && floor < sc.state.DenseFrom(q.key) {
		bounds.Max = min(bounds.Max, floor+sparseSpanMax)
	}
	b.generation = generation // the command has no effect if the offset is reset before it is applied
	if b.routes = sc.routesOf(b, q, floor); b.routes != nil {
		defer func() { b.routes = nil }()
		return sc.scanRouted(b, q, floor, bounds.Max)
	}
	return sc.scanRange(b, q, floor, bounds.Max)
}

// scanRange is scanQueue for the messages in [floor, end).
func (sc *scanner) scanRange(b *batch, q *queue, floor, end offset.Queue) (err error) {
	var candidates []candidate
	switch {
	case q.isRetry():
		candidates, err = sc.reserveFromRetryTopic(b, q, end)
	case b.ordered:
		return sc.addOrdered(b, q, end)
	default:
		candidates = sc.reserveExpired(b, q)
	}
	parts := len(b.parts)
	if len(candidates) > 0 {
		err = errors.Join(err, sc.addCandidates(b, q, candidates))
	}
	switch {
	case q.isRetry():
		return err
	case err == nil:
		return sc.addFresh(b, q, floor, end)
	case tier.IsReadFailure(err) && len(b.parts) == parts: // new messages need not wait for a redelivery from the archive
		b.redeliveryStalled = true
		return errors.Join(err, sc.addFresh(b, q, floor, end))
	}
	return err
}

// addOrdered adds the first messages of q's message groups to b. As long as the filter rejects all candidates, it
// starts over with eight times as many, so that one command skips a long run of them.
func (sc *scanner) addOrdered(b *batch, q *queue, end offset.Queue) error {
	limit, perLane := b.remaining, b.remaining
	if b.header.OnePerMessageGroup {
		perLane = 1
	}
	for before := 0; ; {
		parts, left := len(b.parts), b.remaining
		candidates, err := sc.reserveOrdered(b, q, end, limit, perLane)
		if len(candidates) > 0 {
			err = errors.Join(err, sc.addCandidates(b, q, candidates))
		}
		allRefused := len(b.parts) > parts && b.remaining == left && b.hasRoom()
		canFindMore := len(candidates) > before && limit != OrderedScanMax
		if err != nil || !allRefused || !canFindMore || b.timeSliceOver() {
			return err
		}
		b.parts[parts].release()
		b.parts, b.released = b.parts[:parts], true
		if b.header.OnePerMessageGroup {
			b.remaining = 1 // from now on, several candidates may come from one lane
		}
		before, limit = len(candidates), min(8*limit, OrderedScanMax)
		perLane = limit
	}
}

// reserveExpired reserves messages of q whose lease has expired and that may be redelivered.
func (sc *scanner) reserveExpired(b *batch, q *queue) (candidates []candidate) {
	q.mu.Lock()
	defer q.mu.Unlock()
	skip := func(lease *state.Lease) bool {
		if b.mustLeave(lease.Message) {
			return true
		}
		if q.reservedOffsets[lease.Message] {
			return true
		}
		isForeignRetry := q.isRetry() && (lease.Lane != b.retryLane || q.isFromOtherTopic(lease.Message, b))
		return isForeignRetry || isExhausted(b.group, lease)
	}
	for _, lease := range sc.state.EndedLeases(nil, q.GroupQueue, b.now, b.remaining, skip) {
		if len(candidates) > 0 && lease.Message-candidates[0].offset > OffsetSpanMax {
			break
		}
		q.reservedOffsets[lease.Message] = true
		candidates = append(candidates, candidate{lease.Message, lease.Lane, int32(lease.Deliveries), lease.Fence})
	}
	return candidates
}

// addCandidates reads candidates into b and releases those that do not fit.
func (sc *scanner) addCandidates(b *batch, q *queue, candidates []candidate) (err error) {
	part := sc.newPart(b, q)
	for len(candidates) > 0 && b.hasRoom() && err == nil {
		run := 1
		for run < len(candidates) && candidates[run].offset == candidates[0].offset+offset.Queue(run) {
			run++
		}
		var next offset.Queue
		next, err = sc.read(b, part, candidates[0].offset, run, candidates)
		read := int(next - candidates[0].offset)
		part.candidates = append(part.candidates, candidates[:read]...)
		candidates = candidates[read:]
		if read < run {
			break
		}
	}
	b.release(q, candidates)
	b.add(part)
	return err
}

// addFresh reserves never-delivered messages of q in [floor, end) and reads them into b.
func (sc *scanner) addFresh(b *batch, q *queue, floor, end offset.Queue) (err error) {
	if b.routes != nil {
		return sc.addCandidates(b, q, sc.reserveRouted(b, q, floor, end))
	}
	part := sc.newPart(b, q)
	first, hasFirst := b.firstOffsetIn(q)
	defer b.add(part)

	for count := b.remaining; b.hasRoom(); count = unitsPerRead {
		if len(part.reserved) > 0 && (b.timeSliceOver() || part.skippedCount() > state.PassedMax-unitsPerRead) {
			b.incomplete = true
			return nil
		}
		q.mu.Lock()
		fresh := q.reserve(sc.state, floor, end, count)
		q.mu.Unlock()
		if fresh.Max == 0 {
			return nil
		}

		if floor = fresh.Min; !hasFirst || max(floor-first, first-floor) <= OffsetSpanMax {
			floor, err = sc.read(b, part, fresh.Min, int(fresh.Max-fresh.Min), nil)
		}
		if !hasFirst && len(part.Messages) > 0 {
			first, hasFirst = part.Messages[0].Message, true
		}
		if floor > fresh.Min {
			part.reserved = append(part.reserved, offset.Range{Min: fresh.Min, Max: floor})
		}
		if floor < fresh.Max {
			q.truncateReservation(fresh, floor)
			b.released = true
			break
		}
	}

	b.backlog += int64(end - floor)
	return err
}

// read adds up to count consecutive messages, starting at first, to part, and returns the offset at which it stopped.
// candidates is nil for a reserved range; otherwise it describes the same messages.
func (sc *scanner) read(b *batch, part *batchPart, first offset.Queue, count int, candidates []candidate) (next offset.Queue, err error) {
	for {
		next, err = sc.readToHole(b, part, first, count, candidates)
		done := int(next - first)
		stoppedMidway := err == nil && done != 0 && done != count
		if !stoppedMidway || !b.hasRoom() || b.topic == nil || !b.topic.Compacted() {
			return next, err
		}
		first, count = next, count-done
		if candidates != nil {
			candidates = candidates[done:]
		}
	}
}

// readToHole is read, but stops at the beginning and at the end of messages that are gone.
func (sc *scanner) readToHole(b *batch, part *batchPart, first offset.Queue, count int, candidates []candidate) (next offset.Queue, err error) {
	units, unreadable := b.messages.Units(b.units[:0], part.queue.key, first, count)
	b.units = units[:0]
	if errors.Is(unreadable, consumequeue.ErrOutOfRange) { // retention has removed messages in the meantime
		if len(units) == 0 {
			next = min(sc.state.NextReadable(part.queue.key, first, unreadable), first+offset.Queue(count))
			part.skip(first, int(next-first))
			return next, nil
		}
		unreadable = nil // the next scan begins there
	}
	if len(units) > 0 && !b.peek && int64(units[0].Position) < sc.removingBefore.Load() {
		b.blockedByRetention = true
		return first, nil
	}

	mayMatch := func(u *consumequeue.Unit) bool { return part.queue.isRetry() || b.filter.MayMatch(u.TagsCode) }
	for next = first; len(units) > 0 && b.hasRoom() && err == nil; {
		n := 0
		for n < len(units) && !mayMatch(&units[n]) {
			n++
		}
		part.skip(next, n)
		next, units = next+offset.Queue(n), units[n:]
		run := 0
		for run < min(len(units), b.remaining) && mayMatch(&units[run]) {
			run++
		}
		if run > 0 {
			var runCandidates []candidate
			if candidates != nil {
				runCandidates = candidates[next-first:]
			}
			n, err = sc.readRun(b, part, next, units[:run], runCandidates)
			next, units = next+offset.Queue(n), units[n:]
		}
	}

	if candidates == nil && !b.peek && sc.state.IsOnlyArchived(part.queue.key, next) {
		sc.state.ReadAhead(part.queue.key, next, b.filter.MayMatch)
	}
	if err == nil && b.hasRoom() {
		err = unreadable
	}
	return next, err
}

// readRun reads consecutive messages whose tags code may match the filter, and returns how many of them it has added or
// skipped.
func (sc *scanner) readRun(b *batch, part *batchPart, first offset.Queue, run []consumequeue.Unit, candidates []candidate) (n int, err error) {
	if len(b.body) == 0 { // only the first message can make a response large
		isProbe := b.rpc == nil // see nothingMatches
		if size := msginfo.LargestFirst(run, b.filter.Expression != nil); !isProbe && !b.rpc.ReserveReply(size) {
			b.awaited, b.bodyFull = size, true
			return 0, nil
		}
	}

	var rejected []bool
	var accept func(stored []byte) bool
	if matches := b.filter.StoredFilter(); matches != nil && !part.queue.isRetry() {
		accept = func(stored []byte) bool {
			rejected = append(rejected, !matches(stored))
			return !rejected[len(rejected)-1]
		}
	} else {
		b.makeRoom(run)
	}

	body, n, taken, err := b.messages.AppendWanted(b.body, part.queue.key, first, run, b.grant.Bytes(lease.ResponseBytesMax), accept)
	b.body = body
	b.remaining -= taken
	b.bodyFull = err == nil && n < len(run)

	for i := range n {
		at := first + offset.Queue(i)
		if i < len(rejected) && rejected[i] {
			part.skip(at, 1)
			continue
		}
		cand := candidate{offset: at}
		if candidates != nil {
			cand = candidates[i]
		}
		part.Messages = append(part.Messages, state.TakenMessage{Message: at, Lane: cand.lane})
		part.priorDeliveries = append(part.priorDeliveries, cand.priorDeliveries)
	}
	if errors.Is(err, commitlog.ErrNotFound) { // retention has removed the message in the meantime
		part.skip(first+offset.Queue(n), 1)
		return n + 1, nil
	}
	return n, err
}

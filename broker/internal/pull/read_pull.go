package pull

import (
	"errors"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Limits of one pull. RocketMQ's broker returns at most 32 messages, whatever the client asks for, and at most 8 old ones, which may have to be read
// from disk. This broker limits the bytes instead, to the same value as RocketMQ (maxTransferBytesOnMessageInMemory), and ends a pull early when the
// disk is slow. It checks the elapsed time after every MessagesPerTimeCheck messages, so messages that are still in memory are returned in full batches.
const (
	pullMessages         = 1024                  // the largest batch size that the Java client can be configured with
	DefaultBatchSize     = 32                    // messages, if the client does not specify a batch size
	BytesMax             = 256 << 10             // size of the messages in one response, unless the first alone is larger
	MessagesPerTimeCheck = 8                     // messages read between two checks of the elapsed time
	ReadTimeMax          = 2 * time.Millisecond  // after this long, a pull returns the messages that it has
	ScanUnitsMax         = 800                   // ConsumeQueue units that one pull tests against its filter
	UnitsPerRead         = 128                   // units read at once
	expressionScanTime   = 10 * time.Millisecond // how long a pull keeps reading while no message has matched
)

// pullStatus is what a read found, with its remark and response code on a leader (PullMessageProcessor#composeResponseHeader).
type pullStatus struct {
	remark string
	code   int32
	// corrects: nextBeginOffset differs from what was asked because the offset is not in our queue; a follower keeps the client's.
	corrects bool
	// moves: the reading goes on from another offset, so there is no point in waiting.
	moves bool
	// beyond: what was asked for lies beyond our end. The next leader may have it, so only a leader that was confirmed says so.
	beyond bool
}

var (
	statusFound           = pullStatus{remark: protocol.PullFound, code: protocol.Success, moves: true}
	statusNoMatch         = pullStatus{remark: protocol.PullNoMatchedMessage, code: protocol.PullRetryImmediately, moves: true}
	statusRemoving        = pullStatus{remark: protocol.PullMessageWasRemoving, code: protocol.PullRetryImmediately, corrects: true}
	statusGivenUp         = pullStatus{remark: protocol.PullMessageWasRemoving, code: protocol.PullRetryImmediately, moves: true}
	statusAtEnd           = pullStatus{remark: protocol.PullOffsetOverflowOne, code: protocol.PullNotFound}
	statusBeyondEnd       = pullStatus{remark: protocol.PullOffsetOverflowBadly, code: protocol.PullOffsetMoved, corrects: true, beyond: true}
	statusTooSmall        = pullStatus{remark: protocol.PullOffsetTooSmall, code: protocol.PullOffsetMoved, corrects: true}
	statusEmpty           = pullStatus{remark: protocol.PullNoMessageInQueue, code: protocol.PullNotFound, corrects: true}
	statusEmptyAndAskedOn = pullStatus{remark: protocol.PullNoMessageInQueue, code: protocol.PullOffsetMoved, corrects: true, beyond: true}
	statusReset           = pullStatus{remark: protocol.PullOffsetReset, code: protocol.PullOffsetMoved}
	statusHome            = pullStatus{remark: protocol.PullOffsetOverflowOne, code: protocol.PullRetryImmediately, corrects: true}
)

// pullResult is what a pull is answered with.
type pullResult struct {
	status   pullStatus
	next     offset.Queue
	held     offset.Range
	body     []byte
	count    int
	lastRead offset.Physical // of the last unit looked at
	readTime time.Duration
	skips    *instances.CountSkips // nil unless the pull passes messages that other instances subscribe to
	err      error
	awaited  int // the size of the first message, if there was no memory to read it
}

// homeResult sends the client to the leader with the offset it came with.
func homeResult(q *pull) pullResult {
	return pullResult{status: statusHome, next: q.from, held: offset.Range{Max: q.from}}
}

// read reads for q, which was checked. An offset outside the queue becomes what DefaultMessageStore#getMessage makes of it.
func (p *puller) read(r *rpc.Request, q *pull) pullResult {
	maySkip := q.light != nil && !q.leads && p.State.MayLackCarried() // a light queue passes over what its topic lacks
	if maySkip || (!q.leads && p.replicas.View().Stale) {
		q.grant.Settle(0, 0)
		return homeResult(q)
	}
	var res pullResult
	switch {
	case !q.hasOffset():
		res = p.resumeResult(q)
	case q.light != nil:
		res = q.readLight(p, r)
		p.addSkips(q, &res)
	default:
		p.readQueue(r, q, &res)
	}
	if res.count == 0 {
		r.ReleaseReply()
	}
	q.grant.Settle(res.count, len(res.body))
	return res
}

// readQueue fills in res for a pull from a queue of a topic.
func (p *puller) readQueue(r *rpc.Request, q *pull, res *pullResult) {
	res.held = p.State.Range(q.key)
	switch from := q.from; {
	case res.held.Max == 0:
		res.status, res.next = statusEmpty, 0
		if from != 0 {
			res.status = statusEmptyAndAskedOn
		}
	case from < res.held.Min:
		res.status, res.next = statusTooSmall, res.held.Min
	case from == res.held.Max:
		res.status, res.next = statusAtEnd, from
	case from > res.held.Max:
		res.status, res.next = statusBeyondEnd, res.held.Max
	default:
		p.scan(r, q, res)
		p.addSkips(q, res)
	}
}

func (p *puller) unitBuffer() *[]consumequeue.Unit {
	if buf, ok := p.units.Get().(*[]consumequeue.Unit); ok {
		return buf
	}
	buf := make([]consumequeue.Unit, 0, UnitsPerRead)
	return &buf
}

// scan reads messages from q.from on, which lies in the queue, skipping units that the filter does not pass.
func (p *puller) scan(r *rpc.Request, q *pull, res *pullResult) {
	buf := p.unitBuffer()
	defer p.units.Put(buf)
	b := batchReader{puller: p, r: r, q: q, accept: q.filter.StoredFilter(), res: res, left: q.grant.Messages(q.max), began: time.Now()}
	res.next = q.from
	chunk := min(q.max, UnitsPerRead) // enough unless the filter drops some
	for scanned := 0; scanned < ScanUnitsMax && b.open(); chunk = UnitsPerRead {
		units, err := p.State.Units((*buf)[:0], q.key, res.next, chunk)
		*buf = units[:0]
		scanned += len(units)
		end := res.next + offset.Queue(len(units))
		b.take(units)
		if hole, ok := errors.AsType[*state.GivenUpError](err); ok && hole.Compacted {
			if res.next == end && res.err == nil {
				res.next = hole.Next
			}
			scanned++
			continue
		}
		if err != nil && b.open() {
			b.stop(err)
		}
		if len(units) == 0 {
			break
		}
	}
	if p.State.IsOnlyArchived(q.key, res.next) {
		p.State.ReadAhead(q.key, res.next, q.filter.MayMatch)
	}
	res.readTime = time.Since(b.began)
	p.metrics.RecordScan(res.readTime)
	switch {
	case res.err != nil:
	case res.count > 0:
		res.status = statusFound
	case res.status == pullStatus{}:
		res.status = statusNoMatch
	}
}

// batchReader fills a result up to the limits of one pull.
type batchReader struct {
	puller *puller
	r      *rpc.Request
	q      *pull
	accept func(stored []byte) bool // nil if every message whose tags code passes is accepted
	res    *pullResult
	left   int // messages
	began  time.Time
	full   bool
}

func (b *batchReader) open() bool { return !b.full && b.left > 0 && b.res.err == nil }

// take goes through units, which begin at res.next, and reads the runs that match. Afterwards res.next is behind what was looked at.
func (b *batchReader) take(units []consumequeue.Unit) {
	for len(units) > 0 && b.open() {
		skip := slices.IndexFunc(units, func(u consumequeue.Unit) bool { return b.q.filter.MayMatch(u.TagsCode) })
		if skip < 0 {
			skip = len(units)
		}
		b.pass(units[:skip])
		units = units[skip:]
		run := 0
		for run < len(units) && run < b.left && b.q.filter.MayMatch(units[run].TagsCode) {
			run++
		}
		if run == 0 {
			continue
		}
		b.read(units[:run])
		units = units[run:]
	}
}

// pass moves behind units that were looked at.
func (b *batchReader) pass(units []consumequeue.Unit) {
	if len(units) == 0 {
		return
	}
	b.res.next += offset.Queue(len(units))
	b.res.lastRead = units[len(units)-1].Position
}

// read appends the messages of a run of units, as many as fit, MessagesPerTimeCheck at a time.
func (b *batchReader) read(run []consumequeue.Unit) {
	if b.res.count == 0 { // only the first message can make a response large
		if size := msginfo.LargestFirst(run, b.accept != nil); !b.r.ReserveReply(size) {
			b.res.awaited, b.full = size, true
			return
		}
	}
	if b.q.filter.Expression == nil { // nearly all messages whose tags code passes are returned
		b.grow(run)
	}
	for len(run) > 0 && !b.full {
		part := run[:min(len(run), MessagesPerTimeCheck)]
		body, n, taken, err := b.puller.State.AppendWanted(b.res.body, b.q.key, b.res.next, part, b.q.grant.Bytes(b.q.bytesMax), b.accept)
		b.res.body = body
		b.res.count += taken
		b.left -= taken
		b.pass(part[:n])
		run = run[n:]
		b.full = n < len(part) || b.outOfTime()
		if err != nil {
			b.stop(err)
		}
	}
}

// grow makes room in the response body for the messages of a run.
func (b *batchReader) grow(run []consumequeue.Unit) {
	total := 0
	for i := range run {
		total += int(run[i].Size)
	}
	total = min(total, max(b.q.grant.Bytes(b.q.bytesMax)-len(b.res.body), int(run[0].Size)))
	if b.res.body == nil {
		b.res.body = b.puller.buffers.get(total)
	} else {
		b.res.body = slices.Grow(b.res.body, total)
	}
}

// outOfTime reports whether reading has taken so long that the pull should return what it has.
func (b *batchReader) outOfTime() bool {
	took := time.Since(b.began)
	return took > ReadTimeMax && (b.res.count > 0 || took > expressionScanTime)
}

// stop ends the reading. What retention removed meanwhile is not an error; what was read before a damaged record is still delivered.
func (b *batchReader) stop(err error) {
	b.full = true
	switch {
	case b.res.count > 0:
	case tier.IsReadFailure(err) && b.res.next > b.q.from: // the client may pass the messages that did not match
	case errors.Is(err, consumequeue.ErrOutOfRange), errors.Is(err, commitlog.ErrNotFound):
		b.res.held = b.puller.State.Range(b.q.key)
		b.res.status, b.res.next = statusRemoving, b.puller.State.NextReadable(b.q.key, b.res.next, err)
		if _, ok := errors.AsType[*state.GivenUpError](err); ok { // that is replicated and final, so a follower may say it too
			b.res.status = statusGivenUp
		}
	case isLocalDamage(err) && !b.q.leads: // another copy has it (R-L6)
		*b.res = homeResult(b.q)
	default:
		b.res.err = err
	}
}

// isLocalDamage reports whether a read has failed because of damage that other members do not have.
func isLocalDamage(err error) bool {
	return errors.Is(err, commitlog.ErrCorrupt) || errors.Is(err, consumequeue.ErrRepairing)
}

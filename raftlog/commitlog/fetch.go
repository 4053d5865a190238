package commitlog

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/internal/diskshare"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	// blockBytes is the unit in which the log is read where readers want much of it. It is the largest request that cloud
	// disks count as one operation.
	blockBytes = 256 << 10
	// blockDemandMin is the demand from which blocks are read. It is above 1 because the read that found the miss may
	// have cost an operation too.
	blockDemandMin = 1.25
	// fetchCostMax bounds what one reader asks of the disk at once, because an fsync may have to wait behind it.
	fetchCostMax = 512 << 10
	// sampleDistance is how far beyond a miss the latency of the disk is measured, so that no read-ahead has come there.
	sampleDistance = 4 << 20

	// A stream counts for streamExpiry after its last miss, and up to streamReach from the messages that it read then.
	streamExpiry = 10 * time.Second
	streamReach  = 32 << 20
	streamsMax   = 1024

	// The log up to coldReach beyond a miss is presumed to be on the disk alone, for coldExpiry.
	coldReach  = 16 << 20
	coldExpiry = 5 * time.Second
)

// Extent is a range of bytes in the log.
type Extent struct {
	Position offset.Physical
	Size     int64
}

func (e Extent) end() offset.Physical { return e.Position + offset.Physical(e.Size) }

// block returns the smallest run of whole blocks around e.
func (e Extent) block() Extent {
	start, end := e.Position/blockBytes*blockBytes, (e.end()+blockBytes-1)/blockBytes*blockBytes
	return Extent{start, int64(end - start)}
}

// Fetch brings run[next], which a Reader did not find in memory, into the page cache. run has consecutive messages of
// one stream, such as a queue, and the caller is going to read those from next on.
//
// If the streams that are being read in this part of the log want so much of it that a request for each message would
// cost more, Fetch reads whole blocks; on a local SSD it never does. If nobody else waits for the disk, it asks for the
// following messages too. It reports no errors, which are left to the read that follows.
func (l *Log) Fetch(stream uint64, run []Extent, next int) {
	l.noteMiss(run[next].Position)
	shape := l.requestShape()
	if l.streams.note(stream, run) >= blockDemandMin && shape == overGaps {
		shape = inBlocks
	}

	began, budget := time.Now(), int64(0)
	if alone := l.disk.BeginRead(); alone {
		budget = fetchCostMax
	}
	requests, _ := plan(run[next:], shape, budget)
	l.disk.EndRead(began, l.request(requests))
}

// Prefetch brings extents into the page cache, and returns when they are there. It merges neighbours, so they should be
// in the order of their positions.
func (l *Log) Prefetch(wanted []Extent) {
	for len(wanted) > 0 {
		var requests []Extent
		requests, wanted = plan(wanted, l.requestShape(), fetchCostMax)
		missing := requests[:0]
		for _, e := range requests {
			if !l.isCached(e) {
				missing = append(missing, e)
			}
		}
		if len(missing) > 0 {
			l.sampleLatency(missing[len(missing)-1].Position)
			began := time.Now()
			l.disk.BeginRead()
			l.disk.EndRead(began, l.request(missing))
		}
	}
}

// requestShape says what a request reads besides the extents that are wanted.
type requestShape int

const (
	exact    requestShape = iota // only the rest of their pages
	overGaps                     // a gap between two, if that costs less than another request
	inBlocks                     // the whole blocks around them
)

func (l *Log) requestShape() requestShape {
	if l.disk.HasCostlyOperations() {
		return overGaps
	}
	return exact
}

// plan returns the requests for the first of wanted and for as many more as the budget allows, and the extents that are
// left.
func plan(wanted []Extent, shape requestShape, budget int64) (requests, rest []Extent) {
	gapMax := offset.Physical(diskshare.OperationBytes)
	if shape == exact {
		gapMax = pageBytes
	}
	var spent int64 // on all requests but the last
	for i, e := range wanted {
		if shape == inBlocks {
			e = e.block()
		}
		if i == 0 {
			requests = append(requests, e)
			continue
		}

		last := &requests[len(requests)-1]
		if e.Position < last.Position || e.Position-last.end() > gapMax {
			if spent += diskshare.Cost(last.Size); spent+diskshare.Cost(e.Size) > budget {
				return requests, wanted[i:]
			}
			requests = append(requests, e)
			continue
		}
		merged := max(last.Size, int64(e.end()-last.Position))
		if merged > diskshare.Cost(last.Size) && spent+merged > budget {
			return requests, wanted[i:]
		}
		last.Size = merged
	}
	return requests, nil
}

// request asks the disk for all extents at once, waits for the last, and returns their cost.
func (l *Log) request(all []Extent) (cost int64) {
	call := l.calls.begin()
	defer l.calls.end(call)
	for _, e := range all {
		l.eachPart(e, vfs.File.Prefetch)
		cost += diskshare.Cost(e.Size)
	}
	l.eachPart(all[len(all)-1], func(file vfs.File, off, size int64) {
		_, _ = file.ReadAt(make([]byte, 1), off+size-1)
	})
	return cost
}

// readAhead reads the first len(b) bytes of f, and returns how many it has read. probe is what ReadCached has said of
// them. If they have to come from the disk, it asks for all of f.
func (l *Log) readAhead(f found, b []byte, probe error) int {
	if probe == nil {
		return len(b)
	}
	if probe == ErrNotCached {
		l.noteMiss(f.at.position)
		l.disk.BeginRead()
		defer l.disk.EndRead(time.Now(), diskshare.Cost(f.size))
	}
	off := f.seg.fileOffset(f.at.position)
	if f.size > int64(len(b)) {
		f.seg.file.Prefetch(off, f.size)
	}
	n, _ := f.seg.file.ReadAt(b, off)
	return n
}

func (l *Log) isCached(e Extent) bool {
	if e.Position >= l.tailStart() {
		return true
	}
	cached := true
	l.eachPart(e, func(file vfs.File, off, size int64) { cached = cached && file.IsCached(off, size) })
	return cached
}

// eachPart calls visit for the part of e in each segment. It leaves out what the log does not have.
func (l *Log) eachPart(e Extent, visit func(file vfs.File, off, size int64)) {
	for at := max(e.Position, l.FirstPosition()); at < e.end(); {
		f, err := l.findUpTo(at, int64(e.end()-at))
		if err != nil {
			return
		}
		visit(f.seg.file, f.seg.fileOffset(at), f.size)
		f.seg.release()
		at += offset.Physical(f.size)
	}
}

// tailStart returns the position from which the tail cache has the log.
func (l *Log) tailStart() offset.Physical {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.cache.entries) == 0 {
		return l.next.position
	}
	return l.cache.entries[0].position
}

// BacklogDelay returns how long a reader of a backlog should wait before it reads on, so that commits come first. It is
// 0 unless reads from the disk delay the commits of a log on the same disk.
func (l *Log) BacklogDelay() time.Duration { return l.disk.BacklogDelay() }

// LimitsBacklogs reports whether there are such delays now.
func (l *Log) LimitsBacklogs() bool { return l.disk.LimitsBacklogs() }

// coldPart is the part of the log that recent misses suggest is not in the page cache.
type coldPart struct {
	end    atomic.Int64 // an offset.Physical
	missed atomic.Int64 // the time of the last miss that set end, in Unix nanoseconds
}

func (c *coldPart) isCurrent() bool { return time.Since(time.Unix(0, c.missed.Load())) < coldExpiry }

// sampleLatency times a read of the byte at pos, if the disk's account wants that and the page cache lacks it.
func (l *Log) sampleLatency(pos offset.Physical) {
	if !l.disk.WantsSample() {
		return
	}
	l.eachPart(Extent{pos, 1}, func(file vfs.File, off, _ int64) {
		began := time.Now() // before the check, or the read of another could pass for a fast one
		if file.IsCached(off, 1) {
			return
		}
		call := l.calls.begin()
		defer l.calls.end(call)
		if n, _ := file.ReadOnce(make([]byte, 1), off); n == 1 {
			l.disk.Sampled(time.Since(began))
		}
	})
}

// noteMiss records that the page cache lacked pos. If two calls race, either result will do.
func (l *Log) noteMiss(pos offset.Physical) {
	l.sampleLatency(pos + sampleDistance)
	if end := int64(min(pos+coldReach, l.tailStart())); end >= l.cold.end.Load() || !l.cold.isCurrent() {
		l.cold.end.Store(end)
		l.cold.missed.Store(time.Now().UnixNano())
	}
}

// IsCold reports whether a read at pos is likely to wait for the disk, because one of a newer message or of a neighbour
// has just had to. It takes no lock.
func (l *Log) IsCold(pos offset.Physical) bool {
	return int64(pos) < l.cold.end.Load() && l.cold.isCurrent()
}

// streams remembers who has lately missed the page cache, and where. A consumer reads all queues of its topic, but
// each request shows only one of them.
type streams struct {
	mu  sync.Mutex
	all map[uint64]stream
}

type stream struct {
	from, to offset.Physical
	// demand is the cost of a request for each message, divided by the cost of reading all the log between them.
	demand float64
	missed time.Time
}

// note records a miss of a stream within run, and returns the demand of all streams there.
func (s *streams) note(id uint64, run []Extent) (demand float64) {
	now := time.Now()
	own := stream{from: run[0].Position, to: run[len(run)-1].Position, missed: now}
	s.mu.Lock()
	defer s.mu.Unlock()

	if own.to > own.from { // one message says nothing about their distance
		for _, e := range run[1:] {
			own.demand += float64(diskshare.Cost(e.Size)) / float64(own.to-own.from)
		}
		if s.all == nil {
			s.all = map[uint64]stream{}
		}
		if _, known := s.all[id]; known || len(s.all) < streamsMax {
			s.all[id] = own
		}
	}
	for id, other := range s.all {
		switch {
		case now.Sub(other.missed) > streamExpiry:
			delete(s.all, id)
		case other.from-streamReach <= own.to && own.from <= other.to+streamReach:
			demand += other.demand
		}
	}
	return demand
}

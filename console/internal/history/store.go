package history

import (
	"cmp"
	"iter"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/wait"
)

const (
	// Interval is the time between two samples.
	Interval = 5 * time.Second
	// TrackedMax is the number of topics and consumer groups that can have a series.
	TrackedMax = 4000
	// evictableAfter is how long a series must have been idle before another may take its place.
	evictableAfter = time.Hour
	// bridgedMax is the longest pause between two samples that the later one fills. A longer pause stays a gap.
	bridgedMax = time.Minute
)

// Range is a period that ends now, and the resolution at which it is kept.
type Range struct {
	Name   string
	Step   time.Duration
	Points int
}

var ranges = [...]Range{{"15m", Interval, 180}, {"1h", time.Minute, 60}, {"6h", 5 * time.Minute, 72}, {"24h", 15 * time.Minute, 96}, {"7d", 2 * time.Hour, 84}}

// pointsPerSeries is the sum of the points of all ranges.
const pointsPerSeries = 180 + 60 + 72 + 96 + 84

// RangeNamed returns the range with a name such as "1h".
func RangeNamed(name string) (Range, bool) {
	return firstRange(func(r Range) bool { return r.Name == name })
}

// firstRange returns the shortest range that matches, or the longest one and false.
func firstRange(matches func(Range) bool) (Range, bool) {
	if i := slices.IndexFunc(ranges[:], matches); i >= 0 {
		return ranges[i], true
	}
	return ranges[len(ranges)-1], false
}

func (r Range) length() time.Duration { return r.Step * time.Duration(r.Points) }

// slot numbers the steps since 1970.
func (r Range) slot(unix int64) int64 { return unix / int64(r.Step/time.Second) }

// kind says what a series describes, and so what its columns are.
type kind uint8

const (
	kindTotal kind = iota
	kindTopic
	kindConsumer
	kindRequests // the requests of a node, or of all nodes for the name ""
	kindStorage  // the storage of a node, or of the fullest one for the name ""
	kindExtra    // further values of a node, or of all nodes for the name ""
	kindCount
)

// column is one value of a row. A point that covers several samples has their maximum if peak is set, and otherwise
// their mean. A column without a name is in no chart.
type column struct {
	name string
	peak bool
}

const width = 4

var (
	trafficColumns = [width]column{{"in", false}, {"out", false}, {"lag", true}, {"lag_seconds", true}}
	columns        = [kindCount][width]column{
		kindTotal: trafficColumns, kindTopic: trafficColumns, kindConsumer: trafficColumns,
		kindRequests: {{"in", false}, {"out", false}, {"send_p50", false}, {"send_p99", true}},
		kindStorage:  {{"disk_used", false}, {"disk_total", true}, {"log_bytes", false}, {"connections", true}},
		kindExtra:    {columnRefused: {"refused", false}},
	}
)

// Indexes of the columns that the package reads back.
const (
	columnIn, columnOut, columnLag, columnLagSeconds = 0, 1, 2, 3
	columnDiskUsed, columnDiskTotal                  = 0, 1
)

type row [width]float32

var (
	unknown    = float32(math.NaN())
	unknownRow = row{unknown, unknown, unknown, unknown}
)

func isUnknown(v float32) bool { return math.IsNaN(float64(v)) }

func (r row) isIdle() bool {
	return !slices.ContainsFunc(r[:], func(v float32) bool { return v > 0 })
}

type key struct {
	kind kind
	name string
}

// isLimited reports whether a series counts towards TrackedMax.
func (k key) isLimited() bool { return k.kind == kindTopic || k.kind == kindConsumer }

// series has the points of all ranges. The newest point of each is that of the slot of updated.
type series struct {
	updated int64                      // Unix time of the newest sample
	active  int64                      // Unix time of the newest sample that was not idle
	topicID uint64                     // the topic id of a topic's series; 0 if unknown
	counts  [len(ranges)][width]uint16 // the number of samples in the newest point of each range
	points  [len(ranges)]runs
}

func (s *series) clone() *series {
	c := *s
	for tier := range c.points {
		c.points[tier].all = slices.Clone(c.points[tier].all)
	}
	return &c
}

// each yields the known points of a range with their slots, oldest first.
func (s *series) each(tier int) iter.Seq2[int64, row] {
	return func(yield func(int64, row) bool) {
		slot := ranges[tier].slot(s.updated) - int64(s.points[tier].length)
		for _, r := range s.points[tier].all {
			for range r.count {
				if slot++; !yield(slot, r.values) {
					return
				}
			}
		}
	}
}

// add records a sample. If the clock was set back, the points after it are discarded.
func (s *series) add(unix int64, values row, of *[width]column) {
	for tier, r := range ranges {
		points, point := &s.points[tier], unknownRow
		steps := r.slot(unix) - r.slot(s.updated)
		switch {
		case steps == 0:
			point = points.newest()
		case steps > 0:
			points.push(unknownRow, int(min(steps-1, int64(r.Points))), r.Points)
		default:
			points.pop(int(min(1-steps, int64(r.Points))))
		}
		if steps != 0 {
			s.counts[tier] = [width]uint16{}
		}

		for c, v := range values {
			if isUnknown(v) {
				continue
			}
			s.counts[tier][c]++
			switch n := s.counts[tier][c]; {
			case n == 1:
				point[c] = v
			case of[c].peak:
				point[c] = max(point[c], v)
			default:
				point[c] += (v - point[c]) / float32(n)
			}
		}
		if steps == 0 {
			points.pop(1)
		}
		points.push(point, 1, r.Points)
	}

	s.updated = unix
	if !values.isIdle() {
		s.active = unix
	}
}

// addSince records a sample, and repeats it for the intervals that a short pause since the previous sample has left
// empty.
func (s *series) addSince(unix int64, values row, of *[width]column) {
	const step = int64(Interval / time.Second)
	if unix-s.updated <= int64(bridgedMax/time.Second) {
		for missed := (s.updated/step + 1) * step; missed/step < unix/step; missed += step {
			s.add(missed, values, of)
		}
	}
	s.add(unix, values, of)
}

// store holds all series of one broker group. Only the recording goroutine writes, so it reads without the mutex.
type store struct {
	mu      sync.RWMutex
	series  map[key]*series
	tracked int // the number of series that count towards TrackedMax
	// lossyUntil is the Unix time up to which a topic or consumer group without a series may have been active all the
	// same.
	lossyUntil int64
}

// keepOnly drops the series of the topics and consumer groups that a sample lacks, also if a new topic has taken the
// name.
func (st *store) keepOnly(sample broker.Sample) {
	ids := make(map[key]uint64, len(sample.Topics)+len(sample.Consumers))
	for _, t := range sample.Topics {
		ids[key{kindTopic, t.Name}] = uint64(t.ID)
	}
	for _, c := range sample.Consumers {
		ids[key{kindConsumer, c.Name}] = 0
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	for k, s := range st.series {
		switch id, exists := ids[k]; {
		case !k.isLimited():
		case !exists, s.topicID != 0 && s.topicID != id:
			st.drop(k)
		default:
			s.topicID = id
		}
	}
}

// recordTraffic records the total, and a row for every series of a topic or consumer group.
func (st *store) recordTraffic(unix int64, t traffic) {
	st.mu.Lock()
	defer st.mu.Unlock()

	var evictable []key
	for k, s := range st.series {
		if _, isActive := t.rows[k]; isActive || !k.isLimited() {
			continue
		}
		switch idle := time.Duration(unix-s.active) * time.Second; {
		case idle > ranges[len(ranges)-1].length():
			st.drop(k)
		case idle > evictableAfter && len(evictable) < len(t.rows):
			evictable = append(evictable, k)
		}
	}

	var pace wait.Pacer // only readers of charts wait for the mutex
	var past *series    // the past of each new series
	for k := range t.rows {
		pace.Step()
		if st.series[k] != nil {
			continue
		}
		if last := len(evictable) - 1; st.tracked >= TrackedMax && last >= 0 {
			if active := st.series[evictable[last]].active; active > st.lossyUntil {
				st.lossyUntil, past = active, nil
			}
			st.drop(evictable[last])
			evictable = evictable[:last]
		}
		if st.tracked >= TrackedMax {
			st.lossyUntil = unix
			continue
		}

		if past == nil {
			past = st.idleSeries()
		}
		st.series[k] = past.clone()
		st.series[k].topicID = t.topicIDs[k]
		st.tracked++
	}

	for k, s := range st.series {
		pace.Step()
		if k.isLimited() {
			s.addSince(unix, cmp.Or(t.rows[k], t.idle), &trafficColumns)
		}
	}
	st.add(unix, key{kind: kindTotal}, t.total)
}

// recordNodes records the rows of nodes, and drops the series of nodes for which isMember is false.
func (st *store) recordNodes(unix int64, rows map[key]row, isMember func(node string) bool) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for k := range st.series {
		if !k.isLimited() && k.name != "" && !isMember(k.name) {
			st.drop(k)
		}
	}
	for k, values := range rows {
		st.add(unix, k, values)
	}
}

func (st *store) add(unix int64, k key, values row) {
	if st.series[k] == nil {
		st.series[k] = &series{}
	}
	st.series[k].addSince(unix, values, &columns[k.kind])
}

func (st *store) drop(k key) {
	delete(st.series, k)
	if k.isLimited() {
		st.tracked--
	}
}

// idleSeries returns the past of a topic or consumer group that has no series: zero wherever the total was measured and
// nothing was left untracked.
func (st *store) idleSeries() *series {
	s, total := &series{}, st.series[key{kind: kindTotal}]
	if total == nil {
		return s
	}
	s.updated = total.updated
	for tier, r := range ranges {
		lossy := r.slot(st.lossyUntil)
		for slot, point := range total.each(tier) {
			for c, v := range point {
				point[c] = 0
				if isUnknown(v) || slot <= lossy {
					point[c] = unknown
				}
			}
			s.points[tier].push(point, 1, r.Points)
		}
		if r.slot(total.updated) > lossy {
			s.counts[tier] = total.counts[tier]
		}
	}
	return s
}

// read returns the points of a range that ends at a Unix time, oldest first. tracked is false if there is no such
// series.
func (st *store) read(k key, r Range, end int64) (points []row, tracked bool) {
	st.mu.RLock()
	defer st.mu.RUnlock()
	s, tracked := st.series[k]
	switch {
	case tracked:
	case k.isLimited():
		s = st.idleSeries()
	default:
		s = &series{}
	}
	tier := slices.IndexFunc(ranges[:], func(kept Range) bool { return kept.Step == r.Step })
	points = slices.Repeat([]row{unknownRow}, r.Points)
	for slot, point := range s.each(tier) {
		if age := r.slot(end) - slot; 0 <= age && age < int64(r.Points) {
			points[r.Points-1-int(age)] = point
		}
	}
	return points, tracked
}

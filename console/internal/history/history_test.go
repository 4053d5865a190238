package history

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"reflect"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/vfs"
)

// fixture feeds a Recorder with the topic "t" and the consumer group "c", on a clock of its own.
type fixture struct {
	*Recorder
	now              time.Time
	stored, consumed int64
	resets           uint32
}

func newFixture() *fixture {
	f := &fixture{Recorder: New(), now: time.Unix(1_800_000_000, 0).Truncate(2 * time.Hour)}
	f.record(true)
	return f
}

func (f *fixture) record(current bool) {
	p := broker.TopicProgress{Topic: "t", TopicID: 1, Position: f.consumed, Resets: f.resets, Lag: f.stored - f.consumed, Oldest: f.now.Add(-time.Minute)}
	f.Record(f.now, broker.Sample{Topics: []broker.TopicSample{{Name: "t", ID: 1, Stored: f.stored}},
		Consumers: []broker.ConsumerSample{{Name: "c", Topics: []broker.TopicProgress{p}}}}, current)
}

// run lets time pass with messages per second in and out.
func (f *fixture) run(d time.Duration, in, out int64) {
	for range d / Interval {
		f.now, f.stored, f.consumed = f.now.Add(Interval), f.stored+5*in, f.consumed+5*out
		f.record(true)
	}
}

func tail(c *Chart, name string, n int) string { return fmt.Sprint(c.Values[name][len(c.Times)-n:]) }

func expect(t *testing.T, what string, got, want any) {
	t.Helper()
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestRatesAndLag(t *testing.T) {
	f := newFixture()
	f.run(2*Interval, 0, 0)
	f.run(2*Interval, 10, 4)
	for _, c := range []*Chart{f.Total(ranges[0], f.now), f.Topic("t", ranges[0], f.now), f.Consumer("c", ranges[0], f.now)} {
		expect(t, "in", tail(c, "in", 5), "[NaN 0 0 10 10]")
		expect(t, "out", tail(c, "out", 5), "[NaN 0 0 4 4]")
		expect(t, "lag", tail(c, "lag", 6), "[NaN 0 0 0 30 60]")
		expect(t, "latest", c.Latest, "map[in:10 lag:60 lag_seconds:60 out:4]")
		expect(t, "end", c.Times[len(c.Times)-1], f.now.Unix())
	}
	expect(t, "window", f.Lag("c", 3*Interval, f.now), "[0 30 60]")
}

func TestLongerRangesHaveMeanRatesAndPeakLag(t *testing.T) {
	f := newFixture()
	f.run(25*time.Hour-Interval, 2, 2)
	f.run(30*time.Second, 8, 0)
	f.run(30*time.Second, 0, 8)
	hour, day := f.Consumer("c", ranges[1], f.now), f.Consumer("c", ranges[3], f.now)
	expect(t, "mean", math.Round(float64(hour.Values["in"][59])), 4)
	expect(t, "peak", tail(hour, "lag", 2), "[0 240]")
	expect(t, "a day ago", day.Values["in"][0], 2)
	expect(t, "the day's length", day.Times[95]-day.Times[0]+15*60, 24*3600)
}

func TestResetIsNotConsumption(t *testing.T) {
	f := newFixture()
	f.run(Interval, 100, 0)
	f.consumed, f.resets = f.stored, 1
	f.run(Interval, 0, 0)
	expect(t, "out", tail(f.Consumer("c", ranges[0], f.now), "out", 2), "[0 0]")
}

func TestCatchingUpIsNotABurst(t *testing.T) {
	for behind, want := range map[time.Duration]string{2 * Interval: "[10 10 10 10]", time.Hour: "[NaN NaN NaN 10]"} {
		f := newFixture()
		f.run(Interval, 10, 10)
		for range behind / Interval {
			f.now = f.now.Add(Interval)
			f.record(false)
		}
		f.stored += 10 * int64(behind.Seconds())
		f.run(Interval, 10, 10)
		expect(t, "in", tail(f.Topic("t", ranges[0], f.now), "in", 4), want)
	}
}

func TestClockSetBack(t *testing.T) {
	f := newFixture()
	f.run(time.Hour, 10, 10)
	f.now = f.now.Add(-30 * time.Minute)
	f.run(2*Interval, 3, 3)
	expect(t, "in", tail(f.Topic("t", ranges[0], f.now), "in", 3), "[NaN NaN 3]")
}

func TestLimit(t *testing.T) {
	r, now := New(), time.Unix(1_800_000_000, 0)
	topics := make([]broker.TopicSample, TrackedMax+1)
	for i := range topics {
		topics[i] = broker.TopicSample{Name: fmt.Sprint(i), ID: uint32(i)}
	}
	last := topics[TrackedMax].Name
	step := func(after time.Duration, active []broker.TopicSample) {
		for i := range active {
			active[i].Stored += int64(after.Seconds())
		}
		now = now.Add(after)
		r.Record(now, broker.Sample{Topics: topics}, true)
	}
	step(Interval, nil)
	expect(t, "series of idle topics", r.store.tracked, 0)
	step(Interval, topics[:TrackedMax])
	step(Interval, topics)
	c := r.Topic(last, ranges[0], now)
	expect(t, "beyond the limit", fmt.Sprint(c.Untracked, tail(c, "in", 1), c.Latest["in"]), fmt.Sprint(true, "[NaN]", 1))
	expect(t, "total", r.Total(ranges[0], now).Latest["in"], TrackedMax+1)

	step(evictableAfter+Interval, topics[1:])
	c = r.Topic(last, ranges[0], now)
	expect(t, "after another was idle", fmt.Sprint(c.Untracked, tail(c, "in", 1), r.store.tracked), fmt.Sprint(false, "[1]", TrackedMax))

	topics = topics[:10]
	step(Interval, nil)
	expect(t, "after deletions", r.store.tracked, 9)
}

// idleSample has topics that each have a consumer group.
func idleSample(topics int) (s broker.Sample) {
	for i := range topics {
		t := broker.TopicSample{Name: fmt.Sprint("t", i), ID: uint32(i + 1)}
		s.Topics = append(s.Topics, t)
		s.Consumers = append(s.Consumers, broker.ConsumerSample{Name: fmt.Sprint("c", i), Topics: []broker.TopicProgress{{Topic: t.Name, TopicID: t.ID}}})
	}
	return s
}

func TestIdleTopicsAllocateNothing(t *testing.T) {
	r, now, s := New(), time.Unix(1_800_000_000, 0), idleSample(1000)
	step := func(active int) {
		for i := range active {
			s.Topics[i].Stored++
			s.Consumers[i].Topics[0].Position++
		}
		now = now.Add(Interval)
		r.Record(now, s, true)
	}
	step(0)
	step(len(s.Topics))
	now = now.Add(2 * evictableAfter)
	for range 30 {
		step(1)
	}
	const steps = 20
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for range steps {
		step(1)
	}
	runtime.ReadMemStats(&after)
	if each := (after.TotalAlloc - before.TotalAlloc) / steps; each > 16<<10 {
		t.Errorf("a sample of one busy and 999 idle topics allocates %d bytes", each)
	}
	expect(t, "an idle topic", r.Topic("t9", ranges[0], now).Latest, "map[in:0 lag:0 lag_seconds:0 out:0]")
	expect(t, "its consumer group", tail(r.Consumer("c9", ranges[0], now), "out", 2), "[0 0]")
	expect(t, "an unknown topic", r.Topic("u", ranges[0], now).Latest, "map[]")
}

func TestRatesContinueWhileOthersComeAndGo(t *testing.T) {
	r, now, random := New(), time.Unix(1_800_000_000, 0), rand.New(rand.NewPCG(1, 2))
	for step := range int64(100) {
		s := idleSample(4)
		s.Topics[3].Stored, s.Consumers[3].Topics[0].Position = 10*step, 5*step
		s.Topics, s.Consumers = s.Topics[random.IntN(3):], s.Consumers[random.IntN(3):]
		if random.IntN(2) == 0 {
			s.Consumers[0].Topics = nil
		}
		r.Record(now, broker.Sample{}, false)
		now = now.Add(Interval)
		r.Record(now, s, true)
		if step > 0 {
			expect(t, "the topic", r.Latest().Topic("t3"), Current{In: 2, Out: 1})
			expect(t, "the consumer group", r.Latest().Consumer("c3"), Current{In: 2, Out: 1})
		}
	}
}

func TestNodes(t *testing.T) {
	f := newFixture()
	started, members := f.now, []string{"n0", "n1"}
	usage := func(fast, slow, free int64) broker.Usage {
		return broker.Usage{Started: started, MessagesIn: fast + slow, RefusedSends: fast/10 + slow/20, DiskTotal: 100, DiskFree: free,
			SendLatency: []broker.LatencyBucket{{Seconds: 0.002, Count: fast}, {Seconds: 0.004, Count: fast + slow}}}
	}
	step := func(all map[string]broker.Usage) {
		f.run(Interval, 0, 0)
		f.RecordNodes(f.now, all, members)
	}
	step(map[string]broker.Usage{"n0": usage(0, 0, 20), "n1": usage(0, 0, 70)})
	step(map[string]broker.Usage{"n0": usage(100, 0, 20), "n1": usage(0, 0, 70)})
	step(map[string]broker.Usage{"n1": usage(0, 100, 70)}) // n0 has failed, and n1 leads
	started = f.now
	step(map[string]broker.Usage{"n0": usage(0, 0, 20)}) // it has restarted
	total, n0 := f.Total(ranges[0], f.now), f.Node("n0", ranges[0], f.now)
	expect(t, "p50 across the fail-over", tail(total, "send_p50", 4), "[NaN 1 3 NaN]")
	expect(t, "p99", tail(total, "send_p99", 4), "[NaN 1.98 3.98 NaN]")
	expect(t, "the fullest disk", tail(total, "disk_used", 4), "[80 80 30 80]")
	expect(t, "sends of n0", tail(n0, "in", 4), "[NaN 20 NaN NaN]")
	expect(t, "refused sends", tail(total, "refused", 4), "[NaN 2 1 NaN]")
	expect(t, "refused sends of n0", tail(n0, "refused", 4), "[NaN 2 NaN NaN]")
	free, _ := f.DiskFree("n0", 3*Interval, f.now)
	expect(t, "free", free, "[20 NaN 20]")

	members = members[1:]
	step(nil)
	expect(t, "a removed member", tail(f.Node("n0", ranges[0], f.now), "disk_used", 2), "[NaN NaN]")
}

func TestRestart(t *testing.T) {
	f, fsys := newFixture(), vfs.NewMem()
	f.run(time.Minute, 7, 7)
	size, err := f.Save(fsys, "/charts")
	if err != nil {
		t.Fatal(err)
	}
	f.Recorder, f.now = New(), f.now.Add(Interval)
	if err := f.Load(fsys, "/charts"); err != nil {
		t.Fatal(err)
	}
	f.run(2*Interval, 9, 9)
	expect(t, "in", tail(f.Topic("t", ranges[0], f.now), "in", 5), "[7 7 NaN NaN 9]")

	file, err := fsys.OpenReadWrite("/charts")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	for _, length := range []int64{size - 1, size - 8, size / 2, 0} {
		if err := file.Truncate(length); err != nil {
			t.Fatal(err)
		}
		if r := New(); r.Load(fsys, "/charts") == nil || len(r.store.series) > 0 {
			t.Errorf("a file of %d of %d bytes was loaded", length, size)
		}
	}
}

// The documentation states these bounds.
func TestSizeBound(t *testing.T) {
	size := func(s *series) int {
		bytes := int(reflect.TypeFor[series]().Size())
		for _, points := range s.points {
			bytes += cap(points.all) * int(reflect.TypeFor[run]().Size())
		}
		return bytes
	}
	s, unix := &series{}, int64(1_800_000_000)
	fill := func(value func() float32) {
		for _, r := range slices.Backward(ranges[:]) {
			for range r.Points {
				unix += int64(r.Step.Seconds())
				s.add(unix, row{value()}, &trafficColumns)
			}
		}
	}
	fill(rand.Float32)
	if size(s) > 10<<10 {
		t.Errorf("a busy series has %d bytes", size(s))
	}
	fill(func() float32 { return 0 })
	if size(s) > 1<<10 {
		t.Errorf("an idle series has %d bytes", size(s))
	}
	points := 0
	for _, r := range ranges {
		points += r.Points
	}
	expect(t, "points", points, pointsPerSeries)
}

// BenchmarkRecord fills every range of 1,000 busy topics and 2,000 lagging consumer groups with random values, and
// reports memory and file size.
func BenchmarkRecord(b *testing.B) {
	sample := broker.Sample{Topics: make([]broker.TopicSample, 1000), Consumers: make([]broker.ConsumerSample, 2000)}
	for i := range sample.Consumers {
		t := &sample.Topics[i/2]
		t.Name, t.ID = fmt.Sprint("topic-", i/2), uint32(i/2)
		sample.Consumers[i] = broker.ConsumerSample{Name: fmt.Sprint("group-", i), Topics: []broker.TopicProgress{{Topic: t.Name, TopicID: t.ID}}}
	}
	before, r, now := heapBytes(), New(), time.Unix(1_800_000_000, 0)
	step := func(d time.Duration) {
		now = now.Add(d)
		for i := range sample.Consumers {
			t, p := &sample.Topics[i/2], &sample.Consumers[i].Topics[0]
			t.Stored += rand.Int64N(100 * int64(d.Seconds()))
			p.Lag, p.Oldest = rand.Int64N(1000), now.Add(-rand.N(time.Minute))
			p.Position = t.Stored - p.Lag
		}
		r.Record(now, sample, true)
	}
	for _, of := range slices.Backward(ranges[:]) {
		for range of.Points {
			step(of.Step)
		}
	}
	for b.Loop() {
		step(Interval)
	}
	b.ReportMetric(float64(heapBytes()-before)/(1<<20), "MiB-heap")
	size, err := r.Save(vfs.NewMem(), "/charts")
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(size)/(1<<20), "MiB-file")
}

func heapBytes() int64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestRecreatedTopicHasANewChart(t *testing.T) {
	for _, restart := range []bool{false, true} {
		f, fsys := newFixture(), vfs.NewMem()
		f.run(2*Interval, 10, 10)
		if restart {
			_, err := f.Save(fsys, "/charts")
			f.Recorder = New()
			expect(t, "errors", []error{err, f.Load(fsys, "/charts")}, "[<nil> <nil>]")
		}
		f.now = f.now.Add(Interval)
		f.Record(f.now, broker.Sample{Topics: []broker.TopicSample{{Name: "t", ID: 2}}}, true)
		expect(t, "the topic", f.Topic("t", ranges[0], f.now).Values["in"][177:179], "[0 0]")
		expect(t, "the total", f.Total(ranges[0], f.now).Values["in"][177:179], "[10 10]")
	}
}

// encodeRings returns a file with one series in the format of an earlier release.
func encodeRings(magic string, k key, s *series) *bytes.Buffer {
	var points [width][pointsPerSeries]float32
	first := 0
	for tier, r := range ranges {
		for c := range width {
			copy(points[c][first:], slices.Repeat([]float32{unknown}, r.Points))
			for slot, point := range s.each(tier) {
				points[c][first+int(slot)%r.Points] = point[c]
			}
		}
		first += r.Points
	}
	fields := []any{[]byte(magic), int64(0), k.kind, uint16(len(k.name)), []byte(k.name), s.updated, s.active, s.topicID, s.counts, points}
	if magic == fileMagicWithoutIDs {
		fields = slices.Delete(fields, 7, 8)
	}
	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	for _, field := range fields {
		binary.Write(w, binary.LittleEndian, field)
	}
	w.Close()
	return &file
}

func TestFilesOfEarlierReleasesAreLoaded(t *testing.T) {
	for _, magic := range []string{fileMagicWithRings, fileMagicWithoutIDs} {
		f, topic := newFixture(), key{kindTopic, "t"}
		f.run(2*Interval, 10, 10)
		file := encodeRings(magic, topic, f.store.series[topic])
		f.Recorder = New()
		expect(t, "decoding", f.store.decode(file), nil)
		f.run(2*Interval, 4, 4)
		expect(t, "in", tail(f.Topic("t", ranges[0], f.now), "in", 4), "[10 10 NaN 4]")
	}
}

func TestRunsHoldTheLatestPoints(t *testing.T) {
	const limit = 20
	random, values := rand.New(rand.NewPCG(1, 2)), []row{unknownRow, {}, {1}}
	var points runs
	var model []row
	for step := range 5000 {
		if n := random.IntN(1 + random.IntN(limit+1)); random.IntN(4) == 0 {
			points.pop(n)
			model = model[:max(len(model)-n, 0)]
		} else {
			v := values[random.IntN(len(values))]
			points.push(v, n, limit)
			model = append(model, slices.Repeat([]row{v}, n)...)
			model = model[max(len(model)-limit, 0):]
		}
		var got []row
		for _, r := range points.all {
			got = append(got, slices.Repeat([]row{r.values}, int(r.count))...)
		}
		if !slices.EqualFunc(got, model, row.same) || points.length != len(model) {
			t.Fatalf("step %d: %v, want %v", step, got, model)
		}
	}
}

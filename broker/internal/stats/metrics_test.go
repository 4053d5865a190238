package stats

import (
	"math/rand/v2"
	"strings"
	"testing"
	"time"
)

func TestWhatHasNoPlaceIsCountedTogether(t *testing.T) {
	var all Counters[uint32]
	for id := range uint32(countersMax + 10) {
		all.For(id).Add(2, 3)
	}
	if n := all.Others.count(); n != (count{10, 20, 30}) {
		t.Errorf("the rest has %+v", n)
	}
	if all.Get(countersMax) != nil || all.Get(7).count() != (count{1, 2, 3}) {
		t.Error("the first have no counters of their own, or the last have")
	}
	all.sample(time.Now(), func(id uint32) bool { return id != 7 })
	if all.For(countersMax) == &all.Others || all.For(countersMax+1) != &all.Others {
		t.Error("a deleted topic leaves its place to one other")
	}
}

func TestIdleCountersGiveWayToNewOnes(t *testing.T) {
	const live, left, never, newcomers = 0, 1, 2, countersMax
	var all Counters[uint32]
	sample := func(times int64) {
		for range times {
			all.For(live)
			all.sample(noon, func(uint32) bool { return true })
		}
	}
	for id := range uint32(countersMax) {
		if id == never {
			all.Offer(id)
		} else {
			all.For(id)
		}
	}
	sample(2)
	all.Offer(left)
	sample(1)
	all.Offer(newcomers)
	if all.Get(newcomers) != nil {
		t.Error("an unused key has taken a counter")
	}
	for i, gone := range []uint32{never, left} {
		if all.For(newcomers+uint32(i)) == &all.Others || all.Get(gone) != nil {
			t.Errorf("new key %d has not taken the counter of key %d", i, gone)
		}
	}
	if all.For(newcomers+2) != &all.Others {
		t.Error("a counter in use was given away")
	}
	sample(idleSamples)
	if all.For(newcomers+2) == &all.Others || all.Get(live) == nil {
		t.Error("no counter was given away after an hour without use, or the wrong one")
	}
}

// A history says by how much a count grew, not much more or less than the span ago.
func TestHistoryAgreesWithAllMoments(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var h history
	begin := time.UnixMilli(1_700_000_000_000)
	counts, c := []count{{}}, count{}
	for tick := 1; tick < 3*24*360; tick++ {
		if isQuiet := tick%7000 > 4000; !isQuiet && random.IntN(100) > 0 {
			c.messages += random.Int64N(50)
		}
		now := begin.Add(time.Duration(tick)*SampleInterval + time.Duration(random.IntN(100))*time.Millisecond)
		h.record(now, c)
		counts = append(counts, c)
		for _, s := range windows {
			by, seconds := h.delta(s, now, c)
			back := min(tick, int(seconds/SampleInterval.Seconds()+0.5))
			if want := c.messages - counts[tick-back].messages; by.messages != want {
				t.Fatalf("tick %d, %v: grown by %d in %v s, it was %d", tick, s, by.messages, seconds, want)
			}
			if whole := time.Duration(s.samples) * s.step; tick > int(whole/SampleInterval) && (seconds > whole.Seconds()+1 || seconds < (whole-s.step).Seconds()-1) {
				t.Fatalf("tick %d: a span of %v looks %v s back", tick, whole, seconds)
			}
		}
	}
}

func TestAnUnchangedCountTakesOneSample(t *testing.T) {
	var h history
	now, c := noon, count{}
	for tick := range 51 * 360 {
		now = now.Add(SampleInterval)
		if tick < 25*360 {
			c.messages++
		}
		h.record(now, c)
	}
	for i, s := range h.samples {
		if cap(s) != 1 {
			t.Errorf("%+v: room for %d samples after an idle day", windows[i], cap(s))
		}
	}
}

// A machine may begin with a clock that is ahead, and have it set right after a while.
func TestRatesAfterTheClockWasSetBack(t *testing.T) {
	var h history
	c := count{messages: 1_000_000}
	h.record(noon.Add(24*time.Hour), c)
	now := noon
	for range 12 {
		now = now.Add(SampleInterval)
		c.messages += 10
		h.record(now, c)
	}
	for _, s := range windows {
		if by, seconds := h.delta(s, now, c); by.messages > 120 || float64(by.messages)/seconds > 2 {
			t.Errorf("in %v: %d messages in %v s", s.step*time.Duration(s.samples), by.messages, seconds)
		}
	}
}

func TestSendsAreShownByHowLongTheyTook(t *testing.T) {
	var d distribution
	for took, times := range map[time.Duration]int{300 * time.Microsecond: 90, 7 * time.Millisecond: 9, 3500 * time.Millisecond: 1} {
		for range times {
			d.add(took)
		}
	}
	if s := d.String(); strings.Contains(s, ":90") {
		t.Errorf("the minute is not over: %s", s)
	}
	d.rotate()
	want := "[<=0ms]:90 [0~10ms]:9 [10~50ms]:0 [50~100ms]:0 [100~200ms]:0 [200~500ms]:0 [500ms~1s]:0 [1~2s]:0 [2~3s]:0 [3~4s]:1 [4~5s]:0 [5~10s]:0 [10s~]:0 "
	if s := d.String(); s != want {
		t.Errorf("%s\nwant %s", s, want)
	}
	if p99, p999 := d.quantile(0.99), d.quantile(0.999); p99 != 8 || p999 < 3000 || p999 > 4000 || d.longest.Load() != 3500 {
		t.Errorf("99 of 100 took up to %v ms, 999 of 1000 up to %v ms, the longest %d ms", p99, p999, d.longest.Load())
	}
	d.rotate()
	if d.quantile(0.99) != 0 {
		t.Error("nothing was sent in the second minute")
	}
	d.add(time.Hour)
	d.rotate()
	if s := d.String(); !strings.HasSuffix(s, "[10s~]:1 ") || d.quantile(0.99) != 10_000 {
		t.Errorf("one that took an hour: %s, %v", s, d.quantile(0.99))
	}
}

// Tools take the morning from now for today, and the two mornings for yesterday.
func TestTotalsOfTodayAndYesterday(t *testing.T) {
	zone := time.FixedZone("east", 8*3600)
	var d dailyTotals
	for _, look := range []struct {
		day, hour, minute int
		sum               totals
		today, yesterday  totals
	}{
		{30, 15, 0, totals{0, 0}, totals{}, totals{}},
		{30, 23, 59, totals{70, 60}, totals{}, totals{}},
		{31, 0, 0, totals{71, 60}, totals{71, 60}, totals{}},
		{31, 8, 0, totals{80, 70}, totals{71, 60}, totals{}}, // midnight elsewhere
		{32, 0, 0, totals{100, 90}, totals{100, 90}, totals{71, 60}},
	} {
		d.update(time.Date(2026, 12, look.day, look.hour, look.minute, 0, 0, zone), look.sum)
		if today, yesterday := d.atMidnight(); today != look.today || yesterday != look.yesterday {
			t.Errorf("%+v: %v, %v", look, today, yesterday)
		}
	}
}

var noon = time.Date(2026, 1, 2, 12, 0, 0, 0, time.UTC)

package bench

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// reportWith is the report of a generator that measured these latencies, in µs, within a second.
func reportWith(generator int, latencies ...int64) *Report {
	s := Settings{Kind: Produce, Topic: fmt.Sprint("t", generator), Rate: 100}
	recorder := NewRecorder("acked", &s, 1)
	for _, us := range latencies {
		recorder.Shard(0).Answered(0, time.Duration(us)*time.Microsecond, 1, 100)
	}
	return &Report{Runs: []Run{{Settings: s, Streams: []Stream{recorder.Stream(time.Second)}}}}
}

func TestAMergeEqualsOneGeneratorWithAllMessages(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var reports []*Report
		var all []int64
		for i, part := range rapid.SliceOfN(rapid.SliceOf(rapid.Int64Range(1, 1e6)), 1, 3).Draw(t, "µs") {
			reports, all = append(reports, reportWith(i, part...)), append(all, part...)
		}
		merged, err := Merge(reports)
		if err != nil {
			t.Fatal(err)
		}
		if got, want := fmt.Sprint(merged.Runs[0].Streams), fmt.Sprint(reportWith(0, all...).Runs[0].Streams); got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	})
}

func TestMergeRefusesWhatDoesNotAddUp(t *testing.T) {
	for _, tt := range []struct {
		want   string
		change func(*Report)
	}{
		{"is a copy of report 1", func(r *Report) { *r = *reportWith(1, 5) }},
		{"is already a merge", func(r *Report) {
			merged, _ := Merge([]*Report{reportWith(1, 5), r})
			var file strings.Builder
			merged.WriteJSON(&file)
			read, _ := ReadReport(strings.NewReader(file.String()))
			*r = *read
		}},
		{"started 1m0s apart", func(r *Report) { r.Runs[0].Started = r.Started.Add(time.Minute) }},
		{"has another workload", func(r *Report) { r.Runs[0].Settings.Size = 1 }},
		{"has another workload", func(r *Report) { r.Runs[0].Settings.Rate = 0 }},
		{"has another workload", func(r *Report) { r.Runs[0].Streams = make([]Stream, 2) }},
		{"is of a sweep", func(r *Report) { r.Runs = nil }},
		{"has a damaged histogram", func(r *Report) { r.Runs[0].Main().Bars[0][0] = -1 }},
		{"has a damaged histogram", func(r *Report) { r.Runs[0].Main().Bars = nil }},
	} {
		second := reportWith(2, 7)
		tt.change(second)
		if _, err := Merge([]*Report{reportWith(1, 5), second}); err == nil || !strings.Contains(err.Error(), "report 2 "+tt.want) {
			t.Errorf("got %v, want %q", err, tt.want)
		}
	}
}

func TestGeneratorsStartTogether(t *testing.T) {
	inCluster(t, func(t *testing.T, c *testCluster) {
		start, target, reports := time.Now().Add(10*time.Second), c.target(), []*Report{{}, {}}
		var generators sync.WaitGroup
		for i, report := range reports {
			generators.Go(func() {
				job := Job{Target: target, Start: start, Settings: Settings{Kind: EndToEnd, Topic: fmt.Sprint("t", i), Rate: 20, Duration: seconds(2)}}
				if run, err := job.Do(t.Context()); err != nil {
					t.Error(err)
				} else {
					report.Runs = []Run{*run}
				}
			})
			pause(t.Context(), 3*time.Second) // virtual; the generators are launched at different times
		}
		generators.Wait()
		merged, err := Merge(reports)
		if err != nil {
			t.Fatal(err)
		}
		if run := merged.Runs[0]; *run.Checks != (Checks{Sent: 80, Acked: 80, Found: 80}) || run.Name != "e2e 1KiB rate40" || run.Main().Series[0].Seconds != 1 {
			t.Errorf("merged: %+v, %+v", run, run.Checks)
		}
		late := Job{Target: target, Start: start, Settings: Settings{Kind: Produce}}
		if _, err := late.Do(t.Context()); err == nil || !strings.Contains(err.Error(), "after the start time") {
			t.Errorf("a run that missed its start: %v", err)
		}
	})
}

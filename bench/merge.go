package bench

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"
)

// startSkewMax is how far apart the runs of a merge may have started.
const startSkewMax = time.Second

// Merge makes one report of the runs that several generators made at the same time. Counts and rates add up, and
// percentiles come from the sum of the histograms. Errors name a report by its position, from 1.
func Merge(reports []*Report) (*Report, error) {
	if len(reports) == 0 {
		return nil, errors.New("there is no report to merge")
	}
	for i, r := range reports {
		if err := r.checkMergeable(reports[:i]); err != nil {
			return nil, fmt.Errorf("report %d %w", i+1, err)
		}
	}

	first := &reports[0].Runs[0]
	sum := Run{Started: first.Started, Settings: first.Settings, Failures: map[string]int64{}}
	sum.Settings.Rate, sum.Settings.Messages, sum.Settings.Concurrency = 0, 0, 0
	for i, r := range reports {
		sum.add(&r.Runs[0], fmt.Sprintf("generator %d (%s)", i+1, r.Environment.Host))
	}
	sum.Name = sum.Settings.Name()

	for i := range first.Streams {
		stream, err := mergeStreams(reports, i)
		if err != nil {
			return nil, err
		}
		sum.Streams = append(sum.Streams, stream)
	}

	return &Report{
		Label:       reports[0].Label,
		Started:     reports[0].Started,
		Environment: reports[0].Environment,
		Runs:        []Run{sum},
		Merged:      true,
	}, nil
}

func (r *Report) checkMergeable(earlier []*Report) error {
	if len(r.Runs) != 1 || r.Search != nil || r.Runs[0].Settings.Kind == Failover {
		return errors.New("is of a sweep, suite, search or fail-over; only single runs can be merged")
	}
	if r.Merged {
		return errors.New("is already a merge, so its runs might count twice; use only the generators' own reports")
	}
	run := &r.Runs[0]
	for i, report := range earlier {
		other := &report.Runs[0]
		sameStreams := slices.EqualFunc(run.Streams, other.Streams, func(a, b Stream) bool { return a.Name == b.Name })
		switch skew := run.Started.Sub(other.Started).Abs(); {
		case reflect.DeepEqual(run, other):
			return fmt.Errorf("is a copy of report %d", i+1)
		case !sameStreams || run.Settings.workload() != other.Settings.workload():
			return fmt.Errorf("has another workload than report %d; the kind of run, its messages, warm-up, duration and step must be the same", i+1)
		case skew > startSkewMax:
			return fmt.Errorf("started %v apart from report %d, so their rates do not add up; give all runs the same start time", skew, i+1)
		}
	}
	return nil
}

// workload returns the settings without those in which generators may differ.
func (s Settings) workload() Settings {
	if s.Rate > 0 {
		s.Rate = 1 // open and closed loops measure latency differently
	}
	s.Topic = ""
	s.Group = ""
	s.Endpoint = ""
	s.Timeout = Duration{}
	s.anyQueues = false
	s.Messages, s.Concurrency, s.Connections, s.Queues = 0, 0, 0, 0
	return s
}

// add adds everything but the streams. What concerns one generator becomes a note.
func (r *Run) add(part *Run, generator string) {
	r.Settings.Rate += part.Settings.Rate
	r.Settings.Messages += part.Settings.Messages
	r.Settings.Concurrency += part.Settings.Concurrency
	r.Unsent += part.Unsent
	r.Tool.Cores = round(r.Tool.Cores+part.Tool.Cores, 2)
	r.Interrupted = r.Interrupted || part.Interrupted
	for kind, n := range part.Failures {
		r.Failures[kind] += n
	}
	if part.Checks != nil {
		setDefault(&r.Checks, &Checks{})
		r.Checks.add(part.Checks)
	}
	for _, text := range part.caveats() {
		r.Notes = append(r.Notes, generator+": "+text)
	}
}

func (c *Checks) add(other *Checks) {
	c.Sent += other.Sent
	c.Acked += other.Acked
	c.Found += other.Found
	c.Lost += other.Lost
	c.Unread += other.Unread
	c.Misplaced += other.Misplaced
	c.Duplicates += other.Duplicates
	c.StoredUnacked += other.StoredUnacked
	c.OutOfOrder += other.OutOfOrder
	c.Early += other.Early
	c.Foreign += other.Foreign
}

// mergeStreams adds up the stream with the given index.
func mergeStreams(reports []*Report, index int) (sum Stream, err error) {
	latencies := NewHistogram()
	var steps [][]Point
	for i, r := range reports {
		s := &r.Runs[0].Streams[index]
		sum.Name, sum.Seconds = s.Name, max(sum.Seconds, s.Seconds)
		sum.Messages += s.Messages
		sum.Bytes += s.Bytes
		sum.Errors += s.Errors
		if !latencies.addBars(s.Bars, s.Latency.Count) {
			return sum, fmt.Errorf("report %d has a damaged histogram in the stream %q", i+1, s.Name)
		}
		for n, p := range s.Series {
			if n == len(steps) {
				steps = append(steps, nil)
			}
			steps[n] = append(steps[n], p)
		}
	}

	sum.Latency, sum.Bars = latencies.Summary(), latencies.Bars()
	if sum.Seconds > 0 {
		sum.Rate, sum.MBps = round(float64(sum.Messages)/sum.Seconds, 1), round(float64(sum.Bytes)/sum.Seconds/1e6, 3)
	}
	for _, simultaneous := range steps {
		p := MergePoints(simultaneous)
		p.At, p.Seconds = simultaneous[0].At, simultaneous[0].Seconds
		sum.Series = append(sum.Series, p)
	}
	return sum, nil
}

// addBars adds what Bars returned, and reports whether that was a valid histogram of so many latencies.
func (h *Histogram) addBars(bars [][2]int64, latencies int64) bool {
	for _, bar := range bars {
		if bar[0] < 0 || bar[1] < 0 || h.counts.RecordValues(min(bar[0], latencyMax.Microseconds()), bar[1]) != nil {
			return false
		}
		latencies -= bar[1]
	}
	return latencies == 0
}

package soak

import (
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/bench"
)

const (
	// longWait is the wait above which the report names a message.
	longWait = time.Minute
	// pictureColumns is the number of values in each line of the picture, however long the run is.
	pictureColumns = 300
)

// table returns the counts and the waits of each stream.
func (j *journal) table() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	table := "| Stream | Processed | Failed listeners | Duplicates | Median wait | Longest wait |\n|---|---|---|---|---|---|\n"
	for _, s := range j.streams {
		var waits []time.Duration
		var longest time.Duration
		var failures, duplicates int
		for _, e := range j.entries[s] {
			if e.processed > 0 {
				waits = append(waits, e.wait())
			}
			longest = max(longest, e.wait())
			failures += e.failures
			duplicates += e.duplicates
		}
		table += fmt.Sprintf("| %s | %d | %d | %d | %d ms | %.0f s |\n", s.name(), len(waits), failures, duplicates, median(waits).Milliseconds(), longest.Seconds())
	}
	return table
}

// longWaits returns a line for each series of overlapping long waits in a stream, with the longest of them and the
// steps during it.
func (j *journal) longWaits(steps []bench.Period) (lines string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.streams {
		for _, e := range longestOfEachSeries(j.entries[s]) {
			var during []string
			for _, step := range steps {
				if step.From < e.processed && e.sent < step.To {
					during = append(during, step.Name)
				}
			}
			lines += fmt.Sprintf("- %.0f s, during %v: %s\n", e.wait().Seconds(), during, j.describe(e))
		}
	}
	return lines
}

func longestOfEachSeries(entries []*entry) (longest []*entry) {
	for _, e := range entries {
		switch last := len(longest) - 1; {
		case e.wait() <= longWait:
		case last < 0 || e.sent > longest[last].processed:
			longest = append(longest, e)
		case e.wait() > longest[last].wait():
			longest[last] = e
		}
	}
	return longest
}

// picture draws a chart for each client, with the longest wait of the messages that were sent at each time.
func (j *journal) picture(steps []bench.Period) []byte {
	j.mu.Lock()
	defer j.mu.Unlock()
	length := j.now() + 1
	var charts []bench.Timeline
	for ofClient := range slices.Chunk(j.streams, len(kinds)) {
		chart := bench.Timeline{
			Title: ofClient[0].client + ": longest time from send to delivery, including retries",
			Waits: map[string][]time.Duration{},
		}
		for _, s := range ofClient {
			longest := make([]time.Duration, pictureColumns)
			for _, e := range j.entries[s] {
				column := e.sent * pictureColumns / length
				longest[column] = max(longest[column], e.wait())
			}
			chart.Waits[s.kind.name] = longest
		}
		charts = append(charts, chart)
	}
	return bench.TimelinesSVG(length, charts, steps)
}

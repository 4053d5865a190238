package soak

import (
	"fmt"
	"time"
)

// longWait is the wait above which the report names a message.
const longWait = time.Minute

// period is the time that a step has taken.
type period struct {
	name     string
	from, to time.Duration
}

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
func (j *journal) longWaits(steps []period) (lines string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, s := range j.streams {
		for _, e := range longestOfEachSeries(j.entries[s]) {
			var during []string
			for _, step := range steps {
				if step.from < e.processed && e.sent < step.to {
					during = append(during, step.name)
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

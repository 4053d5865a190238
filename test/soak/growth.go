package soak

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
)

const (
	dataFiles = "data_files"
	// samplesMin is the number of samples below which a gauge cannot be judged.
	samplesMin = 12
)

// slack is by how much each figure may rise, in addition to a tenth. All but dataFiles are metrics.
var slack = map[string]float64{
	"process_resident_memory_bytes": 64 << 20,
	"go_memstats_heap_inuse_bytes":  32 << 20,
	"go_goroutines":                 20,
	"process_open_fds":              20,
	dataFiles:                       20,
}

// gauge is the sum of a figure over the processes of one role. Unlike one node's share, it stays when leaders move.
type gauge struct{ role, figure string }

// samples has the values of each gauge in the order of time.
type samples map[gauge][]float64

// judge compares each gauge's median in the last quarter with that in the second; the first is for caches to fill. It
// returns a table of both, and an error if one has grown.
func (s samples) judge() (table string, err error) {
	if len(s) == 0 {
		return "", errors.New("no gauge could be read")
	}

	var problems []string
	table = "| Processes | Figure | Before | After |\n|---|---|---|---|\n"
	for _, g := range slices.SortedFunc(maps.Keys(s), func(a, b gauge) int { return cmp.Compare(a.role+a.figure, b.role+b.figure) }) {
		n := len(s[g])
		if n < samplesMin {
			problems = append(problems, fmt.Sprintf("%s: %s was read only %d times", g.role, g.figure, n))
			continue
		}

		before, after := median(s[g][n/4:n/2]), median(s[g][n*3/4:])
		table += fmt.Sprintf("| %s | %s | %.0f | %.0f |\n", g.role, g.figure, before, after)
		if after > before*1.1+slack[g.figure] {
			problems = append(problems, fmt.Sprintf("%s: %s grows from %.0f to %.0f", g.role, g.figure, before, after))
		}
	}
	return table, asError(problems)
}

// median returns the middle one of the values, or zero if there is none.
func median[T cmp.Ordered](values []T) (middle T) {
	if len(values) == 0 {
		return middle
	}
	return slices.Sorted(slices.Values(values))[len(values)/2]
}

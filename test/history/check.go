package history

import "fmt"

// Problem is something that must not be.
type Problem struct{ Checker, Text string }

func (p Problem) String() string { return p.Checker + ": " + p.Text }

// checkers are all checkers of a recorded history, by the numbers of docs/internals/testing.md.
var checkers = []struct {
	name string
	find func(*History, *report)
	// settled: it needs a group that is whole again and what each member holds then.
	settled bool
}{
	{"K1 no loss", findLost, true},
	{"K2 one value per offset", findTwoValues, true},
	{"K3 dense", findHoles, true},
	{"K4 no phantom", findPhantoms, true},
	{"K5 duplicates", findDuplicates, true},
	{"K6 real time", findReordered, true},
	{"K7 program order", findDisorder, true},
	{"K8 reads", findBrokenTails, true},
	{"K8 reads", findLowMaxima, true},
	{"K9 offsets", findWrongOffsets, true},
	{"K10 at least once", findUndelivered, true},
	{"K11 delay", findWrongDelays, true},
	{"K12 transactions", findWrongTransactions, true},
	{"K17 linearizable", findNotLinear, true},
	{"K18 owed", findOwed, true},
	{"K19 locks", findTwoHolders, false},
	{"K20 prompt", findWaiting, false},
	{"K21 answers", findNeedlessFailures, true},
	{"K22 large", findFailedLarge, false},
	{"K22 large", findMissingLarge, true},
	{"K23 stored once", findStoredTwice, true},
	{"K24 list", findLeftOut, false},
	{"K25 leases", findWrongLeases, false},
	{"K25 leases", findOutOfLine, false},
	{"K25 leases", findNeverTaken, true},
	{"K30 rollbacks", findSkipped, false},
	{"K30 rollbacks", findReusedOffsets, false},
}

// Check returns what the harness found, and then what every checker finds.
func (h *History) Check() []Problem {
	all := h.Problems
	for _, c := range checkers {
		if c.settled && len(h.Final) == 0 {
			continue
		}
		r := &report{checker: c.name}
		c.find(h, r)
		all = append(all[:len(all):len(all)], r.done()...)
	}
	return all
}

// perChecker is how many problems of one checker are told; the rest is counted.
const perChecker = 5

// report collects what a checker finds.
type report struct {
	checker string
	found   []Problem
	left    int
}

func (r *report) add(format string, args ...any) {
	if len(r.found) < perChecker {
		r.found = append(r.found, Problem{r.checker, fmt.Sprintf(format, args...)})
	} else {
		r.left++
	}
}

func (r *report) done() []Problem {
	if r.left > 0 {
		r.found = append(r.found, Problem{r.checker, fmt.Sprintf("and %d more", r.left)})
	}
	return r.found
}

// Fail records what the harness finds while the group runs, or in its files: the first few of a checker.
func (h *History) Fail(checker, format string, args ...any) {
	h.record(func() {
		known := 0
		for _, p := range h.Problems {
			if p.Checker == checker {
				known++
			}
		}
		if known < perChecker {
			h.Problems = append(h.Problems, Problem{checker, fmt.Sprintf(format, args...)})
		} else if known == perChecker {
			h.Problems = append(h.Problems, Problem{checker, "and more"})
		}
	})
}

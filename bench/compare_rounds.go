package bench

import "slices"

// Rounds is how a figure varies between the reports of each side.
type Rounds struct {
	A Spread `json:"a"`
	B Spread `json:"b"`
	// Verdict is that of a Result. Only rates and times have one.
	Verdict string `json:"verdict,omitempty"`
}

// CompareRounds is Compare for several reports a side. The figure of a side is the median of the reports that have it.
// For errors, lost messages and duplicates it is the highest, because a median would hide a bad round.
func CompareRounds(a, b []*Report, conditions []Condition) (out []Difference, unmatched []string) {
	if len(a) == 1 && len(b) == 1 {
		return Compare(a[0], b[0], conditions)
	}
	for _, run := range groupRuns(a, b) {
		if len(run.sides[0]) == 0 || len(run.sides[1]) == 0 {
			unmatched = append(unmatched, run.name)
		}

		for _, m := range metrics {
			r := &Rounds{A: m.spread(run.sides[0]), B: m.spread(run.sides[1])}
			d := Difference{Run: run.name, Metric: m.name, A: r.A.Median, B: r.B.Median, Rounds: r}
			switch {
			case slices.Contains([]string{"errors", "lost", "duplicates"}, m.name):
				d.A, d.B = r.A.Max, r.B.Max
			case m.higher:
				_, r.Verdict = Result{Unit: rateUnit, A: r.A, B: r.B}.judge()
			case m.name != "cores" && min(d.A, d.B) > 0:
				_, r.Verdict = Result{Unit: latencyUnit, A: r.A, B: r.B}.judge()
			}
			for _, c := range conditions {
				if c.metric == m.name && r.B.Rounds < len(run.sides[1]) {
					d.Failed = c.text + ": not measured in every round of B"
				}
			}
			if d.evaluate(r.A.Rounds > 0, r.B.Rounds > 0, conditions) {
				out = append(out, d)
			}
		}
	}
	return out, unmatched
}

// repeatedRun holds the rounds of one run on both sides.
type repeatedRun struct {
	name  string
	sides [2][]*Run
}

// groupRuns matches the n-th run of a name in each report, in the order of their first appearance.
func groupRuns(a, b []*Report) (all []*repeatedRun) {
	byName := map[string][]*repeatedRun{}
	for side, reports := range [][]*Report{a, b} {
		for _, report := range reports {
			seen := map[string]int{}
			for _, run := range report.withCapacity(true).Runs {
				n := seen[run.Name]
				seen[run.Name]++
				if n == len(byName[run.Name]) {
					all = append(all, &repeatedRun{name: run.Name})
					byName[run.Name] = append(byName[run.Name], all[len(all)-1])
				}
				repeated := byName[run.Name][n]
				repeated.sides[side] = append(repeated.sides[side], &run)
			}
		}
	}
	return all
}

func (m metric) spread(runs []*Run) Spread {
	var values []float64
	for _, run := range runs {
		if value, measured := m.of(run); measured {
			values = append(values, value)
		}
	}
	return SpreadOf(values)
}

// rangeText returns what follows a side's figure in a table.
func (d *Difference) rangeText(s Spread) string {
	if s.Min == s.Max {
		return ""
	}
	return " (" + d.value(s.Min) + "–" + d.value(s.Max) + ")"
}

// CompareRoundsWarnings is CompareWarnings for several reports a side. Each side must have one.
func CompareRoundsWarnings(a, b []*Report) (all []string) {
	for i := range max(len(a), len(b)) {
		for _, text := range CompareWarnings(a[i%len(a)], b[i%len(b)]) {
			if !slices.Contains(all, text) {
				all = append(all, text)
			}
		}
	}
	return all
}

package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"
)

// slowestTestsMax is how many tests the report names.
const slowestTestsMax = 20

// report prints the slowest tests, the table of stages, how to repeat each failure, and the messages of failed tests.
// It returns whether all stages passed.
func report(out io.Writer, results []result, wall time.Duration) bool {
	printSlowest(out, results)
	printStages(out, results, wall)
	passed := true
	counts := map[string]int{}
	for _, r := range results {
		for outcome, n := range r.counts() {
			counts[outcome] += n
		}
		if r.err != nil {
			passed = false
			fmt.Fprintf(out, "\nStage %s failed. To repeat it:\n  %s\n", r.stage.name, strings.Join(r.repeat, "\n  "))
		}
	}
	printFailures(out, results)
	fmt.Fprintf(out, "\ntests: %d passed, %d failed, %d skipped\n", counts["pass"], counts["fail"], counts["skip"])
	return passed
}

// counts returns the number of top-level tests for each outcome.
func (r result) counts() map[string]int {
	counts := map[string]int{}
	for _, t := range r.tests {
		if t.name != "" {
			counts[t.outcome]++
		}
	}
	return counts
}

func printSlowest(out io.Writer, results []result) {
	type row struct {
		testResult
		stage string
	}
	var rows []row
	for _, r := range results {
		for _, t := range r.tests {
			if t.name != "" {
				rows = append(rows, row{t, r.stage.name})
			}
		}
	}
	if len(rows) == 0 {
		return
	}
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(b.took, a.took) })
	table := newTable(out)
	fmt.Fprintln(table, "\nSLOWEST TESTS\tPACKAGE\tSTAGE\tSECONDS")
	shown := map[string]bool{} // a repeated test is listed once
	for _, r := range rows {
		cells := r.name + "\t" + strings.TrimPrefix(r.pkg, module+"/") + "\t" + r.stage
		if !shown[cells] && len(shown) < slowestTestsMax {
			shown[cells] = true
			fmt.Fprintf(table, "%s\t%.1f\n", cells, r.took.Seconds())
		}
	}
	table.Flush()
}

func printStages(out io.Writer, results []result, wall time.Duration) {
	table := newTable(out)
	fmt.Fprintln(table, "\nSTAGE\tRESULT\tTESTS\tSKIPPED\tWALL\tCPU")
	var cpu time.Duration
	for _, r := range results {
		verdict, tests, skipped := "ok", "-", "-"
		if r.err != nil {
			verdict = "FAILED"
		}
		if n := r.counts(); r.stage.tests != nil && !r.recalled {
			tests, skipped = fmt.Sprint(n["pass"]+n["fail"]), fmt.Sprint(n["skip"])
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", r.stage.name, verdict, tests, skipped, clock(r.wall), clock(r.cpu))
		cpu += r.cpu
	}
	fmt.Fprintf(table, "total\t\t\t\t%s\t%s\n", clock(wall), clock(cpu))
	table.Flush()
}

// printPlan prints each stage with its command.
func printPlan(out io.Writer, phases []phase) {
	table := newTable(out)
	fmt.Fprintln(table, "PHASE\tSTAGE\tCOMMAND")
	for i, p := range phases {
		for _, s := range slices.Concat(p.stages, p.background) {
			fmt.Fprintf(table, "%d\t%s\t%s\n", i+1, s.name, s.command())
		}
	}
	table.Flush()
}

func newTable(out io.Writer) *tabwriter.Writer { return tabwriter.NewWriter(out, 0, 0, 2, ' ', 0) }

// clock formats a duration as minutes and seconds.
func clock(d time.Duration) string {
	seconds := int(d.Round(time.Second).Seconds())
	return fmt.Sprintf("%d:%02d", seconds/60, seconds%60)
}

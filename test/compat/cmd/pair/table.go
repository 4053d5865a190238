package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/test/compat/internal/pair"
)

// The set-ups and the faults of scripts/measure/failover-table.sh.
var (
	setups     = []string{"floating", "haproxy", "proxy", "neither"}
	faultKinds = []string{"kill", "freeze", "power", "rolling", "partition", "return"}
)

// printTable prints a Markdown table with a row for each journal SETUP-CLIENT.jsonl in dir. It fails if something was
// lost or, with goals, if a goal was missed.
func printTable(dir string, goals bool) error {
	fmt.Println("| Set-up | Client | Kill | Freeze | Power loss | Rolling restart | Partition | Node returns |\n|---|---|---|---|---|---|---|---|")
	var broken, missed []string
	var sum pair.Report
	var pollAges []float64
	for _, setup := range setups {
		journals, _ := filepath.Glob(filepath.Join(dir, setup+"-*.jsonl"))
		for _, journal := range journals {
			client := strings.TrimSuffix(strings.TrimPrefix(filepath.Base(journal), setup+"-"), ".jsonl")
			r, err := judge([]string{journal, filepath.Join(dir, setup+".faults")})
			if err == nil {
				err = write(r, strings.TrimSuffix(journal, ".jsonl")+".json")
			}
			if err != nil {
				return err
			}
			row := []string{setup, client}
			for _, kind := range faultKinds {
				e := worst(r.Effects, kind)
				row = append(row, cell(e))
				if missesGoal(setup, client, e) {
					missed = append(missed, fmt.Sprintf("goal missed: %s, %s, %s: %s", setup, client, kind, cell(e)))
				}
				if e.PollAge > 0 && kind != "rolling" && kind != "return" {
					pollAges = append(pollAges, e.PollAge/1000)
				}
			}
			fmt.Println("|", strings.Join(row, " | "), "|")
			for _, what := range (limits{-1, -1, -1, -1}).broken(r) {
				broken = append(broken, fmt.Sprintf("%s, %s: %s", setup, client, what))
			}
			sum.Acked, sum.StoredTwice, sum.Redelivered = sum.Acked+r.Acked, sum.StoredTwice+r.StoredTwice, sum.Redelivered+r.Redelivered
		}
	}
	fmt.Printf("\n%d messages were acknowledged, %d stored twice and %d delivered again.\n", sum.Acked, sum.StoredTwice, sum.Redelivered)
	if len(pollAges) > 0 {
		fmt.Printf("The faults came at most %.1f s after a route poll of each Java consumer.\n", slices.Max(pollAges))
	}
	if goals {
		broken = append(broken, missed...)
	} else {
		fmt.Println(strings.Join(missed, "\n"))
	}
	if len(broken) > 0 {
		return errors.New(strings.Join(broken, "\n"))
	}
	return nil
}

// worst returns the highest of each figure among the effects of one kind. Its Kind is empty if there are none.
func worst(effects []pair.Effect, kind string) (w pair.Effect) {
	for _, e := range effects {
		if e.Kind == kind {
			w.Kind, w.Pause, w.Failed = kind, max(w.Pause, e.Pause), max(w.Failed, e.Failed)
			w.LastFailure, w.PollAge, w.Invisible = max(w.LastFailure, e.LastFailure), max(w.PollAge, e.PollAge), max(w.Invisible, e.Invisible)
		}
	}
	return w
}

// cell gives the pause in seconds, then the time of the last failed send and the number of invisible messages, if any.
func cell(e pair.Effect) string {
	if e.Kind == "" {
		return "-"
	}
	text := fmt.Sprintf("%.1f", e.Pause/1000)
	if e.Failed > 0 {
		text += fmt.Sprintf(" (%.1f)", e.LastFailure/1000)
	}
	if e.Invisible > 0 {
		text += fmt.Sprintf(" +%d", e.Invisible)
	}
	return text
}

// missesGoal reports whether consumers paused, or sends failed, for longer than the set-up should allow.
func missesGoal(setup, client string, e pair.Effect) bool {
	java := strings.Contains(client, "java")
	switch {
	case setup == "proxy":
		return e.Pause > 5000
	case e.Kind == "partition" || e.Kind == "return":
		return false
	case setup == "neither":
		return java && e.Kind == "kill" && e.Pause > 8000
	}
	return (java && e.Pause > 5000) || e.LastFailure > 5000
}

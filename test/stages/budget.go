package main

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// stopTime is how long an interrupted stage may take to clean up.
const stopTime = time.Minute

var errTimeIsUp = errors.New("the campaign's time is up")

// campaignBudget returns for how long stages may run, or 0 for no limit.
func campaignBudget() (time.Duration, error) {
	text := os.Getenv("MINUTES")
	if text == "" && (isFull() || os.Getenv("HOURS") != "") {
		return 0, nil
	}
	minutes, err := strconv.Atoi(cmp.Or(text, "90"))
	if err != nil || minutes < 2 {
		return 0, fmt.Errorf("MINUTES is %q: give a number of at least 2", text)
	}
	return time.Duration(minutes)*time.Minute - stopTime, nil
}

// runWithin is runPhases for a context that may end with errTimeIsUp. It returns the names of the stages for which no
// time was left. A stage fails if it was the first and still did not end; it then goes last, like any other that had
// its turn.
func (r runner) runWithin(ctx context.Context, phases []phase) (results []result, postponed []string) {
	r.journal.sortOldestFirst(phases)
	progressed := false
	for _, res := range r.runPhases(ctx, phases) {
		if progressed && errors.Is(res.err, errTimeIsUp) {
			postponed = append(postponed, res.stage.name)
			continue
		}
		if errors.Is(res.err, errTimeIsUp) {
			if err := r.journal.record(res); err != nil {
				r.announce(res.stage, "is not recorded: "+err.Error())
			}
		}
		results = append(results, res)
		progressed = progressed || (!res.recalled && res.stage.name != build.name)
	}
	return results, postponed
}

// sortOldestFirst puts the stages that ended longest ago first, and their phases too, so that successive campaigns
// reach all stages. The build stays first, because it is never recorded.
func (j *journal) sortOldestFirst(phases []phase) {
	byEnd := func(a, b stage) int { return j.endedAt(a).Compare(j.endedAt(b)) }
	for _, p := range phases {
		slices.SortStableFunc(p.stages, byEnd)
		slices.SortStableFunc(p.background, byEnd)
	}
	oldest := func(p phase) stage { return slices.MinFunc(slices.Concat(p.stages, p.background), byEnd) }
	slices.SortStableFunc(phases, func(a, b phase) int { return byEnd(oldest(a), oldest(b)) })
}

// endFile holds the time at which a stage last ended, with any source.
func (j *journal) endFile(s stage) string { return filepath.Join(j.dir, s.name+".ended") }

func (j *journal) endedAt(s stage) time.Time {
	text, _ := os.ReadFile(j.endFile(s)) // without it, the stage goes first
	at, _ := time.Parse(time.RFC3339Nano, string(text))
	return at
}

// faultReport matches what go test, campaign.sh and the mutants print when they find a fault.
var faultReport = regexp.MustCompile(`--- FAIL|VIOLATION|\*\*nothing\*\*`)

// faultWatcher notices whether a stage reports a fault before ctx ends. Such a stage has failed even if it is stopped
// for lack of time. Later reports may be caused by the stop.
type faultWatcher struct {
	ctx   context.Context
	line  []byte // not yet ended
	found bool
}

func (w *faultWatcher) Write(p []byte) (int, error) {
	w.line = append(w.line, p...)
	w.found = w.found || (w.ctx.Err() == nil && faultReport.Match(w.line))
	w.line = w.line[bytes.LastIndexByte(w.line, '\n')+1:]
	return len(p), nil
}

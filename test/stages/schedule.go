package main

import (
	"context"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// A phase is a set of stages that run side by side. The next phase begins when all of them have ended.
type phase struct {
	lanes      int     // how many of the stages run at a time
	stages     []stage // started in this order, so the longest stand first
	background []stage // at the lowest priority (invariant 2): in one more lane, and in two once the other stages have ended
	gate       bool    // if a stage has failed by the end of this phase, no later phase runs
}

// runner runs stages and prints their progress.
type runner struct {
	out   io.Writer
	logs  string // directory
	began time.Time

	journal *journal // nil if the run cannot be resumed
	ledger  *ledger  // nil outside a git work tree
}

// runPhases returns a result for every stage, in the order of the plan, up to a gate that stops the run. Once ctx has
// ended, the remaining stages fail without starting.
func (r runner) runPhases(ctx context.Context, phases []phase) []result {
	var results []result
	for _, p := range phases {
		foreground, background := newQueue(p.stages, normalPriority), newQueue(p.background, lowestPriority)
		var lanes, backgroundLane sync.WaitGroup
		backgroundLane.Go(func() { r.runLane(ctx, background) })
		for range p.lanes {
			lanes.Go(func() { r.runLane(ctx, foreground) })
		}
		lanes.Wait()
		r.runLane(ctx, background)
		backgroundLane.Wait()
		results = slices.Concat(results, foreground.results, background.results)
		if p.gate && slices.ContainsFunc(results, func(r result) bool { return r.err != nil }) {
			break
		}
	}
	if ctx.Err() == nil {
		if err := r.journal.finish(); err != nil {
			fmt.Fprintln(r.out, "the next campaign would resume this one:", err)
		}
	}
	return results
}

// A queue holds stages that lanes take in order.
type queue struct {
	stages  []stage
	nice    int
	taken   atomic.Int64
	results []result
}

func newQueue(stages []stage, nice int) *queue {
	return &queue{stages: stages, nice: nice, results: make([]result, len(stages))}
}

// runLane runs stages of q until all are taken.
func (r runner) runLane(ctx context.Context, q *queue) {
	for {
		i := int(q.taken.Add(1)) - 1
		if i >= len(q.stages) {
			return
		}
		q.results[i] = r.runOrRecall(ctx, q.stages[i], q.nice)
	}
}

// runOrRecall runs a stage, unless the journal has its result.
func (r runner) runOrRecall(ctx context.Context, s stage, nice int) result {
	if res, found := r.journal.recall(s); found {
		r.announce(s, "ended before the interruption")
		return res
	}
	if ctx.Err() != nil {
		return result{stage: s, err: context.Cause(ctx), repeat: []string{s.command()}}
	}
	res := r.runStage(ctx, s, nice)
	if ctx.Err() == nil {
		if err := r.journal.record(res); err != nil {
			r.announce(s, "is not recorded: "+err.Error())
		}
	}
	return res
}

package main

import (
	"context"
	"io"
	"sync"
	"time"
)

// A phase is a set of stages that run side by side. The next phase begins when all of them have ended.
type phase struct {
	lanes      int     // how many of the stages run at a time
	stages     []stage // started in this order, so the longest stand first
	background []stage // one more lane, at the lowest priority (invariant 2)
}

// runner runs stages and prints their progress.
type runner struct {
	out   io.Writer
	logs  string // directory
	began time.Time
}

// runPhases returns a result for every stage, in the order of the plan. Once ctx has ended, the remaining stages fail without starting.
func (r runner) runPhases(ctx context.Context, phases []phase) []result {
	var results []result
	for _, p := range phases {
		var background []result
		var lane sync.WaitGroup
		lane.Go(func() { background = r.runLanes(ctx, 1, p.background, lowestPriority) })
		results = append(results, r.runLanes(ctx, p.lanes, p.stages, normalPriority)...)
		lane.Wait()
		results = append(results, background...)
	}
	return results
}

func (r runner) runLanes(ctx context.Context, lanes int, stages []stage, nice int) []result {
	results := make([]result, len(stages))
	next := make(chan int)
	var running sync.WaitGroup
	for range lanes {
		running.Go(func() {
			for i := range next {
				results[i] = r.runStage(ctx, stages[i], nice)
			}
		})
	}
	for i := range stages {
		next <- i
	}
	close(next)
	running.Wait()
	return results
}

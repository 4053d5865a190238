package main

import (
	"log"
	"math"
	"time"
)

const (
	warmUpStep = 10 * time.Second
	// A JVM is steady when its rate has changed by less than steadyChangeMax in a step, and its compilers have taken less
	// than steadyCompilingMax of its CPU time.
	steadyChangeMax    = 0.1
	steadyCompilingMax = compilingShareMax / 2
)

// warmProducer warms up both the Java client and the server, for at least d and then until they are steady. One thread
// leaves a core to their compilers.
func (r *runner) warmProducer(s *system, protocol, address string, d time.Duration) error {
	return r.withProducer(protocol, address, []int{128}, func(threads int) error {
		for _, n := range []int{16, 1, threads, 1} {
			if _, _, _, err := r.java.send(n, d/4); err != nil {
				return err
			}
		}
		return r.untilSteady(s, threads)
	})
}

// untilSteady gives up after the time of -warm-up-max. The tables then mark the samples of a JVM that still compiles.
func (r *runner) untilSteady(s *system, threads int) error {
	var last sample
	for start := time.Now(); time.Since(start) < r.warmUpMax; {
		x, err := r.sampleSends(s, threads, warmUpStep, sample{})
		if err != nil {
			return err
		}
		log.Printf("%s: %.0f messages a second, %.0f %% of the CPU time in compilers", s.name, x.Rate, 100*x.Compiling)
		if x.Compiling < steadyCompilingMax && math.Abs(x.Rate-last.Rate) < steadyChangeMax*x.Rate {
			return nil
		}
		last = x
	}
	log.Printf("%s: not steady after %v", s.name, r.warmUpMax)
	return nil
}

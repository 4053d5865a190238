package main

import (
	"log"
	"time"

	"github.com/raftmq/raftmq/bench"
)

const (
	warmUpStep = 10 * time.Second
	// A JVM is not steady while its compilers take more than steadyCompilingMax of its CPU time.
	steadyCompilingMax = compilingShareMax / 2
)

// warmClient warms up the Java client on the system that has the first turn, unless that is a JVM, whose own warm-up
// does so. The first samples would otherwise measure the client's compilers.
func (r *runner) warmClient(first *system) error {
	if first.warmUp != nil {
		return nil
	}
	log.Printf("warming up the Java client on %s", first.name)
	defer first.leave()
	if err := r.enter(first); err != nil {
		return err
	}
	return r.warmRemoting(first)
}

// warmRemoting runs the push consumer and the producer of the 4.x protocol.
func (r *runner) warmRemoting(s *system) error {
	err := r.withProducer("sustained", s.nameServer, []int{16, e2eThreads}, func(threads int) error {
		_, _, _, err := r.java.send(threads, r.warmUp/6)
		return err
	})
	if err != nil {
		return err
	}
	return r.warmProducer(s, "remoting", s.nameServer, r.warmUp/2)
}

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

// untilSteady gives up after the time of -warm-up-max. The tables then have no figure of a compiling JVM.
func (r *runner) untilSteady(s *system, threads int) error {
	_, steady, err := bench.WarmUp(0, r.warmUpMax, func() (float64, error) {
		x, err := r.sampleSends(s, threads, min(warmUpStep, r.warmUp), sample{})
		log.Printf("%s: %.0f messages a second, %.0f %% of the CPU time in compilers", s.name, x.Rate, 100*x.Compiling)
		if x.Compiling > steadyCompilingMax {
			return 0, err
		}
		return x.Rate, err
	})
	if err == nil && !steady {
		log.Printf("%s: not steady after %v", s.name, r.warmUpMax)
	}
	return err
}

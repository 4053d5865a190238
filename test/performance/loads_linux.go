package main

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/bench"
)

// A load takes samples of length d from a system. Each sample follows a third of that time under the same load.
type load func(s *system, d time.Duration) error

func sampleOf(s bench.Stream, section string, level int) sample {
	return sample{Section: section, Level: level, Rate: s.Rate, P99: float64(s.Latency.P99) / 1000,
		Failed: float64(s.Errors) / float64(max(1, s.Messages+s.Errors))}
}

func (r *runner) bench(s *system, d time.Duration, kind string, flags ...string) (*bench.Run, error) {
	args := []string{"bench", kind, "-n", s.nameServer, "-t", kind, "--warmup", (d / 3).String(), "--duration", d.String(), "--no-progress", "-o", "json"}
	planned := 3 * d
	if kind == mixedSection {
		planned += mixedSetUp
	}
	out, err := output("", planned, r.raftmq, append(args, flags...)...)
	if err != nil {
		return nil, err
	}
	report, err := bench.ReadReport(bytes.NewReader(out))
	if err != nil {
		return nil, err
	}
	return &report.Runs[0], nil
}

// withProducer starts a Java producer, and calls use for each number of threads.
func (r *runner) withProducer(protocol, address string, threads []int, use func(threads int) error) error {
	topic := stockTopic
	if protocol == "e2e" || protocol == "sustained" { // its consumer must find no backlog
		topic = e2eTopic
	}
	err := retry(patience/2, func() error {
		_, err := r.java.ask(0, protocol, address, topic)
		return err
	})
	if err != nil {
		return err
	}
	defer r.java.ask(0, "close")
	for _, n := range threads {
		if err := use(n); err != nil {
			return err
		}
	}
	return nil
}

// stockSends completes the template for each number of threads.
func (r *runner) stockSends(s *system, d time.Duration, protocol, address string, threadCounts []int, template sample) error {
	return r.withProducer(protocol, address, threadCounts, func(threads int) error {
		if _, _, _, err := r.java.send(threads, d/3); err != nil {
			return err
		}
		x, err := r.sampleSends(s, threads, d, template)
		if err == nil {
			r.record(s, x)
		}
		return err
	})
}

// sampleSends measures the producer that runs.
func (r *runner) sampleSends(s *system, threads int, d time.Duration, x sample) (sample, error) {
	before := usageOf(s)
	acknowledged, failed, seconds, err := r.java.send(threads, d)
	if err != nil {
		return x, err
	}
	if acknowledged <= 0 {
		return x, fmt.Errorf("all %.0f sends of the Java producer failed", failed)
	}
	x.Level, x.Rate, x.Failed = threads, acknowledged/seconds, failed/(acknowledged+failed)
	x.setCost(before, usageOf(s), acknowledged)
	return x, nil
}

func (r *runner) remoting(s *system, d time.Duration) error {
	return r.stockSends(s, remotingLength*d, "remoting", s.nameServer, threadCounts, sample{Section: remotingSection})
}

// sustained runs a producer and a push consumer of the 4.x protocol.
func (r *runner) sustained(s *system, d time.Duration) error {
	return r.stockSends(s, remotingLength*d, "sustained", s.nameServer, []int{e2eThreads}, sample{Section: sustainedSection})
}

// grpcEndToEnd runs a producer and a push consumer, which its first call warms up. It must be the last load of a turn,
// because it stops raftmq: the consumer would otherwise wait for its long polls when it is closed.
func (r *runner) grpcEndToEnd(s *system, d time.Duration) error {
	return r.withProducer("e2e", s.grpc, []int{e2eThreads}, func(threads int) error {
		warmUp := d
		if !r.isGRPCWarm {
			warmUp, r.isGRPCWarm = r.warmUp/3, true
		}
		if _, _, _, err := r.java.send(threads, warmUp); err != nil {
			return err
		}
		x, err := r.sampleSends(s, threads, 2*d, sample{Section: grpcE2ESection})
		if err != nil {
			return err
		}
		r.record(s, x)
		if s.warmUp == nil {
			s.stop()
		}
		return nil
	})
}

func (r *runner) delayed(s *system, d time.Duration) (err error) {
	if err := r.startDelayLine(); err != nil {
		return err
	}
	if err := ip("rule add " + delayRule); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, ip("rule delete "+delayRule)) }()
	rtt, err := roundTrip()
	if err != nil {
		return err
	}
	if rtt < 2*oneWayDelay {
		return fmt.Errorf("the delay has no effect: a round trip takes %v", rtt)
	}
	return r.stockSends(s, d, "remoting", s.nameServer, threadCounts, sample{Section: delaySection, RoundTrip: rtt.Seconds() * 1000})
}

// steady measures latency at a low rate, for longer than the other loads because a p99 needs many messages.
func (r *runner) steady(s *system, d time.Duration) error {
	run, err := r.bench(s, d*3/2, "e2e", "--rate", strconv.Itoa(steadyRate))
	if err != nil {
		return err
	}
	r.record(s, sampleOf(run.Streams[0], sendLatencySection, steadyRate), sampleOf(run.Streams[1], latencySection, steadyRate))
	return nil
}

func (r *runner) pop(s *system, d time.Duration) error {
	endpoint, _, _ := strings.Cut(s.grpc, ";")
	run, err := r.bench(s, d, "receive", "--endpoint", endpoint, "-w", strconv.Itoa(popsInFlight))
	if err != nil {
		return err
	}
	r.record(s, sampleOf(run.Streams[1], popSection, popsInFlight), sampleOf(run.Streams[2], ackSection, popsInFlight))
	return nil
}

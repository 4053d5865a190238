package main

import (
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/bench"
)

// mixedSetUp is the time that "raftmq bench mixed" may need before and after its load.
const mixedSetUp = 5 * time.Minute

// mixed measures what the servers use under "raftmq bench mixed". Only the report says when its set-up ended, so the
// usage is read all the time, and the measured period is cut out afterwards.
func (r *runner) mixed(s *system, d time.Duration) error {
	warmUp := d / 3
	if s.warmUp != nil { // a JVM compiles again after each set-up
		warmUp = 2 * d
	}

	var run *bench.Run
	ended := make(chan error)
	go func() {
		var err error
		// The consumer groups are named, because brokers do less for the tool's own names.
		run, err = r.bench(s, d, mixedSection, "--warmup", warmUp.String(), "--rate", strconv.Itoa(r.mixedRate), "-g", mixedSection)
		ended <- err
	}()
	tick := time.NewTicker(2 * time.Second)
	defer tick.Stop()
	for all := []usage(nil); ; {
		select {
		case <-tick.C:
			all = append(all, usageOf(s))
		case err := <-ended:
			if err != nil {
				return err
			}
			from := run.Started.Add(warmUp)
			return r.recordMixed(s, run, slices.DeleteFunc(all, func(u usage) bool { return u.at.Before(from) || u.at.After(from.Add(d)) }))
		}
	}
}

func (r *runner) recordMixed(s *system, run *bench.Run, measured []usage) error {
	if len(measured) < 2 {
		return errors.New("a sample of the mixed workload must last a few seconds")
	}
	first, last := measured[0], measured[len(measured)-1]
	seconds, sent := last.at.Sub(first.at).Seconds(), run.Streams[0]
	x := sampleOf(run.Streams[1], mixedSection, 0)
	x.Failed = float64(sent.Errors+run.Unsent) / float64(max(1, sent.Messages+sent.Errors+run.Unsent))
	x.setCost(first, last, sent.Rate*seconds)
	for _, u := range measured {
		x.Memory = max(x.Memory, u.memory/(1<<20))
	}
	r.record(s, x)
	return nil
}

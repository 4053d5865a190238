package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/bench"
)

// mixedSetUp is the time that "raftmq bench mixed" may need before and after its load.
const mixedSetUp = 5 * time.Minute

// usage is what the processes of a system have used up to a time.
type usage struct {
	at                   time.Time
	cpu, compiling       float64 // µs
	memory, bytesWritten float64 // bytes
}

func usageOf(s *system) usage {
	u := usage{at: time.Now()}
	u.cpu, u.compiling = s.cpuMicros()
	for _, pid := range processes(s.name) {
		kib, _ := strconv.ParseFloat(find(fmt.Sprintf("/proc/%d/status", pid), `RssAnon:\s*(\d+)`), 64) // 0 if it has ended
		written, _ := strconv.ParseFloat(find(fmt.Sprintf("/proc/%d/io", pid), `\nwrite_bytes: (\d+)`), 64)
		u.memory, u.bytesWritten = u.memory+kib*1024, u.bytesWritten+written
	}
	return u
}

// mixed measures what the servers use under "raftmq bench mixed". Only the report says when its set-up ended, so the
// usage is read every second, and the measured period is cut out afterwards.
func (r *runner) mixed(s *system, d time.Duration) error {
	var run *bench.Run
	ended := make(chan error)
	go func() {
		var err error
		run, err = r.bench(s, d, mixedSection, "-g", mixedSection) // brokers do less for the tool's own names
		ended <- err
	}()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for all := []usage(nil); ; {
		select {
		case <-tick.C:
			all = append(all, usageOf(s))
		case err := <-ended:
			if err != nil {
				return err
			}
			from := run.Started.Add(d / 3)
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
	x.Cores, x.Compiling = (last.cpu-first.cpu)/1e6/seconds, (last.compiling-first.compiling)/max(1, last.cpu-first.cpu)
	x.Written = (last.bytesWritten - first.bytesWritten) / (1 << 20) / seconds
	for _, u := range measured {
		x.Memory = max(x.Memory, u.memory/(1<<20))
	}
	return r.record(s, x)
}

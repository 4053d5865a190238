package bench

import (
	"context"
	"fmt"
	runtimemetrics "runtime/metrics"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

// pauseProbe is the interval of the timer whose delays reveal the pauses of the tool.
const pauseProbe = 10 * time.Millisecond

// Interference is what the tool and its machine added to the latencies of a run, after the warm-up.
type Interference struct {
	// Pauses are the delays of a timer that does not depend on the cluster. Any response may have waited as long.
	Pauses      Latency `json:"pauses"`
	Collections int64   `json:"garbage_collections"`
	// Busy is the share of the machine's CPU time that was not idle, and Stolen the share that a hypervisor gave to
	// other virtual machines. Both are 0 if the operating system does not report them.
	Busy   float64 `json:"machine_busy_share"`
	Stolen float64 `json:"stolen_share"`
}

// machineTime is the CPU time of the whole machine since its start, in seconds.
type machineTime struct{ total, idle, stolen float64 }

// watchInterference measures from the end of the warm-up until ctx ends.
func (r *running) watchInterference(ctx context.Context) {
	if !wait.Sleep(ctx, r.settings.Warmup.Duration) {
		return
	}
	collected, before := collections(), readMachineTime()
	found := &Interference{Pauses: measurePauses(ctx, r.clock)}
	found.Collections = collections() - collected
	if after := readMachineTime(); after.total > before.total {
		total := after.total - before.total
		found.Busy, found.Stolen = round(1-(after.idle-before.idle)/total, 3), round((after.stolen-before.stolen)/total, 3)
	}
	r.run.Tool.Interference = found
}

// measurePauses keeps a fixed schedule, as an open loop does, so that a long pause counts for every probe that it
// delays.
func measurePauses(ctx context.Context, clock func() time.Duration) Latency {
	delays := NewHistogram()
	for due := clock() + pauseProbe; wait.Sleep(ctx, due-clock()); {
		for now := clock(); due <= now; due += pauseProbe {
			delays.Record(now - due)
		}
	}
	return delays.Summary()
}

func collections() int64 {
	samples := []runtimemetrics.Sample{{Name: "/gc/cycles/total:gc-cycles"}}
	runtimemetrics.Read(samples)
	return int64(samples[0].Value.Uint64())
}

func (i *Interference) text() string {
	text := fmt.Sprintf("the tool paused for p99 %s, max %s; garbage collections %d", micros(i.Pauses.P99), micros(i.Pauses.Max), i.Collections)
	if i.Busy > 0 {
		text += fmt.Sprintf("; its machine's CPU was %.0f%% busy and %.1f%% stolen", 100*i.Busy, 100*i.Stolen)
	}
	return text
}

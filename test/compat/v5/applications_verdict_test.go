package v5

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"
)

// These times are those of docs/grpc.md.
const (
	unorderedLease = time.Minute
	orderedLease   = 3 * time.Minute
	retryDelayMin  = time.Second
)

// clockSlack covers the rounding of the drivers' clocks and timers.
const clockSlack = 5 * time.Millisecond

// The kinds of faults.
const (
	faultMissing    = "missing"
	faultReordered  = "reordered"
	faultDuplicate  = "duplicate"
	faultEarlyRetry = "early-retry"
	faultLag        = "lag"
)

// verdict is the result of a row.
type verdict struct {
	longestWait time.Duration       // until a job began, from when it was stored and its predecessor in the order was done
	repeated    int                 // runs of jobs that had succeeded, whether the manual allows them or not
	lastEnd     time.Time           // of all runs that have begun
	faults      map[string][]string // descriptions by kind
}

func (v *verdict) add(kind, format string, args ...any) {
	v.faults[kind] = append(v.faults[kind], fmt.Sprintf(format, args...))
}

func (v *verdict) report(t *testing.T) {
	for kind, all := range v.faults {
		t.Errorf("%d %s, such as: %s", len(all), kind, strings.Join(all[:min(len(all), 3)], "; "))
	}
}

// cells returns the figures for the table. v may be nil.
func (v *verdict) cells() string {
	if v == nil {
		return "-\t-\tnot run"
	}
	var faults []string
	for _, kind := range slices.Sorted(maps.Keys(v.faults)) {
		faults = append(faults, fmt.Sprint(len(v.faults[kind]), " ", kind))
	}
	return fmt.Sprintf("%.0f s\t%d\t%s", v.longestWait.Seconds(), v.repeated, strings.Join(faults, ", "))
}

// jobRun is one call of a listener.
type jobRun struct {
	instance int
	began    time.Time
	fails    bool
}

// runsByBody returns the runs of each job, the earliest first.
func (a *app) runsByBody() map[string][]jobRun {
	runs := map[string][]jobRun{}
	for i, d := range a.instances {
		for _, m := range d.got(a.name) {
			runs[m.Body] = append(runs[m.Body], jobRun{i, time.UnixMilli(m.At), m.Fails})
		}
	}
	for _, ofJob := range runs {
		slices.SortFunc(ofJob, func(a, b jobRun) int { return a.began.Compare(b.began) })
	}
	return runs
}

// judge compares what the instances have done so far with what was sent.
func (a *app) judge() *verdict {
	v := &verdict{faults: map[string][]string{}}
	runsByBody := a.runsByBody()
	busyUntil := map[int]time.Time{} // by key, if ordered: the end of the last run of the previous step
	var returned time.Time
	if a.event == outage { // clients connect again after random pauses, which say nothing about the server
		returned = a.link.connectedSince()
	}

	for _, j := range a.sent {
		runs := runsByBody[j.body()]
		if !slices.ContainsFunc(runs, func(r jobRun) bool { return !r.fails }) {
			v.add(faultMissing, "%q after %d runs", j.body(), len(runs))
			continue
		}

		began := runs[0].began
		v.longestWait = max(v.longestWait, min(began.Sub(j.stored), began.Sub(busyUntil[j.key]), began.Sub(returned)))
		if early := busyUntil[j.key].Sub(began); early > clockSlack {
			v.add(faultReordered, "%q began %v before the previous step had ended", j.body(), early)
		}
		end := runs[len(runs)-1].began.Add(j.takes)
		if end.After(v.lastEnd) {
			v.lastEnd = end
		}
		if a.order == ordered {
			busyUntil[j.key] = end
		}

		for i, again := range runs[1:] {
			a.judgeRepetition(v, j, runs[i], again)
		}
	}
	return v
}

// judgeRepetition checks that the manual allows a job to run again.
func (a *app) judgeRepetition(v *verdict, j job, before, again jobRun) {
	if !before.fails {
		v.repeated++
	}
	lease := unorderedLease
	if a.order == ordered {
		lease = orderedLease
	}

	pause := again.began.Sub(before.began)
	reportedBy := before.began.Add(j.takes + *requestTimeout)
	switch {
	case before.instance != again.instance && reportedBy.After(a.shutDown): // the old instance may have left without reporting the outcome
	case before.fails:
		if pause < retryDelayMin/2 && a.event != upgrade { // the release before an upgrade may have other delays
			v.add(faultEarlyRetry, "%q after %v", j.body(), pause)
		}
	case a.event == noEvent || again.began.Sub(j.sent) < lease: // only an event lets a lease run out
		v.add(faultDuplicate, "%q after %v", j.body(), pause)
	}
}

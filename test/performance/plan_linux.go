package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/bench"
)

// failuresMax is how often a system's start, or one of its loads, may fail in a row before it is left out.
const failuresMax = 2

type runner struct {
	*options
	work           string
	java           javaClient
	startDelayLine func() error
	results        *json.Encoder
	round          int
	checkIdle      func(time.Duration) error // see requireIdle
	isGRPCWarm     bool
	taken          []sample // in the current turn
}

// turn is what one system does in a round.
type turn struct {
	system        *system
	loads         []load
	startFailures int
	loadFailures  []int
}

func newTurn(s *system, loads ...load) *turn {
	return &turn{system: s, loads: loads, loadFailures: make([]int, len(loads))}
}

// plan returns the three parts of a run. Each ends before the next begins, so a time limit cuts the later ones. The
// first begins with RocketMQ, whose warm-up saves the Java client one of its own. The mixed workload is last, because
// RocketMQ keeps its topics.
func (r *runner) plan() (first, second, mixed []*turn) {
	replicated := r.rocketMQSystem(rocketMQSync, "replicated.sh", 22100, "SYNC_FLUSH")
	unflushed := r.rocketMQSystem(rocketMQAsync, "replicated.sh", 22400, "ASYNC_FLUSH")
	for _, s := range []*system{unflushed, replicated} {
		first = append(first, newTurn(s, r.steady, r.sustained, r.remoting))
		second = append(second, newTurn(s, r.delayed))
	}
	mixed = append(mixed, newTurn(replicated, r.mixed))
	if r.withProxy {
		second = append(second, newTurn(r.proxySystem(r.rocketMQSystem(rocketMQSingle, "single.sh", 22000), 22200), r.grpcEndToEnd))
	}

	ours := []*system{r.raftmqSystem(raftmq, r.raftmq)}
	if r.baseline != "" {
		ours = append(ours, r.raftmqSystem(baseline, r.baseline))
	}
	for _, s := range ours {
		first = append(first, newTurn(s, r.steady, r.sustained, r.remoting))
		second = append(second, newTurn(s, r.delayed, r.pop, r.grpcEndToEnd))
		mixed = append(mixed, newTurn(s, r.mixed))
	}
	return first, second, mixed
}

func runPlan(o *options, work string) error {
	only, err := regexp.Compile(o.only)
	if err != nil {
		return err
	}
	setting, err := describeSetting(o)
	if err != nil {
		return err
	}
	file, err := os.Create(filepath.Join(o.tools, resultsFile))
	if err != nil {
		return err
	}
	defer file.Close()
	r := &runner{options: o, work: work, java: javaClient{tools: o.tools, home: work}, startDelayLine: sync.OnceValue(startDelayLine),
		results: json.NewEncoder(io.MultiWriter(file, os.Stderr)), checkIdle: requireIdle}
	if o.allowBusy {
		r.checkIdle = func(d time.Duration) error {
			if err := requireIdle(d); err != nil {
				log.Printf("ignored: %v", err)
			}
			return nil
		}
	}
	if err := r.results.Encode(setting); err != nil {
		return err
	}

	first, second, mixed := r.plan()
	return r.runParts(selected(first, only), selected(second, only), selected(mixed, only))
}

// selected returns the turns of the systems whose names match.
func selected(turns []*turn, only *regexp.Regexp) []*turn {
	return slices.DeleteFunc(turns, func(t *turn) bool { return !only.MatchString(t.system.name) })
}

func (r *runner) runParts(first, second, mixed []*turn) error {
	if r.rounds > 0 && len(first) > 0 {
		if err := r.warmClient(first[0].system); err != nil {
			return err
		}
	}
	if err := r.runRounds(first, r.rounds, r.each); err != nil {
		return err
	}
	if err := r.runRounds(second, r.rounds, r.each); err != nil {
		return err
	}
	return r.runRounds(mixed, r.mixedRounds, r.mixedEach)
}

func (r *runner) runRounds(turns []*turn, rounds int, d time.Duration) error {
	for round := range rounds {
		r.round++
		for _, t := range bench.Turns(round, turns) {
			if err := r.takeUndisturbed(func() { r.take(t, d) }); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *runner) take(t *turn, d time.Duration) {
	s := t.system
	log.Printf("round %d: %s", r.round, s.name)
	defer s.leave()
	if r.attempt(s, &t.startFailures, func() error { return r.enter(s) }) {
		for i, load := range t.loads {
			r.attempt(s, &t.loadFailures[i], func() error { return load(s, d) })
		}
	}
}

// attempt runs a step unless it has failed too often, and reports whether it succeeded.
func (r *runner) attempt(s *system, failures *int, step func() error) bool {
	if *failures >= failuresMax {
		return false
	}
	if err := step(); err != nil {
		*failures++
		log.Printf("FAILED: %s: %v", s.name, err)
		r.record(s, sample{Section: failureSection})
		return false
	}
	*failures = 0
	return true
}

func (r *runner) record(s *system, samples ...sample) {
	for _, x := range samples {
		x.System, x.Round = s.name, r.round
		r.taken = append(r.taken, x)
	}
}

func describeSetting(o *options) (s setting, err error) {
	s = setting{Peers: o.peers, Flags: o.planFlags(), Unchecked: o.allowBusy,
		Machine: fmt.Sprintf("%d cores (%s), Linux %s", runtime.NumCPU(), find("/proc/cpuinfo", `model name\s*: (.*)`),
			find("/proc/sys/kernel/osrelease", `(\d+\.\d+)`))}
	if s.Version, err = version(o.raftmq); err == nil && o.baseline != "" {
		s.Baseline, err = version(o.baseline)
	}
	return s, err
}

// planFlags returns the flags that repeat this run's plan.
func (o *options) planFlags() string {
	return fmt.Sprintf("-rounds %d -each %v -warm-up %v -warm-up-max %v -mixed-rounds %d -mixed-each %v -mixed-rate %d",
		o.rounds, o.each, o.warmUp, o.warmUpMax, o.mixedRounds, o.mixedEach, o.mixedRate)
}

// version returns a program's release and commit.
func version(program string) (string, error) {
	out, err := output("", 0, program, "version")
	release, rest, _ := strings.Cut(string(out), "\n")
	release, _, _ = strings.Cut(release, " (")
	commit, _, _ := strings.Cut(strings.TrimSpace(rest), ",")
	return fmt.Sprintf("%s (%s)", release, commit), err
}

// find returns the first submatch of a pattern in a file.
func find(file, pattern string) string {
	text, _ := os.ReadFile(file)
	if match := regexp.MustCompile(pattern).FindSubmatch(text); match != nil {
		return string(match[1])
	}
	return "unknown"
}

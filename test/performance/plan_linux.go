package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"regexp"
	"runtime"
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

// plan returns the three parts of a run. Each ends before the next begins, so a time limit cuts the later ones. Each
// begins with RocketMQ, whose warm-up is also that of the Java client. The mixed workload is last, because RocketMQ
// keeps its topics.
func (r *runner) plan() (first, second, mixed []*turn) {
	ours := r.raftmqSystem(raftmq, r.raftmq, 3)
	single := r.rocketMQSystem(rocketMQSingle, "single.sh", 22000, r.warmUp)
	replicated := r.rocketMQSystem(rocketMQSync, "replicated.sh", 22100, r.warmUp*4/3, "SYNC_FLUSH")
	unflushed := r.rocketMQSystem(rocketMQAsync, "replicated.sh", 22400, r.warmUp*4/3, "ASYNC_FLUSH")
	first = []*turn{newTurn(single, r.steady, r.remoting), newTurn(unflushed, r.remoting), newTurn(replicated, r.steady, r.remoting),
		newTurn(ours, r.steady, r.remoting, r.pop)}
	mixed = []*turn{newTurn(single, r.mixed), newTurn(replicated, r.mixed), newTurn(ours, r.mixed)}
	if r.withProxy {
		second = append(second, newTurn(r.proxySystem(single, 22200), r.grpc, r.grpcEndToEnd))
	}
	if r.baseline != "" {
		other := r.raftmqSystem(baseline, r.baseline, 3)
		first = append(first, newTurn(other, r.steady, r.remoting, r.pop))
		second = append(second, newTurn(other, r.grpc, r.grpcEndToEnd))
		mixed = append(mixed, newTurn(other, r.mixed))
	}
	return first, append(second,
		newTurn(single, r.delayed, r.curve),
		newTurn(replicated, r.delayed, r.generator, r.curve),
		newTurn(ours, r.grpc, r.grpcEndToEnd, r.delayed, r.generator, r.curve),
		newTurn(r.raftmqSystem(raftmqOneGroup, r.raftmq, 1), r.generator),
		newTurn(jetStreamSystem(jetStreamSync, "always"), r.publish),
		newTurn(r.raftmqSystem(raftmqAsync, r.raftmq, 3), r.generator),
		newTurn(jetStreamSystem(jetStream, "2m"), r.publish),
	), mixed
}

// sustainedPlan returns the turns of a run with -sustained. The first one also warms up the Java clients.
func (r *runner) sustainedPlan() []*turn {
	ours := r.raftmqSystem(raftmq, r.raftmq, 3)
	warmOnce := sync.OnceValue(func() error { return r.warmProducer(ours, "sustained", ours.nameServer, r.warmUp) })
	warmUp := func(*system, time.Duration) error { return warmOnce() }

	turns := []*turn{newTurn(ours, warmUp, r.sustained)}
	if r.baseline != "" {
		turns = append(turns, newTurn(r.raftmqSystem(baseline, r.baseline, 3), r.sustained))
	}
	return turns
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
	file, err := os.Create(o.resultsFile())
	if err != nil {
		return err
	}
	defer file.Close()
	r := &runner{options: o, work: work, java: javaClient{tools: o.tools, home: work}, startDelayLine: sync.OnceValue(startDelayLine),
		results: json.NewEncoder(io.MultiWriter(file, os.Stderr))}
	if err := r.results.Encode(setting); err != nil {
		return err
	}

	if o.isSustained {
		r.runRounds(r.sustainedPlan(), only, o.rounds, o.each)
		return nil
	}
	first, second, mixed := r.plan()
	r.runRounds(first, only, o.rounds, o.each)
	r.runRounds(second, only, o.rounds, o.each*2/3)
	r.runRounds(mixed, only, o.mixedRounds, o.mixedEach)
	return nil
}

func (r *runner) runRounds(turns []*turn, only *regexp.Regexp, rounds int, d time.Duration) {
	for round := range rounds {
		r.round++
		for _, t := range bench.Turns(round, turns) {
			if only.MatchString(t.system.name) {
				r.take(t, d)
			}
		}
	}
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
		log.Printf("FAILED: %s: %v", s.name, errors.Join(err, r.record(s, sample{Section: failureSection})))
		return false
	}
	*failures = 0
	return true
}

func (r *runner) record(s *system, samples ...sample) error {
	for _, x := range samples {
		x.System, x.Round = s.name, r.round
		if err := r.results.Encode(x); err != nil {
			return err
		}
	}
	return nil
}

func describeSetting(o *options) (s setting, err error) {
	s = setting{Peers: o.peers, Flags: o.planFlags(), LoadBefore: find("/proc/loadavg", `(\S+)`),
		Machine: fmt.Sprintf("%d cores (%s), Linux %s", runtime.NumCPU(), find("/proc/cpuinfo", `model name\s*: (.*)`),
			find("/proc/sys/kernel/osrelease", `(\d+\.\d+)`))}
	if s.Version, err = version(o.raftmq); err == nil && o.baseline != "" {
		s.Baseline, err = version(o.baseline)
	}
	return s, err
}

// planFlags returns the flags that repeat this run's plan.
func (o *options) planFlags() string {
	flags := fmt.Sprintf("-rounds %d -each %v -warm-up %v -warm-up-max %v", o.rounds, o.each, o.warmUp, o.warmUpMax)
	if o.isSustained {
		return "-sustained " + flags
	}
	return fmt.Sprintf("%s -mixed-rounds %d -mixed-each %v -mixed-rate %d", flags, o.mixedRounds, o.mixedEach, o.mixedRate)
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

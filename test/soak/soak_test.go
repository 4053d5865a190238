//go:build linux

package soak

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/test/cluster"
	"github.com/raftmq/raftmq/test/harness"
)

var (
	length      = flag.Duration("length", 0, "how long to take steps; every step is taken at least once")
	stepNames   = flag.String("steps", "", "take only these steps, separated by commas, and do not judge growth")
	clientNames = flag.String("clients", "java,go,go-proxy,java-grpc,java-grpc-proxy", "the clients, separated by commas")
	seed        = flag.Uint64("seed", 1, "chooses the order of the steps, their machines and their lengths")
	from        = flag.String("from", "", "absolute path of the program that runs until the upgrade; default: the program under test")
	out         = flag.String("out", "", "absolute path of the directory for the report, the picture and the logs; default: a new temporary one")
	patience    = flag.Duration("patience", 5*time.Minute, "how long a message may wait, and the cluster may take to heal")
)

const (
	// calm is the time from a healed cluster to the next step.
	calm = 15 * time.Second
	// lastChecks is the time in which the last open transactions are checked. Their rollback has no event to wait for.
	lastChecks = 40 * time.Second
	// watchMin is the shortest time over which growth is judged. The tail caches need about four minutes to fill.
	watchMin = 10 * time.Minute
)

func isAskedFor() bool { return *length > 0 || *stepNames != "" }

func TestMain(m *testing.M) {
	flag.Parse()
	if !isAskedFor() {
		os.Exit(m.Run())
	}

	if cluster.RunDir() == "" { // inside the namespaces, nothing can be downloaded
		modules := exec.Command("go", "list", "-deps", "../../cmd/raftmq")
		modules.Stderr = os.Stderr
		if err := errors.Join(modules.Run(), buildClients(strings.Split(*clientNames, ","))); err != nil {
			log.Fatal(err)
		}
	}
	code := cluster.Main(m)
	harness.Clean()
	os.Exit(code)
}

// run is a site with its clients, and what has happened to them.
type run struct {
	*site
	random  *rand.Rand
	journal *journal
	drivers map[string]*harness.Driver // by client
	taken   []period
	resizes int
	growth  string // the table of the gauges
}

func TestSoak(t *testing.T) {
	if !isAskedFor() {
		t.Skip("needs -length or -steps; scripts/soak.sh runs it")
	}
	named := namedSteps(t)
	r := startRun(t)
	defer r.report()

	rememberGroup := r.forgetGroup()
	sending, stopSending := context.WithCancel(t.Context())
	defer stopSending()
	producers := r.produce(sending)
	r.heal()

	for _, s := range named {
		r.take(s)
	}
	if len(named) == 0 {
		r.followSchedule()
	}

	r.logf("the producers stop, and the forgotten consumer group returns")
	stopSending()
	rememberGroup()
	missing := harness.Retry(*patience, func() error {
		if producers.Err() == nil {
			return errors.New("a producer gets no acknowledgement")
		}
		return r.journal.missing()
	})
	wait.Sleep(t.Context(), lastChecks)
	harness.Must(t, errors.Join(missing, r.journal.broken(*patience)))
	r.awaitHealthy()
}

func namedSteps(t *testing.T) (named []step) {
	all := slices.Concat([]step{upgrade}, restarting, sparing)
	for name := range strings.FieldsSeq(strings.ReplaceAll(*stepNames, ",", " ")) {
		i := slices.IndexFunc(all, func(s step) bool { return s.name == name })
		if i < 0 {
			t.Fatalf("-steps: there is no step %q", name)
		}
		named = append(named, all[i])
	}
	return named
}

// startRun starts the cluster and the consumers.
func startRun(t *testing.T) *run {
	if *out == "" {
		dir, err := os.MkdirTemp("", "raftmq-soak-")
		harness.Must(t, err)
		*out = dir
	}
	harness.Must(t, os.MkdirAll(*out, 0o755))
	t.Logf("the results go to %s", *out)

	names := strings.Split(*clientNames, ",")
	r := &run{
		site:    startSite(t),
		random:  rand.New(rand.NewPCG(*seed, 0)),
		journal: newJournal(names),
		drivers: map[string]*harness.Driver{},
	}
	for _, name := range names {
		r.startDriver(name)
	}
	for _, s := range r.journal.streams {
		r.createStream(s)
		r.consume(s, s.name())
	}
	return r
}

// followSchedule upgrades, and takes all steps in random rounds. The last third spares the processes (invariant 3).
func (r *run) followSchedule() {
	r.take(upgrade)
	r.takeRounds(restarting, slices.Concat(restarting, sparing), *length*2/3)

	end := r.journal.now() + max(*length/3, watchMin)
	table, err := r.watchGauges(func() { r.takeRounds(sparing, sparing, end) }).judge()
	r.growth = table
	if err = errors.Join(err, r.journal.judgeRedeliveries()); err != nil {
		r.t.Error(err)
	}
	if removed, _ := r.logBytes(); removed == 0 {
		r.t.Error("the log has not turned over: run for longer, or with more clients")
	}
}

// takeRounds takes all of the first steps, and then rounds of the further ones until a time of the run.
func (r *run) takeRounds(first, further []step, end time.Duration) {
	for _, i := range r.random.Perm(len(first)) {
		r.take(first[i])
	}
	for {
		for _, i := range r.random.Perm(len(further)) {
			if r.journal.now() >= end {
				return
			}
			r.take(further[i])
		}
	}
}

func (r *run) take(s step) {
	r.logf("%s", s.name)
	began := r.journal.now()
	s.take(r)
	r.taken = append(r.taken, period{name: s.name, from: began, to: r.journal.now()})
	r.logf("  over")
	r.heal()
}

// heal waits until the cluster is healthy and all streams flow. It shows the first broken promise at once.
func (r *run) heal() {
	since := r.journal.now()
	r.awaitHealthy()
	left := since + *patience - r.journal.now()
	harness.Must(r.t, harness.Retry(left, func() error { return r.journal.flowsSince(since) }))
	r.logf("  healthy")

	if err := r.journal.broken(*patience); err != nil && !r.t.Failed() {
		r.t.Error(err)
	}
	wait.Sleep(r.t.Context(), calm)
}

func (r *run) logf(format string, args ...any) {
	fmt.Fprintln(r.t.Output(), time.Now().Format(time.TimeOnly), fmt.Sprintf(format, args...))
}

// report writes the report and the picture, also of a run that has failed.
func (r *run) report() {
	verdict := "passed"
	if r.t.Failed() {
		verdict = "FAILED"
	}
	removed, kept := r.logBytes()
	text := fmt.Sprintf("Seed %d %s after %v and %d steps. Each node has removed %d MiB of log, and keeps about %d MiB.\n\n",
		*seed, verdict, r.journal.now().Round(time.Second), len(r.taken), removed>>20, kept>>20)
	text += fmt.Sprintf("%s\nWaits of over a minute:\n\n%s\n%s", r.journal.table(), cmp.Or(r.journal.longWaits(r.taken), "none\n"), r.growth)

	r.t.Log(text)
	harness.WriteFile(r.t, *out, "report.md", text)
	harness.WriteFile(r.t, *out, "soak.svg", string(r.journal.picture(r.taken)))
}

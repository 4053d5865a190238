package v5

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"
)

var (
	withApplications = flag.Bool("applications", false, "start no cluster but those of TestApplications, which -run must select")
	compareWith      = flag.String("compare", "", `releases whose figures TestApplications prints too, with commas: "last", commits or absolute paths of programs`)
	upgradeFrom      = flag.String("upgrade-from", "last", "the release with which the upgrades of TestApplications begin, named as for -compare")
)

const (
	// leadTime is how long the applications work before their event.
	leadTime = 4 * time.Second
	// lossTime is how long answers are lost before a connection is reset.
	lossTime = time.Second
	// outageTime is short enough for an instance to stay live.
	outageTime = 18 * time.Second
	// catchUpTime is how long an application may take after its event.
	catchUpTime = orderedLease + 2*time.Minute
)

// TestApplications runs all rows side by side, and prints their figures.
func TestApplications(t *testing.T) {
	if !*withApplications {
		t.Skip("needs -applications")
	}
	for _, r := range rows {
		build(t, r.client)
	}
	beforeUpgrade := releasedProgram(t, *upgradeFrom)

	header := "APPLICATION"
	var columns [][]*verdict
	measure := func(name, binary string) {
		t.Run(name, func(t *testing.T) {
			columns = append(columns, runRows(t, binary, beforeUpgrade))
			header += "\t" + name + ": WAIT\tREPEATED\tFAULTS"
		})
	}
	measure("now", cluster.binary)
	for release := range strings.FieldsSeq(strings.ReplaceAll(*compareWith, ",", " ")) {
		measure(filepath.Base(release), releasedProgram(t, release))
	}

	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', 0)
	defer table.Flush()
	fmt.Fprintln(table, header)
	for i, r := range rows {
		fmt.Fprint(table, r)
		for _, column := range columns {
			fmt.Fprint(table, "\t", column[i].cells())
		}
		fmt.Fprintln(table)
	}
}

// runRows returns the verdict of each row for a program, or nil where a row did not get that far. Only the faults of
// the program under test fail the test.
func runRows(t *testing.T, binary, beforeUpgrade string) []*verdict {
	calm := startSite(t, 0, binary)
	killed := startSite(t, 1, binary)
	upgraded := startSite(t, 2, beforeUpgrade)

	verdicts := make([]*verdict, len(rows))
	starting := make(chan struct{}, 3) // a client needs much more CPU to start than to work
	var started, working, disturbed, ended sync.WaitGroup
	started.Add(len(rows))
	working.Add(len(rows))
	disturbed.Add(1)
	for i, r := range rows {
		a := &app{row: r, site: calm, name: fmt.Sprint("row-", i)}
		switch r.event {
		case killedEndpoint:
			a.site = killed
		case upgrade:
			a.site = upgraded
		}
		ended.Go(func() {
			hasStarted := sync.OnceFunc(started.Done)
			isWorking := sync.OnceFunc(working.Done)
			defer hasStarted() // also if the row fails or is not selected
			defer isWorking()
			meet := func(arrive func(), all *sync.WaitGroup) {
				arrive()
				if a.site != calm { // the others have events of their own, and spread the load by not waiting
					all.Wait()
				}
			}
			t.Run(r.String(), func(t *testing.T) {
				a.start(t, starting)
				meet(hasStarted, &started)

				a.send(t, r.wave(0))
				<-time.After(leadTime)
				meet(isWorking, &working)

				a.undergoEvent(t, disturbed.Wait)
				a.send(t, r.wave(2))

				verdicts[i] = a.awaitVerdict()
				if binary == cluster.binary {
					verdicts[i].report(t)
				}
			})
		})
	}

	defer ended.Wait()
	defer disturbed.Done()
	working.Wait()
	killed.killFirstNode()
	upgraded.upgradeTo(t, binary)
	return verdicts
}

// app is the application of a row while it runs.
type app struct {
	row
	site *site
	name string // of its topic and its consumer group
	link *link

	instances []*driver // the second is that of a deployment
	sent      []job
	shutDown  time.Time // when the first instance was told to; zero if never
}

// start waits for a place in turns, and returns when the first instance consumes from every broker group.
func (a *app) start(t *testing.T, turns chan struct{}) {
	turns <- struct{}{}
	endTurn := sync.OnceFunc(func() { <-turns })
	defer endTurn()
	a.site.repeat(t, "topic", "create", a.name, "--queues", fmt.Sprint(siteQueues))
	a.site.repeat(t, "group", "create", a.name, "--start", "first", fmt.Sprint("--ordered=", a.order == ordered))
	a.link = startLink(t, a.site.endpointsFor(a.row))
	a.addInstance(t)
	endTurn()

	var greetings []job
	for key := range siteGroups {
		greetings = append(greetings, job{key: key, step: -1})
	}
	a.site.produce(t, a.name, greetings)
	eventually(t, func() error {
		if got := a.instances[0].got(a.name); len(got) < len(greetings) {
			return fmt.Errorf("the instance has got %d of %d first messages", len(got), len(greetings))
		}
		return nil
	})
}

func (a *app) addInstance(t *testing.T) {
	trust := "GRPC_DEFAULT_SSL_ROOTS_FILE_PATH=" + filepath.Join(a.site.dir, "tls", "ca.pem")
	endpoint := a.link.address
	if a.client == "node" { // Node refuses the IP address that grpc-js would send as the server name of TLS
		endpoint = strings.Replace(endpoint, "127.0.0.1", "localhost", 1)
	}
	d := ownDriver(t, a.client, endpoint, application, "DRIVER_TLS=1", trust)
	t.Cleanup(d.kill)
	a.instances = append(a.instances, d)
	eventually(t, func() error { // on a busy machine, the first request of a process can time out
		_, err := d.ask("push", o{"group": a.name, "topic": a.name, "filter": "*", "listeners": a.listeners, "synchronous": a.isSynchronous()})
		return err
	})
}

func (a *app) send(t *testing.T, jobs []job) {
	began := time.Now()
	a.site.produce(t, a.name, jobs)
	for _, j := range jobs {
		j.sent = began
		j.stored = time.Now()
		a.sent = append(a.sent, j)
	}
}

// undergoEvent sends the second wave while the event happens. awaitNodes returns when the nodes, which several rows
// share, have been killed or upgraded.
func (a *app) undergoEvent(t *testing.T, awaitNodes func()) {
	wave := a.wave(1)
	switch a.event {
	case noEvent:
		a.send(t, wave)
	case deployment:
		a.addInstance(t)
		a.send(t, wave)
		a.shutDown = time.Now()
		a.instances[0].must(t, "stop", o{"group": a.name})
	case brokenConnection:
		a.link.losesAnswers.Store(true)
		a.send(t, wave)
		<-time.After(lossTime)
		a.link.reset()
	case outage:
		a.link.isDown.Store(true)
		a.link.reset()
		time.AfterFunc(outageTime, func() { a.link.isDown.Store(false) })
		a.send(t, wave)
	case killedEndpoint, upgrade:
		a.send(t, wave)
		awaitNodes()
	}
}

// awaitVerdict waits until every job is done and acknowledged, so that none can come again.
func (a *app) awaitVerdict() *verdict {
	tick := time.NewTicker(5 * time.Second)
	defer tick.Stop()
	for deadline := time.Now().Add(catchUpTime); time.Now().Before(deadline); <-tick.C {
		v := a.judge()
		if len(v.faults[faultMissing]) == 0 && time.Now().After(v.lastEnd) && a.site.checkNoLag(a.name) == nil {
			return a.judge()
		}
	}

	v := a.judge()
	if err := a.site.checkNoLag(a.name); err != nil {
		v.add(faultLag, "%v", err)
	}
	return v
}

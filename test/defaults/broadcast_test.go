package defaults

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

var manyInstances = flag.Int("instances", 0, "number of Go push consumers whose cost TestBroadcasting measures")

const news = "news" // the topic and the consumer group

// audience is a consumer group that broadcasts. Each instance is a row.
type audience struct {
	*cluster
	sender    *row
	instances []*row
	byName    sync.Map
}

func (a *audience) join(clients *harness.Driver, do string) {
	r := newRow(&row{do: do, cluster: a.cluster, clients: clients, serial: len(a.instances)}, news)
	a.byName.Store(fmt.Sprint(news, "/", r.serial+1), r)
	r.start("*", "all")
	harness.Must(a.t, r.err)
	a.instances = append(a.instances, r)
}

// send owes a message in each queue to the instances that run.
func (a *audience) send() {
	bodies := a.sender.send(oldTag, "all")
	harness.Must(a.t, a.sender.err)
	for _, r := range a.instances {
		if len(r.running) > 0 {
			r.owed = append(r.owed, bodies...)
		}
	}
}

// settle waits until every instance has all that it is owed, and the brokers list the given number without lag.
func (a *audience) settle(listed int) {
	harness.Must(a.t, eventually(func() error {
		for _, r := range a.instances {
			if missing := r.missing(r.owed); len(missing) > 0 {
				return fmt.Errorf("instance %d lacks %v", r.serial, missing)
			}
		}
		var d struct {
			Lag       int64
			Instances protocol.GroupInstances
		}
		if err := a.run(&d, "group", "describe", news); err != nil || d.Lag > 0 || len(d.Instances.Lags) != listed {
			return fmt.Errorf("the consumer group is %+v (%v), want %d instances without lag", d, err, listed)
		}
		return nil
	}))
}

func TestBroadcasting(t *testing.T) {
	if *javaVersion == "" {
		t.Skip("needs -java VERSION")
	}
	if os.Getenv(isolated) == "" {
		runIsolated(t, []*row{{grpc: "Java"}, {grpc: "Go"}, {grpc: "Python"}})
		return
	}
	a := &audience{cluster: startCluster(t)}
	deliver := func(m harness.Delivery) {
		r, _ := a.byName.Load(m.Group)
		r.(*row).deliver(m)
	}
	harness.Must(a.t, a.retry("topic", "create", news))
	harness.Must(a.t, a.retry("group", "create", news, "--message-model", "broadcasting"))
	a.sender = newRow(&row{producer: startDriver(t, deliver, "compat-java.sh", *javaVersion, a.nameServer(), "driver")}, news)
	drivers := map[string]*harness.Driver{}
	for _, language := range []string{"java", "go", "python"} {
		drivers[language] = startDriver(t, deliver, "compat-v5.sh", language, a.proxy())
		for _, do := range []string{"push", "push", "simple"} {
			a.send()
			a.join(drivers[language], do)
		}
	}
	a.aim((*cluster).kill)
	a.send()
	a.strike()
	a.send()
	a.settle(len(a.instances))
	for _, r := range a.instances {
		r.stop(r.instance())
		harness.Must(a.t, r.err)
		got := len(a.sender.sent) - len(r.missing(a.sender.sent))
		t.Logf("instance %d (%s) got %d messages", r.serial, r.do, got)
		if got != len(r.owed) {
			t.Errorf("only %d were sent after it joined", len(r.owed))
		}
	}
	a.send()
	a.settle(0)
	if *manyInstances > 0 {
		a.aim(nil) // all nodes run again
		a.measure(drivers["go"])
	}
}

// measure logs what many instances cost the nodes, idle and with a message in each queue every 5 s.
func (a *audience) measure(clients *harness.Driver) {
	const rounds, pause = 4, 5 * time.Second
	observe := func(what string, each func()) {
		before, _ := a.usage()
		began, sent := time.Now(), len(a.sender.sent)
		for range rounds {
			each()
			wait.Sleep(a.t.Context(), pause)
		}
		after, mebibytes := a.usage()
		a.t.Logf("%s: %.2f cores, %d MiB, %.1f messages a second", what, (after-before)/time.Since(began).Seconds(), mebibytes,
			float64(len(a.sender.sent)-sent)/time.Since(began).Seconds())
	}
	observe("no instance", func() {})
	for range *manyInstances {
		a.join(clients, "push")
	}
	a.send()
	a.settle(*manyInstances)
	observe("idle instances", func() {})
	observe("busy instances", a.send)
	a.settle(*manyInstances)
	var waits []time.Duration
	for _, r := range a.instances[len(a.instances)-*manyInstances:] {
		r.sentAt, r.owed = a.sender.sentAt, r.owed[len(r.owed)/(rounds+1):]
		longest, _ := r.timing(time.Time{})
		waits = append(waits, longest)
	}
	a.t.Logf("the longest wait was %v", slices.Max(waits))
}

// usage returns the CPU time and the resident memory of all nodes.
func (c *cluster) usage() (seconds float64, mebibytes int) {
	for _, node := range c.brokers {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", node.Process.Pid))
		harness.Must(c.t, err)
		field := func(number int) int { // as proc(5) counts
			n, _ := strconv.Atoi(strings.Fields(string(stat))[number-1])
			return n
		}
		seconds, mebibytes = seconds+float64(field(14)+field(15))/100, mebibytes+field(24)*os.Getpagesize()>>20
	}
	return seconds, mebibytes
}

package defaults

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/harness"
)

var javaVersion = flag.String("java", "", "the version of the Java remoting client with which TestConsumersMissNothing runs")
var onlyRows = flag.String("rows", "", "run only the rows whose titles match this regular expression")

const (
	oldTag, newTag       = "paid", "refunded"
	oldFilter, newFilter = oldTag, oldTag + " || " + newTag
)

type column struct {
	title        string
	run          func(*row)
	pullsMayMiss bool
	isShared     bool                 // each of two gRPC instances must get some messages
	fault        func(*cluster) error // of a leader; all rows begin such a column together
}

var columns = []column{
	{title: "first start on an old topic", run: firstStart},
	{title: "restart", run: restart},
	{title: "rolling deployment that adds a tag", run: deploy, pullsMayMiss: true},
	{title: "reset", run: reset},
	{title: "scale-out", run: scaleOut},
	{title: "slow listeners", run: sendJobs, isShared: true},
	{title: "leader killed", run: sendAcrossAFailOver, fault: (*cluster).kill},
	{title: "power loss", run: sendAcrossAFailOver, fault: (*cluster).cutPower},
}

// firstStart owes the consumer group all messages from its first delivery on. The odd queues stay quiet.
func firstStart(r *row) {
	r.command("topic", "create", r.name)
	r.command("group", "create", r.name)
	r.send(oldTag, "all")
	r.command("topic", "trim", r.name, "--to", "last", "--yes") // a queue without its first message is not recent
	r.sent = nil
	r.send(oldTag, "all")

	instance := r.start(oldFilter, "all")
	r.awaitDelivery(instance, func() { r.send(oldTag, "first") })
	if r.do == "assign" { // it announces no subscription, and starts in each queue when it first reads that
		var probes []string
		r.try(func() error {
			if probes != nil && len(r.missing(probes)) == 0 {
				return nil
			}
			probes = r.send(oldTag, "even")
			return errors.New("it does not read all its queues")
		})
	}
	r.owe(oldTag, "even")
}

func restart(r *row) {
	r.stop(r.instance())
	sent := int64(len(r.owe(oldTag, "all")))
	if lag := r.lag(); r.err == nil && lag != sent {
		r.noteWrongLag("%d while stopped with %d unread", lag, sent)
	}
	r.start(oldFilter, "all")
}

// deploy sends both tags while an old and a new instance run, and again after the old one has stopped. The old tag
// comes last, because a lite pull consumer commits only up to a message that it has received.
func deploy(r *row) {
	old := r.instance()
	if r.do == "assign" { // the application divides the queues
		r.stop(old)
		old = r.start(oldFilter, "even")
	}
	r.awaitDelivery(r.start(newFilter, "odd"), func() { r.owe(oldTag, "all") })
	r.owe(newTag, "all")
	r.owe(oldTag, "all")
	r.settle()
	r.stop(old)
	if r.do == "assign" {
		r.start(newFilter, "even")
	}
	r.owe(newTag, "all")
	r.owe(oldTag, "all")
}

// reset owes the running consumers every message again, including those that the deployment skipped.
func reset(r *row) {
	r.mu.Lock()
	clear(r.received)
	r.mu.Unlock()
	r.owed = slices.Clone(r.sent)
	r.command("group", "reset", r.name, "--topic", r.name, "--to", "first")
}

// sendJobs sends 24 s of work for one instance. Push consumers have 20 listeners, and the others one.
func sendJobs(r *row) {
	r.takes = 100 * time.Millisecond
	if r.do == "push" || r.do == "orderly" {
		r.takes *= 20
	}
	for range 10 {
		r.owe(oldTag, "all")
	}
	r.takes = 0
}

// scaleOut starts a second instance when the first has a backlog.
func scaleOut(r *row) {
	if r.do == "assign" {
		r.stop(r.instance())
		r.stop(r.instance())
		r.start(newFilter, "all")
	}
	sendJobs(r)
	if r.do == "assign" {
		r.stop(r.instance())
		r.start(newFilter, "even")
	}
	r.start(newFilter, "odd")
}

// sendAcrossAFailOver strikes the leader as soon as one row has messages that are not committed yet.
func sendAcrossAFailOver(r *row) {
	r.owe(newTag, "all")
	r.cluster.strike()
	r.owe(newTag, "all")
	r.owe(oldTag, "all")
}

// instance returns one that runs.
func (r *row) instance() string { return slices.Collect(maps.Keys(r.running))[0] }

// fill runs a column, and returns the text of its cell.
func (r *row) fill(t *testing.T, c column) string {
	began := time.Now()
	r.owed, r.cell, r.countedBefore, r.sentAt = nil, cell{}, r.countedAll, map[string]time.Time{}
	c.run(r)
	r.settle()
	if r.err != nil {
		t.Errorf("%s, %s: %v", r.title, c.title, r.err)
		return "not run"
	}
	longest, share := r.timing(began)
	text := fmt.Sprintf("%d missed, %d counted, lag %s, %.1f s, %d%%", r.cell.missed, r.cell.counted, cmp.Or(r.cell.wrongLag, "right"), longest.Seconds(), share)
	if c.isShared && r.grpc != "" && share == 100 {
		t.Errorf("%s, %s: one instance got all messages", r.title, c.title)
	}
	t.Logf("%s, %s: %s after %v", r.title, c.title, text, time.Since(began).Round(time.Second))
	excused := c.pullsMayMiss && r.grpc == "" && r.cell.missed <= r.cell.counted
	if r.cell.wrongLag != "" || (r.cell.missed > 0 && !excused) {
		t.Errorf("%s, %s: %s; missing: %.500s", r.title, c.title, text, fmt.Sprint(r.missing(r.owed)))
	}
	return text
}

func TestConsumersMissNothing(t *testing.T) {
	if *javaVersion == "" {
		t.Skip("needs -java VERSION")
	}
	rows := []*row{
		{title: "push", do: "push"}, {title: "orderly", do: "orderly"},
		{title: "lite pull, subscribe", do: "subscribe"}, {title: "lite pull, assign", do: "assign"},
	}
	for _, language := range []string{"Java", "Go", "Python", "Node"} {
		for _, do := range []string{"push", "simple"} {
			rows = append(rows, &row{title: "gRPC " + do + ", " + language, do: do, grpc: language})
		}
	}
	wanted := regexp.MustCompile(*onlyRows)
	if rows = slices.DeleteFunc(rows, func(r *row) bool { return !wanted.MatchString(r.title) }); len(rows) == 0 {
		t.Fatalf("no row matches %q", *onlyRows)
	}
	if os.Getenv(isolated) == "" {
		runIsolated(t, rows)
		return
	}
	byName := map[string]*row{}
	for i, r := range rows {
		newRow(r, fmt.Sprint(r.do, i))
		byName[r.name] = r
	}
	deliver := func(m harness.Delivery) { byName[strings.Split(m.Group, "/")[0]].deliver(m) }
	c := startCluster(t)
	remoting := startDriver(t, deliver, "compat-java.sh", *javaVersion, c.nameServer(), "driver")
	drivers := map[string]*harness.Driver{"": remoting}
	for _, r := range rows {
		if drivers[r.grpc] == nil {
			drivers[r.grpc] = startDriver(t, deliver, "compat-v5.sh", strings.ToLower(r.grpc), c.proxy())
		}
	}

	table := make([][]string, len(rows))
	for i, r := range rows {
		r.cluster, r.producer, r.clients = c, remoting, drivers[r.grpc]
		table[i] = []string{r.title}
	}
	var filling sync.WaitGroup
	fill := func(columns []column) {
		for i, r := range rows {
			filling.Go(func() {
				for _, column := range columns {
					table[i] = append(table[i], r.fill(t, column))
				}
			})
		}
		filling.Wait()
	}
	firstFault := slices.IndexFunc(columns, func(c column) bool { return c.fault != nil })
	fill(columns[:firstFault])
	for _, one := range columns[firstFault:] {
		c.aim(one.fault)
		fill([]column{one})
	}

	text := "| Consumer"
	for _, column := range columns {
		text += " | " + column.title
	}
	text += " |\n" + strings.Repeat("|---", len(columns)+1) + "|\n"
	for _, cells := range table {
		text += "| " + strings.Join(cells, " | ") + " |\n"
	}
	t.Log("\n" + text)
}

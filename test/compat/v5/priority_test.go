package v5

import (
	"bufio"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

var withPriorities = flag.Bool("priorities", false, "run the tests of priority topics")

const compatJava = "../../../scripts/compat-java.sh"

// priorityServer is raftmq or RocketMQ.
type priorityServer struct {
	namesrv  string
	broker   string // the broker group of the topics whose order is checked
	original bool   // it is RocketMQ
}

func (g *group) server() priorityServer {
	return priorityServer{namesrv: g.namesrv, broker: brokerName(0)}
}

func (s priorityServer) mqadmin(t *testing.T, args ...string) {
	t.Helper()
	eventually(t, func() error {
		if out, err := cluster.raftmq(slices.Concat([]string{"mqadmin"}, args, []string{"-n", s.namesrv, "-c", "DefaultCluster"})...); err != nil {
			return fmt.Errorf("raftmq mqadmin %q: %w: %s", args, err, out)
		}
		return nil
	})
}

// create makes a consumer group, and a topic with four priorities. flags are those of "topic create".
func (s priorityServer) create(t *testing.T, flags ...string) (topic, group string) {
	t.Helper()
	topic, group = unique("topic"), unique("group")
	cluster.must(t, append([]string{"topic", "create", topic, "--type", "PRIORITY", "--queues", "4", "-n", s.namesrv, "--timeout", settle.String()}, flags...)...)
	s.mqadmin(t, "updateSubGroup", "-g", group)
	return topic, group
}

// startSimple starts a simple consumer of a new priority topic, and returns once it has received a message, and so has
// offsets.
func (s priorityServer) startSimple(t *testing.T, d *driver) (topic, group string) {
	topic, group = s.create(t, "--broker", s.broker)
	eventually(t, func() error {
		_, err := d.ask("send", o{"topic": topic, "body": "first", "priority": 1})
		return err
	})
	d.must(t, "simple", o{"group": group, "topic": topic, "filter": "*", "wait": 5000})
	d.must(t, "ack", o{"ref": d.receiveNext(t, group).Ref})
	return topic, group
}

// receiveNext receives exactly one message.
func (d *driver) receiveNext(t *testing.T, group string) (next message) {
	t.Helper()
	eventually(t, func() error {
		a, err := d.ask("receive", o{"group": group, "most": 1, "lease": longLease})
		if len(a.Got) != 1 {
			return fmt.Errorf("%d messages, %v", len(a.Got), err)
		}
		next = a.Got[0]
		return nil
	})
	return next
}

// urgentFirst has the same result on both servers. Priorities 3 and 99 share a queue.
func urgentFirst(t *testing.T, d *driver, s priorityServer) {
	topic, group := s.startSimple(t, d)
	for _, p := range []int{1, 3, 2, 99, 1, 2} {
		d.must(t, "send", o{"topic": topic, "body": fmt.Sprint(p), "priority": p})
	}
	for _, want := range []int{3, 99, 2, 2, 1, 1} {
		m := d.receiveNext(t, group)
		for m.Body == "first" { // a repeated send
			m = d.receiveNext(t, group)
		}
		if m.Body != fmt.Sprint(want) || (m.Priority != want && d.client != "go") {
			t.Fatalf("got %q with priority %d, want %d", m.Body, m.Priority, want)
		}
		d.must(t, "ack", o{"ref": m.Ref})
	}
}

// priorityDifferences checks what docs/topic-kinds.md says that gRPC clients see differently on the two servers.
func priorityDifferences(t *testing.T, d *driver, s priorityServer) {
	topic, group := s.startSimple(t, d)
	if _, err := d.ask("send", o{"topic": topic, "body": "none"}); (err != nil) != s.original {
		t.Errorf("a message without a priority: %v", err)
	}
	if _, err := d.ask("send", o{"topic": topic, "body": "zero", "priority": 0}); (err != nil) != (s.original && d.client == "node") {
		t.Errorf("priority 0: %v", err)
	}
	for _, p := range []int{1, 1, 3} {
		d.must(t, "send", o{"topic": topic, "body": fmt.Sprint(p), "priority": p})
	}
	urgent := d.receiveNext(t, group)
	d.must(t, "change", o{"ref": urgent.Ref, "lease": 1000})
	patience, again := settle, false
	if s.original {
		patience = 20 * time.Second
	}
	pace := time.NewTicker(200 * time.Millisecond)
	defer pace.Stop()
	for end := time.Now().Add(patience); !again && time.Now().Before(end); <-pace.C { // the backlog never runs out
		d.must(t, "send", o{"topic": topic, "body": "1", "priority": 1})
		again = d.receiveNext(t, group).ID == urgent.ID
	}
	if urgent.Body != "3" || again == s.original {
		t.Errorf("message %q was redelivered ahead of a backlog: %t", urgent.Body, again)
	}
}

func runPriorityCases(t *testing.T, s priorityServer, driverFor func(t *testing.T, client string) *driver) {
	for _, client := range clients {
		t.Run(client, func(t *testing.T) {
			t.Parallel()
			d := driverFor(t, client)
			urgentFirst(t, d, s)
			priorityDifferences(t, d, s)
		})
	}
	t.Run("remoting", func(t *testing.T) {
		t.Parallel()
		topic, _ := s.create(t)
		s.startRemoting(t, topic)
	})
}

func TestPriorities(t *testing.T) {
	if !*withPriorities {
		t.Skip("needs -priorities")
	}
	runPriorityCases(t, cluster.server(), driverOf)
}

func TestPrioritiesOfRocketMQ(t *testing.T) {
	namesrv, endpoint, given := strings.Cut(*rocketMQ, ",")
	if !given {
		t.Skip("needs -rocketmq")
	}
	runPriorityCases(t, priorityServer{namesrv: namesrv, broker: "broker-a", original: true}, func(t *testing.T, client string) *driver {
		d := ownDriver(t, client, endpoint, login{})
		t.Cleanup(d.kill)
		return d
	})
}

// All clients send with priorities and consume while the leader is killed. Each gets every acknowledged message, with
// its priority.
func TestPrioritiesWhileTheLeaderDies(t *testing.T) {
	if !*withPriorities {
		t.Skip("needs -priorities")
	}
	s := cluster.server()
	topic, _ := s.create(t)
	remoting := s.startRemoting(t, topic)
	all := startParticipants(t, topic)
	for i := range all {
		all[i].fields = o{"priority": i}
	}
	remoting.signal(t)
	want := sendAcrossKill(t, all, topic)
	priorities := map[string]string{}
	for i, body := range want {
		priorities[body] = fmt.Sprint(i % len(all))
	}
	remoting.signal(t)
	remoting.await(t, "stopped", 1)
	for _, words := range remoting.lines("sent") {
		priorities[words[0]] = words[1]
	}

	complete := func(client string, got map[string]string) error {
		for body, p := range priorities {
			if seen, ok := got[body]; !ok || (seen != p && client != "go") {
				return fmt.Errorf("%s client has %d of %d messages; %s was delivered: %t, with priority %q instead of %s",
					client, len(got), len(priorities), body, ok, seen, p)
			}
		}
		return nil
	}
	for _, p := range all {
		eventually(t, func() error {
			got := map[string]string{}
			for _, m := range p.got(p.group) {
				got[m.Body] = fmt.Sprint(m.Priority)
			}
			return complete(p.client, got)
		})
	}
	eventually(t, func() error {
		got := map[string]string{}
		for _, words := range remoting.lines("consumed") {
			got[words[0]] = words[1]
		}
		return complete("the remoting", got)
	})
	t.Logf("each of %d consumers got all %d messages", len(all)+1, len(priorities))
}

// remotingRun is a process of PriorityRun.java with the Java client 5.5.1.
type remotingRun struct {
	in io.Writer

	mu     sync.Mutex
	output [][]string
}

// startRemoting starts the process, and checks that it has consumed the backlog of each broker group from the highest
// priority to the lowest.
func (s priorityServer) startRemoting(t *testing.T, topic string) *remotingRun {
	const version, backlog = "5.5.1", 24
	if out, err := exec.Command(compatJava, version, "build").CombinedOutput(); err != nil {
		missing(t, fmt.Errorf("%w: %s", err, out))
	}
	group := unique("group")
	s.mqadmin(t, "updateSubGroup", "-g", group)
	s.mqadmin(t, "setConsumeMode", "-t", topic, "-g", group, "-m", "POP")
	process := exec.Command(compatJava, version, s.namesrv, "priorities", topic, group, fmt.Sprint(backlog))
	process.Env, process.Stderr = os.Environ(), os.Stderr
	if as := application.ifAuthenticated(); !s.original {
		for _, role := range []string{"COMPAT_PUBLISHER", "COMPAT_SUBSCRIBER"} {
			process.Env = append(process.Env, role+"_ACCESS_KEY="+as.user, role+"_SECRET_KEY="+as.password)
		}
	}
	run := &remotingRun{}
	run.in, _ = process.StdinPipe() // these fail only after Start
	out, _ := process.StdoutPipe()
	serve(t, process)
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			run.mu.Lock()
			run.output = append(run.output, strings.Split(lines.Text(), " "))
			run.mu.Unlock()
		}
	}()

	run.await(t, "consumed", backlog)
	for _, words := range run.lines("sent") {
		if words[1] != words[2] {
			t.Errorf("%s has priority %s, but is in queue %s", words[0], words[1], words[2])
		}
	}
	last := map[string]string{}
	for _, words := range run.lines("consumed") {
		if before, ok := last[words[2]]; ok && words[1] > before {
			t.Fatalf("priority %s came after %s: %q", words[1], before, run.lines("consumed"))
		}
		last[words[2]] = words[1]
	}
	return run
}

// lines returns the further words of the output lines that begin with kind.
func (r *remotingRun) lines(kind string) (all [][]string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, words := range r.output {
		if words[0] == kind {
			all = append(all, words[1:])
		}
	}
	return all
}

func (r *remotingRun) await(t *testing.T, kind string, count int) {
	t.Helper()
	eventually(t, func() error {
		if n := len(r.lines(kind)); n < count {
			return fmt.Errorf("the remoting client has printed %q %d times, want %d", kind, n, count)
		}
		return nil
	})
}

// signal starts or stops the producer.
func (r *remotingRun) signal(t *testing.T) {
	t.Helper()
	if _, err := io.WriteString(r.in, "\n"); err != nil {
		t.Fatal(err)
	}
}

package compat

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"github.com/apache/rocketmq-client-go/v2/producer"
)

var resizeWith = flag.String("resize", "", "the version of the Java client with which TestResizeAndRetire runs")

const (
	orderedKeys = 25               // of each client
	orderedLag  = 20 * time.Second // of the consumers, in every other queue
)

// orderLedger judges the lines that OrderedRun.java describes. Each consumer gets the messages of both producers.
type orderLedger struct {
	mu                         sync.Mutex
	sent                       map[string]int            // by key, the last number
	consumed                   map[string]map[string]int // by client and key
	queue                      map[string]string         // by key, the last in which the Go consumer found it
	moved                      map[string]bool
	failed                     map[string]int // by client
	duplicates, reordered, all int
}

func (l *orderLedger) note(client, line string) {
	words := strings.Fields(line)
	if len(words) < 3 {
		return
	}
	key := words[1]
	n, _ := strconv.Atoi(words[2])
	l.mu.Lock()
	defer l.mu.Unlock()
	switch last := l.consumed[client][key]; {
	case words[0] == "sent":
		l.sent[key] = n
		l.all++
	case words[0] == "failed":
		l.failed[client]++
	case words[0] != "consumed":
	case n <= last:
		l.duplicates++
	default:
		l.consumed[client][key] = n
		if n > last+1 {
			l.reordered++
		}
		if client == "go" {
			if l.queue[key] != "" && l.queue[key] != words[3] {
				l.moved[key] = true
			}
			l.queue[key] = words[3]
		}
	}
}

// awaitFlow waits until every key has been sent to from now on, and both consumers have that message. It logs the
// figures of a phase.
func (l *orderLedger) awaitFlow(t *testing.T, phase string) {
	t.Helper()
	l.mu.Lock()
	want := map[string]int{}
	for k := range orderedKeys {
		for _, key := range []string{fmt.Sprint("go", k), fmt.Sprint("java", k)} {
			want[key] = l.sent[key] + 1
		}
	}
	l.mu.Unlock()
	l.awaitConsumed(t, want)
	l.mu.Lock()
	defer l.mu.Unlock()
	t.Logf("%s: %d messages so far, %d keys moved, %d out of order, %d duplicates, failed sends %v",
		phase, l.all, len(l.moved), l.reordered, l.duplicates, l.failed)
	clear(l.moved)
	clear(l.failed)
}

func (l *orderLedger) awaitConsumed(t *testing.T, want map[string]int) {
	t.Helper()
	eventually(t, catchUp, func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		for client, consumed := range l.consumed {
			for key, n := range want {
				if consumed[key] < n {
					return fmt.Errorf("the %s consumer has %d of %d messages of %s", client, consumed[key], n, key)
				}
			}
		}
		return nil
	})
}

// startOrderedGo does what OrderedRun.java does, and returns the function that stops the producer.
func (c *ownCluster) startOrderedGo(topic string, l *orderLedger) (stop func()) {
	t := c.t
	push, err := rocketmq.NewPushConsumer(consumer.WithNameServer(c.namesrv), consumer.WithCredentials(c.subscriber.credentials()),
		consumer.WithGroupName(unique(t, "g")), consumer.WithInstance(unique(t, "c")), consumer.WithConsumerOrder(true), fromFirst())
	if err == nil {
		err = push.Subscribe(topic, consumer.MessageSelector{}, func(_ context.Context, messages ...*primitive.MessageExt) (consumer.ConsumeResult, error) {
			m := messages[0]
			<-time.After(time.Until(time.UnixMilli(m.StoreTimestamp).Add(orderedLag * time.Duration(m.Queue.QueueId%2))))
			l.note("go", fmt.Sprintf("consumed %s %s/%d", m.Body, m.Queue.BrokerName, m.Queue.QueueId))
			return consumer.ConsumeSuccess, nil
		})
	}
	if err == nil {
		err = push.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { push.Shutdown() })
	p := c.newProducer(t, producer.WithQueueSelector(producer.NewHashQueueSelector()))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		var sent [orderedKeys]int
		for k := 0; ctx.Err() == nil; k = (k + 1) % orderedKeys {
			<-time.After(50 * time.Millisecond)
			key := fmt.Sprint("go", k)
			body := fmt.Sprint(key, " ", sent[k]+1)
			if result, err := p.SendSync(t.Context(), primitive.NewMessage(topic, []byte(body)).WithShardingKey(key)); err != nil || result.Status != primitive.SendOK {
				l.note("go", "failed "+body)
				continue
			}
			sent[k]++
			l.note("go", "sent "+body)
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (c *ownCluster) startOrderedJava(version, topic string, l *orderLedger) (stop func()) {
	t := c.t
	command := exec.Command(compatJava, version, c.namesrvList(), "ordered", topic, unique(t, "g"), fmt.Sprint(orderedKeys), fmt.Sprint(orderedLag.Milliseconds()))
	command.Env, command.Stderr = c.environment(), os.Stderr
	in, _ := command.StdinPipe() // these fail only after Start
	out, _ := command.StdoutPipe()
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		in.Close()
		command.Wait()
	})
	go func() {
		for lines := bufio.NewScanner(out); lines.Scan(); {
			l.note("java", lines.Text())
		}
	}()
	return func() { io.WriteString(in, "\n") }
}

// TestResizeAndRetire takes stock ordered clients through a resize from 12 to 16 queues, in which the command and the
// catalog's leader are killed, and then through the retirement of a broker group.
func TestResizeAndRetire(t *testing.T) {
	if *resizeWith == "" {
		t.Skip("-resize names no Java client")
	}
	requireClient(t, "java-"+*resizeWith)
	c := newOwnCluster(t, clusterOptions{threeGroups: true, credentials: true})
	topic := unique(t, "topic")
	run := func(args ...string) {
		began := time.Now()
		out := c.raftmq(append(args, "--dir", c.dir, "--timeout", settle.String())...)
		t.Logf("raftmq %s took %v:\n%s", strings.Join(args, " "), time.Since(began).Round(time.Second), out)
	}
	eventually(t, settle, func() error { // refused until a new cluster has raised its feature level
		_, err := c.run(t.Context(), "topic", "create", topic, "--queues", "4", "--groups", "3")
		return err
	})
	l := &orderLedger{sent: map[string]int{}, consumed: map[string]map[string]int{"go": {}, "java": {}},
		queue: map[string]string{}, moved: map[string]bool{}, failed: map[string]int{}}
	stopGo, stopJava := c.startOrderedGo(topic, l), c.startOrderedJava(*resizeWith, topic, l)
	l.awaitFlow(t, "with 12 queues")

	first := exec.CommandContext(t.Context(), c.binary, "topic", "resize", topic, "--total-queues", "16", "--yes", "--dir", c.dir)
	first.Env, first.Stderr = c.environment(), os.Stderr
	out, _ := first.StdoutPipe() // it fails only after Start
	if err := first.Start(); err != nil {
		t.Fatal(err)
	}
	for lines := bufio.NewScanner(out); lines.Scan() && lines.Text() != "sends are refused"; {
		t.Log(lines.Text())
	}
	paused := time.Now()
	first.Process.Kill()
	first.Wait()
	if status, _ := runRaftmqAs(t.Context(), c.operator, "cluster", "status", "--dir", c.dir); !strings.Contains(status, "until their resize ends: "+topic) {
		t.Errorf("the status does not show the resize:\n%s", status)
	}
	nodes := c.nodes()
	leader := nodes[slices.IndexFunc(nodes, func(n ownNode) bool { return n.Group == "RaftNode00" && n.Role == "leader" })]
	c.kill(leader)
	eventually(t, settle, func() error {
		out, err := runRaftmqAs(t.Context(), c.operator, "topic", "resize", topic, "--total-queues", "16", "--dir", c.dir)
		t.Log(out)
		return err
	})
	t.Logf("sends were refused for %v", time.Since(paused).Round(time.Second))
	c.launch(leader)
	c.waitRoute(t, topic, 16)
	l.awaitFlow(t, "with 16 queues")

	if out, err := c.run(t.Context(), "cluster", "retire-group", "RaftNode02", "--yes"); err == nil || !strings.Contains(out, "is ordered") {
		t.Fatalf("the retirement has not waited for a resize: %s", out)
	}
	run("topic", "resize", topic, "--groups", "RaftNode00,RaftNode01", "--yes")
	run("cluster", "retire-group", "RaftNode02", "--yes")
	for _, n := range nodes {
		if n.Group == "RaftNode02" {
			c.kill(n)
		}
	}
	run("topic", "create", unique(t, "topic"))
	t.Log(c.raftmq("cluster", "status", "--dir", c.dir))
	l.awaitFlow(t, "without RaftNode02")

	stopGo()
	stopJava()
	l.awaitConsumed(t, l.sent)
	l.mu.Lock()
	defer l.mu.Unlock()
	t.Logf("%d messages, each consumed by both clients; %d out of order, %d duplicates", l.all, l.reordered, l.duplicates)
	if l.reordered > 0 {
		t.Errorf("%d messages were out of order", l.reordered)
	}
}

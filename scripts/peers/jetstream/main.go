// Command publish loads a NATS JetStream cluster by the rules of `raftmq bench produce`, so that their figures can
// stand side by side.
//
//	publish SERVERS SIZES CONCURRENCIES WARMUP DURATION    publish 127.0.0.1:4222,127.0.0.1:4223 1KiB,100 1,16 1s 4s
//
// A closed loop: so many messages are in flight over four connections to the leader of a stream with three replicas,
// and each is followed by the next. Messages that are sent after the warm-up and within the duration are measured,
// whenever their acknowledgements come. For each combination it prints size, messages in flight, messages a second and
// the percentiles 50, 99 and 99.9 in µs, separated by tabs.
//
// Acknowledgements are asked for by plain requests, and not through the asynchronous publisher of the NATS client, to
// keep the tool's own cost small.
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const (
	connections = 4
	subjects    = 8                // as many as the topics of raftmq bench have queues
	readyWithin = 30 * time.Second // for a stream: the servers have to elect a leader first
	lastAnswers = 10 * time.Second // after the end of sending
	pause       = 10 * time.Millisecond
)

// load is one run: its settings, then what all its connections share.
type load struct {
	server     string
	size       int
	inFlight   int
	from, to   time.Time // messages that are sent in between are measured
	errors     atomic.Int64
	unanswered sync.WaitGroup
}

// connection belongs to the goroutine that its subscription calls back from.
type connection struct {
	*load
	nats      *nats.Conn
	inbox     string
	body      []byte
	lanes     []lane
	latencies *hdrhistogram.Histogram
	last      time.Time // acknowledgement of a measured message
}

// lane has one message in flight.
type lane struct {
	subject, reply string
	sent           time.Time
}

func main() {
	if len(os.Args) != 6 {
		fmt.Fprintln(os.Stderr, "usage: publish SERVERS SIZES CONCURRENCIES WARMUP DURATION")
		os.Exit(2)
	}
	if err := run(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5]); err != nil {
		fmt.Fprintln(os.Stderr, "publish:", err)
		os.Exit(1)
	}
}

func run(servers, sizes, concurrencies, warmup, duration string) error {
	before, err := time.ParseDuration(warmup)
	if err != nil {
		return err
	}
	measured, err := time.ParseDuration(duration)
	if err != nil {
		return err
	}
	for _, size := range strings.Split(sizes, ",") {
		for _, inFlight := range strings.Split(concurrencies, ",") {
			l := &load{}
			if l.size, err = parseSize(size); err != nil {
				return err
			}
			if l.inFlight, err = strconv.Atoi(inFlight); err != nil {
				return err
			}
			if l.server, err = leader(strings.Split(servers, ",")); err != nil {
				return err
			}
			if err := l.measure(before, measured); err != nil {
				return err
			}
		}
	}
	return nil
}

// parseSize reads "100" or "1KiB".
func parseSize(text string) (int, error) {
	digits, kibi := strings.CutSuffix(text, "KiB")
	n, err := strconv.Atoi(digits)
	if kibi {
		n <<= 10
	}
	return n, err
}

// leader returns the server that leads the stream, which is created if it is missing.
func leader(servers []string) (string, error) {
	deadline := time.Now().Add(readyWithin)
	for {
		name, err := leaderName(servers[0])
		if err == nil {
			return named(servers, name)
		}
		if time.Now().After(deadline) {
			return "", fmt.Errorf("no stream within %v: %w", readyWithin, err)
		}
		time.Sleep(200 * time.Millisecond)
	}
}

func leaderName(server string) (string, error) {
	nc, err := nats.Connect(server)
	if err != nil {
		return "", err
	}
	defer nc.Close()
	js, err := jetstream.New(nc)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	stream, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
		Name:     "bench",
		Subjects: []string{"bench.*"},
		Storage:  jetstream.FileStorage,
		Replicas: 3,
	})
	if err != nil {
		return "", err
	}
	info, err := stream.Info(ctx)
	if err != nil {
		return "", err
	}
	if info.Cluster == nil || info.Cluster.Leader == "" {
		return "", errors.New("the stream has no leader")
	}
	return info.Cluster.Leader, nil
}

func named(servers []string, name string) (string, error) {
	for _, server := range servers {
		nc, err := nats.Connect(server)
		if err != nil {
			return "", err
		}
		found := nc.ConnectedServerName()
		nc.Close()
		if found == name {
			return server, nil
		}
	}
	return "", fmt.Errorf("%s leads the stream and is none of %v", name, servers)
}

func (l *load) measure(warmup, duration time.Duration) error {
	all := make([]*connection, min(connections, l.inFlight))
	for i := range all {
		c, err := l.connect(i, len(all))
		if err != nil {
			return err
		}
		defer c.nats.Close()
		all[i] = c
	}
	l.from = time.Now().Add(warmup)
	l.to = l.from.Add(duration)
	l.unanswered.Add(l.inFlight)
	for _, c := range all {
		for i := range c.lanes {
			c.send(&c.lanes[i])
		}
	}
	if err := l.wait(warmup + duration + lastAnswers); err != nil {
		return err
	}
	total, last := newHistogram(), l.from
	for _, c := range all {
		total.Merge(c.latencies)
		if c.last.After(last) {
			last = c.last
		}
	}
	if total.TotalCount() == 0 {
		return fmt.Errorf("nothing was acknowledged, %d errors", l.errors.Load())
	}
	if n := l.errors.Load(); n > 0 {
		fmt.Fprintf(os.Stderr, "publish: %d errors with %d in flight\n", n, l.inFlight)
	}
	fmt.Printf("%d\t%d\t%.0f\t%d\t%d\t%d\n", l.size, l.inFlight, float64(total.TotalCount())/last.Sub(l.from).Seconds(),
		total.ValueAtPercentile(50), total.ValueAtPercentile(99), total.ValueAtPercentile(99.9))
	return nil
}

func newHistogram() *hdrhistogram.Histogram {
	return hdrhistogram.New(1, (10 * time.Minute).Microseconds(), 3)
}

// connect opens connection number i of n, with its share of the lanes.
func (l *load) connect(i, n int) (*connection, error) {
	nc, err := nats.Connect(l.server)
	if err != nil {
		return nil, err
	}
	c := &connection{
		load:      l,
		nats:      nc,
		inbox:     nats.NewInbox() + ".",
		body:      make([]byte, l.size),
		latencies: newHistogram(),
	}
	for j := range c.body {
		c.body[j] = byte(rand.Uint32())
	}
	for lanes := i; lanes < l.inFlight; lanes += n {
		c.lanes = append(c.lanes, lane{
			subject: fmt.Sprintf("bench.%d", lanes%subjects),
			reply:   c.inbox + strconv.Itoa(len(c.lanes)),
		})
	}
	sub, err := nc.Subscribe(c.inbox+"*", c.answered)
	if err == nil {
		err = sub.SetPendingLimits(-1, -1)
	}
	if err == nil {
		err = nc.Flush()
	}
	if err != nil {
		nc.Close()
	}
	return c, err
}

func (c *connection) send(l *lane) {
	l.sent = time.Now()
	if !l.sent.Before(c.to) {
		c.unanswered.Done()
		return
	}
	if err := c.nats.PublishRequest(l.subject, l.reply, c.body); err != nil {
		c.failed(l)
	}
}

// answered takes the answer to a lane's message. A refusal names an error, or has a status instead of a body.
func (c *connection) answered(m *nats.Msg) {
	now := time.Now()
	i, err := strconv.Atoi(m.Subject[len(c.inbox):])
	if err != nil {
		return // not one of ours
	}
	l := &c.lanes[i]
	if len(m.Data) == 0 || bytes.Contains(m.Data, []byte(`"error"`)) {
		c.failed(l)
		return
	}
	if !l.sent.Before(c.from) {
		c.latencies.RecordValue(max(1, now.Sub(l.sent).Microseconds()))
		c.last = now
	}
	c.send(l)
}

// failed sends the lane's next message a little later.
func (c *connection) failed(l *lane) {
	c.errors.Add(1)
	time.AfterFunc(pause, func() { c.send(l) })
}

// wait returns when no message is in flight.
func (l *load) wait(limit time.Duration) error {
	done := make(chan struct{})
	go func() {
		l.unanswered.Wait()
		close(done)
	}()
	select {
	case <-done:
		return nil
	case <-time.After(limit):
		return fmt.Errorf("messages are without an answer %v after the last was sent", lastAnswers)
	}
}

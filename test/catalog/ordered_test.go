package catalog

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	orders    = "orders"
	reader    = "reader"
	routePoll = 30 * time.Second
	keysEach  = 8 // of one producer
)

// orderedLoad is producers that behave as stock ones with a selector by key, and a consumer group that lags in every
// other queue.
type orderedLoad struct {
	c         *cluster
	lag       time.Duration
	stop      context.CancelFunc // ends the producers
	producers sync.WaitGroup

	mu           sync.Mutex
	acknowledged map[string]int // by key, the last sequence number
	consumed     map[string]int
	queues       map[string]map[client.Queue]bool // by key, those in which it was found
	faults       []string
}

func (c *cluster) startOrderedLoad(lag time.Duration) *orderedLoad {
	l := &orderedLoad{c: c, lag: lag, acknowledged: map[string]int{}, consumed: map[string]int{}, queues: map[string]map[client.Queue]bool{}}
	for _, g := range c.groups {
		if g.messages(orders) >= 0 {
			c.must(g.at().subscribe(reader, orders))
		}
	}
	ctx, stop := context.WithCancel(c.ctx)
	l.stop = stop
	for i := range 3 {
		cl := c.newClient("", "")
		l.producers.Add(1)
		c.Go(func() {
			defer l.producers.Done()
			l.produce(ctx, cl, i)
		})
	}
	cl := c.newClient("", "")
	c.Go(func() { l.consume(c.ctx, cl) })
	return l
}

func pass(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// stockRoute is what a stock producer keeps of a route.
type stockRoute struct {
	queues  []client.Queue
	leaders map[string]string
}

// fetch keeps the old route if there is no new one. Source: MQClientInstance#topicRouteData2TopicPublishInfo.
func (r *stockRoute) fetch(ctx context.Context, cl *client.Client) {
	var data protocol.TopicRouteData
	resp, err := cl.InvokeNameServer(ctx, protocol.CodeGetRouteInfoByTopic, &protocol.RouteHeader{Topic: orders}, nil)
	if err != nil || data.Decode(resp.Body) != nil {
		return
	}
	*r = stockRoute{leaders: map[string]string{}}
	for _, b := range data.BrokerDatas {
		r.leaders[b.BrokerName] = b.BrokerAddrs[0]
	}
	add := func(broker string, n int) {
		for id := range int32(n) {
			r.queues = append(r.queues, client.Queue{Broker: broker, ID: id})
		}
	}
	if data.OrderTopicConf != "" {
		for part := range strings.SplitSeq(data.OrderTopicConf, ";") {
			broker, text, _ := strings.Cut(part, ":")
			n, _ := strconv.Atoi(text)
			add(broker, n)
		}
		return
	}
	slices.SortFunc(data.QueueDatas, func(a, b protocol.QueueData) int { return strings.Compare(a.BrokerName, b.BrokerName) })
	for _, q := range data.QueueDatas {
		if q.Perm&protocol.PermWrite != 0 {
			add(q.BrokerName, int(q.WriteQueueNums))
		}
	}
}

func sendHeader(topic string, queue int32, properties string) fields {
	return fields{"producerGroup", "p", "topic", topic, "defaultTopic", "TBW102", "defaultTopicQueueNums", "1", "queueId", fmt.Sprint(queue),
		"sysFlag", "0", "bornTimestamp", "1", "flag", "0", "properties", properties}
}

// produce sends to its keys in turn, and repeats a message until it is acknowledged. The first producer misses every
// other route.
func (l *orderedLoad) produce(ctx context.Context, cl *client.Client, number int) {
	var mu sync.Mutex
	var route stockRoute
	route.fetch(ctx, cl)
	l.c.Go(func() {
		for wait := time.Duration(number) * 9 * time.Second; pass(ctx, wait); wait = []time.Duration{2 * routePoll, routePoll}[min(number, 1)] {
			var fresh stockRoute
			fresh.fetch(ctx, cl)
			if fresh.leaders != nil {
				mu.Lock()
				route = fresh
				mu.Unlock()
			}
		}
	})
	for n := 0; pass(ctx, time.Second); n++ {
		key := fmt.Sprint("key", number*keysEach+n%keysEach)
		mu.Lock()
		q := route.queues[crc32.ChecksumIEEE([]byte(key))%uint32(len(route.queues))]
		addr := route.leaders[q.Broker]
		mu.Unlock()
		l.mu.Lock()
		next := l.acknowledged[key] + 1
		l.mu.Unlock()
		if addr == "" {
			continue
		}
		if _, err := cl.Invoke(ctx, addr, protocol.CodeSendMessage, sendHeader(orders, q.ID, ""), fmt.Append(nil, key, " ", next)); err == nil {
			l.mu.Lock()
			l.acknowledged[key] = next
			l.mu.Unlock()
		}
	}
}

// queueReader is the progress of the consumer in one queue.
type queueReader struct {
	next, committed offset.Queue
	due             time.Time // of the next message
}

// consume reads each queue in order. In a slow queue it takes a message only when that is l.lag old.
func (l *orderedLoad) consume(ctx context.Context, cl *client.Client) {
	pull, readers := cl.NewPullConsumer(reader), map[client.Queue]*queueReader{}
	var route *client.Route
	for pass(ctx, 3*time.Second) {
		if route == nil || time.Since(route.Fetched) >= routePoll {
			if fresh, err := cl.RefreshRoute(ctx, orders); err == nil {
				route = fresh
			} else if route == nil {
				continue
			}
		}
		failed := map[string]bool{}
		for _, q := range route.ReadQueues() {
			if readers[q] == nil {
				readers[q] = &queueReader{}
			}
			r := readers[q]
			if !failed[q.Broker] && !time.Now().Before(r.due) {
				failed[q.Broker] = l.read(ctx, pull, q, r) != nil
			}
			if !failed[q.Broker] && r.next > r.committed && cl.CommitOffset(ctx, reader, q, r.next) == nil {
				r.committed = r.next
			}
		}
	}
}

func (l *orderedLoad) read(ctx context.Context, pull *client.PullConsumer, q client.Queue, r *queueReader) error {
	result, err := pull.Pull(ctx, client.NewPullRequest(q, r.next))
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, m := range result.Messages {
		if r.due = time.UnixMilli(m.StoreTimestamp).Add(l.lag * time.Duration(q.ID%2)); time.Now().Before(r.due) {
			break
		}
		key, text, _ := strings.Cut(string(m.Body), " ")
		n, _ := strconv.Atoi(text)
		if n > l.consumed[key]+1 {
			l.faults = append(l.faults, fmt.Sprintf("%s: message %d came before %d, in %v", key, n, l.consumed[key]+1, q))
		}
		if l.queues[key] == nil {
			l.queues[key] = map[client.Queue]bool{}
		}
		l.consumed[key], l.queues[key][q] = max(l.consumed[key], n), true
		r.next++
	}
	return err
}

// sent returns the number of acknowledged messages of each key.
func (l *orderedLoad) sent() (all []int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := range 3 * keysEach {
		all = append(all, l.acknowledged[fmt.Sprint("key", i)])
	}
	return all
}

// finish checks that every key can be sent to, and that the consumer gets every acknowledged message in order. It
// returns how many keys have moved.
func (l *orderedLoad) finish() (moved int) {
	l.c.t.Helper()
	before := l.sent()
	l.c.run(2*routePoll + 2*keysEach*time.Second)
	for i, n := range l.sent() {
		if n == before[i] {
			l.c.t.Errorf("key%d cannot be sent to", i)
		}
	}
	l.stop()
	l.producers.Wait()
	l.c.run(l.lag + 10*time.Second)
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, n := range l.acknowledged {
		if l.consumed[key] < n {
			l.c.t.Errorf("%s: %d of %d messages were consumed", key, l.consumed[key], n)
		}
		if len(l.queues[key]) > 1 {
			moved++
		}
	}
	if len(l.faults) > 0 {
		l.c.t.Errorf("%d messages were out of order; the first: %s", len(l.faults), l.faults[0])
	}
	return moved
}

// operator returns the cluster as the commands see it. It signals on steps, unless that is nil, whenever it sends a
// change.
func (c *cluster) operator(user, password string, steps chan struct{}) placement.Cluster {
	cl, err := client.New(client.Options{NameServers: []string{nameServer}, AccessKey: user, SecretKey: password, ExpectedGroups: c.expected(),
		Dial: func(ctx context.Context, addr string) (net.Conn, error) {
			conn, err := c.net.Host("10.2.0.2").Dial(ctx, addr)
			if err != nil {
				return nil, err
			}
			return watchedConn{conn, steps}, nil
		}})
	c.must(err)
	c.t.Cleanup(func() { cl.Close() })
	return placement.Cluster{Client: cl}
}

// expected returns the broker groups of the cluster file.
func (c *cluster) expected() map[string][]string {
	var names []string
	for _, g := range c.groups {
		names = append(names, g.name)
	}
	return map[string][]string{clusterName: names}
}

type watchedConn struct {
	net.Conn
	steps chan struct{}
}

func (w watchedConn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(`{"expected":`)) || bytes.Contains(b, []byte(`"patience_ns":`)) {
		select {
		case w.steps <- struct{}{}:
		default:
		}
	}
	return w.Conn.Write(b)
}

// createTopic creates a topic with that many queues in each of the named broker groups.
func (c *cluster) createTopic(op placement.Cluster, name string, queues int32, ordered bool, groups ...string) {
	c.t.Helper()
	_, err := op.Create(c.ctx, client.TopicChange{Name: name, ReadQueues: &queues, WriteQueues: &queues}, placement.Selection{Names: groups}, ordered)
	c.must(err)
}

func newResizer(op placement.Cluster) *placement.Resizer {
	return &placement.Resizer{Cluster: op, Topic: orders, Patience: 3 * time.Minute, Report: func(string) {}}
}

func newRetirer(op placement.Cluster, group string) *placement.Retirer {
	return &placement.Retirer{Cluster: op, Group: group, DiscardHistory: true, Patience: 3 * time.Minute, Report: func(string) {}}
}

// resize does what raftmq topic resize does.
func resize(ctx context.Context, r *placement.Resizer, target placement.Target) error {
	plan, err := r.Plan(ctx, target)
	if err != nil || plan.Reached {
		return err
	}
	return r.Run(ctx, plan)
}

// retire does what raftmq cluster retire-group does.
func retire(ctx context.Context, r *placement.Retirer) error {
	if err := r.Check(ctx); err != nil {
		return err
	}
	return r.Run(ctx)
}

// interrupt runs a resize, and ends it as soon as it reports text.
func (c *cluster) interrupt(op placement.Cluster, target placement.Target, text string) {
	c.t.Helper()
	r := newResizer(op)
	c.abandon(&r.Report, text, func(ctx context.Context) error { return resize(ctx, r, target) })
}

// wantQueues checks the read and write queues of a topic in all broker groups, given as "4/4 4/0 -".
func (c *cluster) wantQueues(topic, want string) {
	c.t.Helper()
	var all []string
	for _, g := range c.groups {
		if t := g.state().Topic(topic); t != nil {
			all = append(all, fmt.Sprintf("%d/%d", t.ReadQueues, t.WriteQueues))
		} else {
			all = append(all, "-")
		}
	}
	if got := strings.Join(all, " "); got != want {
		c.t.Fatalf("topic %s has the queues %s, want %s", topic, got, want)
	}
}

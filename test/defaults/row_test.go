package defaults

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// row is a consumer group with one kind of consumer, and its topic. Both have the row's name. After an error, its
// methods do nothing.
type row struct {
	title, name string
	do          string // the request that starts a consumer
	grpc        string // the language of its gRPC client; "" for the Java remoting client

	cluster           *cluster
	producer, clients *harness.Driver
	err               error
	serial            int
	running           map[string]func() // stops what receives for an instance
	sent              []string          // all that the topic holds
	owed              []string          // in this column
	countedAll        int64             // skips, as last reported
	countedBefore     int64             // countedAll when this column began
	cell              cell
	sentAt            map[string]time.Time // by body, in this column
	takes             time.Duration        // how long a listener needs for the messages that are sent now

	mu         sync.Mutex
	received   map[string]arrival // the first, by body
	deliveries map[string]int     // by instance
}

// newRow completes r, and returns it.
func newRow(r *row, name string) *row {
	r.name, r.running, r.received, r.deliveries, r.sentAt = name, map[string]func(){}, map[string]arrival{}, map[string]int{}, map[string]time.Time{}
	return r
}

type arrival struct {
	at       time.Time
	instance string
}

// cell is the outcome of one column.
type cell struct {
	missed, counted int64
	wrongLag        string // the first observation, or ""
}

func (r *row) deliver(m harness.Delivery) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, again := r.received[m.Body]; !again {
		r.received[m.Body] = arrival{time.Now(), m.Group}
	}
	r.deliveries[m.Group]++
}

// try runs step unless an earlier one has failed, and repeats it until it succeeds.
func (r *row) try(step func() error) {
	if r.err == nil {
		err := eventually(step)
		r.err = cmp.Or(r.err, err)
	}
}

func (r *row) command(args ...string) {
	r.try(func() error { return r.cluster.run(nil, args...) })
}

// send sends a message to each of the queues, and returns their bodies.
func (r *row) send(tag, queues string) []string {
	if r.err != nil {
		return nil
	}
	r.serial++
	var a harness.Answer
	body := fmt.Sprintf("takes=%d %s%d", r.takes.Milliseconds(), tag, r.serial)
	a, r.err = r.producer.Ask(harness.Request{Do: "send", Topic: r.name, Tag: tag, Body: body, Queues: queues})
	for body, at := range a.Sent {
		r.sent, r.sentAt[body] = append(r.sent, body), time.UnixMilli(at)
	}
	return slices.Collect(maps.Keys(a.Sent))
}

// owe is send for messages that the consumer group must get.
func (r *row) owe(tag, queues string) []string {
	bodies := r.send(tag, queues)
	r.owed = append(r.owed, bodies...)
	return bodies
}

// start starts an instance, and returns its name. Only one that assigns its queues looks at queues.
func (r *row) start(filter, queues string) string {
	r.serial++
	instance := fmt.Sprint(r.name, "/", r.serial)
	r.try(func() error {
		_, err := r.clients.Ask(harness.Request{Do: r.do, Group: instance, Topic: r.name, Filter: filter, Queues: queues, Wait: 3000})
		if err != nil {
			r.cluster.t.Logf("%s starts again after: %v", instance, err)
		}
		return err
	})
	ctx, cancel := context.WithCancel(r.cluster.t.Context())
	var receiving sync.WaitGroup
	if r.err == nil && r.do == "simple" {
		receiving.Go(func() { r.receive(ctx, instance) })
	}
	r.running[instance] = func() { cancel(); receiving.Wait() }
	return instance
}

// receive is the loop of an application with a simple consumer. What it fails to acknowledge comes again.
func (r *row) receive(ctx context.Context, instance string) {
	for ctx.Err() == nil {
		var a harness.Answer
		_ = eventually(func() (err error) {
			if ctx.Err() == nil {
				a, err = r.clients.Ask(harness.Request{Do: "receive", Group: instance, Most: 16, Lease: 15_000})
			}
			return err
		})
		for _, m := range a.Got {
			var takes time.Duration
			_, _ = fmt.Sscanf(m.Body, "takes=%d", &takes) // every body begins so
			wait.Sleep(ctx, takes*time.Millisecond)
			_, _ = r.clients.Ask(harness.Request{Do: "ack", Ref: m.Ref})
		}
	}
}

func (r *row) stop(instance string) {
	r.running[instance]()
	delete(r.running, instance)
	if r.err == nil {
		_, r.err = r.clients.Ask(harness.Request{Do: "stop", Group: instance})
	}
}

// awaitDelivery calls send until an instance has received a message.
func (r *row) awaitDelivery(instance string, send func()) {
	r.try(func() error {
		r.mu.Lock()
		n := r.deliveries[instance]
		r.mu.Unlock()
		if n > 0 {
			return nil
		}
		send()
		return fmt.Errorf("%s receives nothing", instance)
	})
}

// missing returns those of the bodies that were not received.
func (r *row) missing(bodies []string) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(bodies), func(body string) bool { return !r.received[body].at.IsZero() })
}

// timing returns the longest time from the send of an owed message to its delivery, and the percentage of them that the
// busiest instance got. Messages from earlier columns wait since began.
func (r *row) timing(began time.Time) (longest time.Duration, share int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	byInstance, all, most := map[string]int{}, 0, 0
	for _, body := range r.owed {
		if got, ok := r.received[body]; ok {
			byInstance[got.instance]++
			all, most = all+1, max(most, byInstance[got.instance])
			longest = max(longest, got.at.Sub(cmp.Or(r.sentAt[body], began)))
		}
	}
	return longest, 100 * most / max(all, 1)
}

func (r *row) lag() (lag int64) {
	var queues []struct{ Lag int64 }
	r.try(func() error { return r.cluster.run(&queues, "group", "lag", r.name, "--topic", r.name) })
	for _, q := range queues {
		lag += q.Lag
	}
	return lag
}

// counted returns how many messages the brokers report as skipped.
func (r *row) counted() (n int64) {
	var described struct{ Instances protocol.GroupInstances }
	r.try(func() error { return r.cluster.run(&described, "group", "describe", r.name) })
	for _, s := range described.Instances.Skips {
		n += s.Count
	}
	return n
}

func (r *row) noteWrongLag(format string, args ...any) {
	r.cell.wrongLag = cmp.Or(r.cell.wrongLag, fmt.Sprintf(format, args...))
}

// settle waits until there is no lag and each message is received or counted, and fills the cell.
func (r *row) settle() {
	var lag int64
	_ = eventually(func() error { // the cell says what is wrong
		lag = r.lag() // first, because a message is received or counted before it leaves the lag
		if r.cell.missed = int64(len(r.missing(r.owed))); lag == 0 || lag < r.cell.missed {
			r.countedAll = r.counted()
			r.cell.counted = max(r.countedAll-r.countedBefore, 0) // a reset clears the count
		}
		unexplained := r.cell.missed - r.cell.counted
		if r.err == nil && lag < unexplained {
			r.noteWrongLag("%d with %d messages to come", lag, unexplained)
		}
		if r.err == nil && (lag > 0 || unexplained > 0) {
			return errors.New("not yet")
		}
		return nil
	})
	if lag > 0 {
		r.noteWrongLag("stays at %d", lag)
	}
}

package bench

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// comesMax is how long the end of a run waits for missing messages after the last delivery.
const comesMax = 15 * time.Second

func (s *Settings) validateReceive() (problems []error) {
	if s.Kind != Receive {
		return nil
	}
	if host, port, err := net.SplitHostPort(s.Endpoint); err != nil || host == "" || port == "" {
		problems = append(problems, fmt.Errorf("endpoint %q: use HOST:PORT of a port for clients of RocketMQ 5", s.Endpoint))
	}
	hasProperties := s.Keys || s.Tags > 0 || s.PropertyBytes > 0
	if s.waits() || s.CompressAbove > 0 || hasProperties {
		problems = append(problems, errors.New("receive sends plain messages"))
	}
	return problems
}

// receive sends messages, then receives them all, then acknowledges them all, each for itself, as simple consumers do.
// Each step is a stream of its own.
func (r *running) receive(ctx context.Context) error {
	body, err := newPayload(r.settings.Payload, r.settings.Size)
	if err != nil {
		return err
	}
	w := &leaseWork{r: r, payload: body, messages: map[string]deliveryStatus{}}
	if err := w.enter(ctx); err != nil {
		return err
	}
	defer w.leave()
	sent := NewRecorder("sent", r.settings, r.settings.Connections)
	received := NewRecorder("received", r.settings, r.settings.Connections)
	acked := NewRecorder("acknowledged", r.settings, r.settings.Connections)
	if err := r.begin(ctx, sent, received, acked); err != nil {
		return err
	}
	w.sendAll(ctx, sent)

	received.startsAt(r.clock())
	w.each(ctx, received, (r.settings.Concurrency+simpleBatch-1)/simpleBatch, w.take)
	acked.startsAt(r.clock())
	w.each(ctx, acked, r.settings.Concurrency, w.acknowledge)
	w.checks.Sent = int64(len(w.messages))
	w.checks.Lost = int64(w.missing)
	if ctx.Err() != nil {
		w.checks.Lost, w.checks.Unread = 0, w.checks.Lost
	}
	r.run.Checks = &w.checks
	return nil
}

// leaseWork is the state of a run: first messages are sent, then they are leases.
type leaseWork struct {
	r       *running
	payload *payload
	clients []*simple
	ids     message.UniqueIDs
	due     chan *lane // lanes whose next message is to be sent; it has room for all

	mu       sync.Mutex
	messages map[string]deliveryStatus // by id
	missing  int                       // messages that are stored and have not come
	got      []lease                   // nobody acknowledges them yet
	came     time.Time                 // when messages came last
	checks   Checks
}

// deliveryStatus says how far a message has got from its producer to its consumer.
type deliveryStatus uint8

const (
	underWay deliveryStatus = iota
	stored
	arrived
)

// enter connects the clients. The first receive gives the group a place in each queue, from which on it gets messages.
func (w *leaseWork) enter(ctx context.Context) error {
	s := w.r.settings
	if err := w.r.target.ensureGroup(ctx, w.r.links.clients[0], s.Group); err != nil {
		return err
	}
	for n := range s.Connections {
		c, err := w.r.target.enter(ctx, s, n)
		if err != nil {
			w.leave()
			return err
		}
		w.clients = append(w.clients, c)
	}
	var first errgroup.Group // in parallel, because RocketMQ's proxy holds an empty receive for seconds, even one that asks not to wait
	for range w.clients[0].queues {
		first.Go(func() error {
			_, _, err := w.clients[0].receive(ctx, 1, 0)
			return err
		})
	}
	if err := first.Wait(); err != nil {
		w.leave()
		return fmt.Errorf("the first receive: %w", err)
	}
	return nil
}

// usualGroup returns a consumer group with RocketMQ's defaults.
func usualGroup(name string) protocol.SubscriptionGroupConfig {
	return protocol.SubscriptionGroupConfig{
		GroupName:              name,
		ConsumeEnable:          true,
		ConsumeFromMinEnable:   true,
		ConsumeBroadcastEnable: true,
		RetryQueueNums:         1,
		RetryMaxTimes:          16,
	}
}

func (w *leaseWork) leave() {
	var leaving sync.WaitGroup
	for _, c := range w.clients {
		leaving.Go(c.terminate)
	}
	leaving.Wait()
}

func (w *leaseWork) client(worker int) *simple { return w.clients[worker%len(w.clients)] }

// sendAll sends until the run is over. Like the threads of an application, its goroutines send one message after
// another.
func (w *leaseWork) sendAll(ctx context.Context, sent *Recorder) {
	w.due = make(chan *lane, w.r.settings.Concurrency)
	var sending sync.WaitGroup
	for range w.r.settings.Concurrency {
		sending.Go(func() {
			for l := range w.due {
				l.done(client.SendResult{}, w.store(l))
			}
		})
	}
	w.r.generate(ctx, w, sent)
	close(w.due)
	sending.Wait()
}

// send has a goroutine of sendAll send the lane's next message.
func (w *leaseWork) send(l *lane) { w.due <- l }

// store sends the lane's next message and waits for the answer.
func (w *leaseWork) store(l *lane) error {
	body := w.payload.body(l.seq)
	l.size = int64(len(body))
	id := "01" + w.ids.Next() // as clients of RocketMQ 5 make them
	w.mu.Lock()
	w.messages[id] = underWay
	w.mu.Unlock()
	if err := w.client(l.id).send(context.Background(), id, body); err != nil {
		return err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.messages[id] = stored
	w.missing++
	w.checks.Acked++
	return nil
}

// each has workers repeat one step until it is done or ctx ends.
func (w *leaseWork) each(ctx context.Context, rec *Recorder, workers int,
	step func(ctx context.Context, c *simple) (messages, bytes int64, more bool, err error)) {
	w.came = time.Now()
	var working sync.WaitGroup
	for n := range workers {
		working.Go(func() {
			shard := rec.Shard(n)
			for ctx.Err() == nil {
				began := w.r.clock()
				messages, bytes, more, err := step(ctx, w.client(n))
				switch {
				case err != nil && ctx.Err() == nil:
					shard.Failed(err)
					pause(ctx, errorPause)
				case messages > 0:
					shard.Answered(began, w.r.clock(), messages, bytes)
				}
				if !more {
					return
				}
			}
		})
	}
	working.Wait()
}

// take receives messages until all have come, or none comes for long.
func (w *leaseWork) take(ctx context.Context, c *simple) (messages, bytes int64, more bool, err error) {
	got, bytes, err := c.receive(ctx, min(w.r.settings.Concurrency, simpleBatch), time.Second)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, l := range got {
		w.arrived(l.id)
	}
	w.got = append(w.got, got...)
	if len(got) > 0 {
		w.came = time.Now()
	}
	return int64(len(got)), bytes, w.missing > 0 && time.Since(w.came) < comesMax, err
}

// arrived notes that a message has come.
func (w *leaseWork) arrived(id string) {
	switch was, ours := w.messages[id]; {
	case !ours:
		w.checks.Foreign++
		return
	case was == arrived:
		w.checks.Duplicates++
		return
	case was == stored:
		w.missing--
	default:
		w.checks.StoredUnacked++
	}
	w.checks.Found++
	w.messages[id] = arrived
}

// acknowledge ends the next lease.
func (w *leaseWork) acknowledge(ctx context.Context, c *simple) (messages, bytes int64, more bool, err error) {
	w.mu.Lock()
	n := len(w.got)
	if n == 0 {
		w.mu.Unlock()
		return 0, 0, false, nil
	}
	l := w.got[n-1]
	w.got = slices.Delete(w.got, n-1, n)
	w.mu.Unlock()
	return 1, 0, true, c.acknowledge(ctx, l)
}

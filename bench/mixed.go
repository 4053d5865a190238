package bench

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

// A mixed run imitates the cluster of a company. Topic i gets messages in proportion to 1/(i+1). Consumer group i reads
// topic i modulo their number, and the first consumer groups have one push consumer each. The others have only offsets.

const (
	delayedEvery = 20  // one message in so many is delayed
	retriedEvery = 100 // the first delivery of one in so many fails
	// mixedDelayLevel is the delay level of mixedDelay in RocketMQ's default table.
	mixedDelayLevel = 2
	mixedDelay      = 5 * time.Second
	// mixedWait is how long the end of a run waits for another delivery. A retry takes 10 s, and a consumer may need a
	// rebalance, which comes every 20 s, to find its retry topic.
	mixedWait = 45 * time.Second
	topicsMax = 100_000
)

func isDelayed(number int64) bool { return number%delayedEvery == delayedEvery-1 }
func isRetried(number int64) bool { return number%retriedEvery == retriedEvery/2 }

func (s *Settings) ensureMixedDefaults() {
	setDefault(&s.Rate, 2000)
	setDefault(&s.Topics, 2000)
	setDefault(&s.ConsumerGroups, s.Topics)
	setDefault(&s.Consumers, (min(s.Topics, s.ConsumerGroups)+3)/4)
	setDefault(&s.Duration.Duration, time.Minute)
}

func (s *Settings) validateMixed() (problems []error) {
	if s.Kind != Mixed {
		return nil
	}
	for _, n := range []struct {
		name        string
		value, most int
	}{
		{"topics", s.Topics, topicsMax}, {"consumer groups", s.ConsumerGroups, topicsMax}, {"queues", s.Queues, queuesMax},
		{"consumers", s.Consumers, max(1, min(s.Topics, s.ConsumerGroups, connectionsMax))},
	} {
		if n.value < 1 || n.value > n.most {
			problems = append(problems, fmt.Errorf("%s %d: use 1 to %d", n.name, n.value, n.most))
		}
	}
	if s.waits() || s.CompressAbove > 0 || s.Tags > 0 || s.PropertyBytes > 0 {
		problems = append(problems, errors.New("mixed chooses the kinds of its messages itself"))
	}
	return problems
}

// mixedWork is the state of a mixed run.
type mixedWork struct {
	r         *running
	id        uint64 // the id of the run, in each mark
	payload   *payload
	queues    [][]client.Queue // by topic
	shares    []float64        // by topic, the sum of the weights up to it
	random    *rand.Rand       // only the generator uses it
	producers []*client.Producer

	delivered, delayed *Recorder

	mu       sync.Mutex
	statuses map[int64]deliveryStatus // by number, of the messages whose topic has a consumer
	missing  int64                    // how many of those are acknowledged and have not been consumed
	came     time.Time                // when one was last delivered
	checks   Checks
}

// mixed sends at a fixed rate while the consumers run. Delivery latency runs from the intended time of sending, or from
// when a delayed message was due, to the first delivery.
func (r *running) mixed(ctx context.Context) error {
	s := r.settings
	body, err := newPayload(s.Payload, s.Size)
	if err != nil {
		return err
	}

	w := &mixedWork{
		r:         r,
		id:        rand.Uint64(),
		payload:   body,
		random:    rand.New(rand.NewPCG(1, 2)),
		statuses:  map[int64]deliveryStatus{},
		delivered: NewRecorder("delivered", s, s.Connections),
		delayed:   NewRecorder("delayed", s, s.Connections),
	}
	for i, sum := 0, 0.0; i < s.Topics; i++ {
		sum += 1 / float64(i+1)
		w.shares = append(w.shares, sum)
	}
	for _, c := range r.links.clients {
		w.producers = append(w.producers, c.NewProducer(client.ProducerOptions{Retries: -1, NoAutoCreate: true}))
	}

	if err := w.setUp(ctx); err != nil {
		return err
	}
	if err := w.startConsumers(ctx); err != nil {
		return err
	}

	acks := NewRecorder("acked", s, s.Connections)
	w.mu.Lock() // the consumers read the clock
	err = r.begin(ctx, acks, w.delivered, w.delayed)
	w.mu.Unlock()
	if err != nil {
		return err
	}

	r.generate(ctx, w, acks)
	r.run.Checks = w.awaitDeliveries(ctx)
	r.run.Notes = append(r.run.Notes, fmt.Sprintf("only the messages of the %d topics with a consumer can be found", s.Consumers))
	return nil
}

func (w *mixedWork) topic(i int) string { return w.r.settings.Topic + "-" + strconv.Itoa(i) }
func (w *mixedWork) group(i int) string { return w.r.settings.Group + "-" + strconv.Itoa(i) }

// send implements sender.
func (w *mixedWork) send(l *lane) {
	topic, _ := slices.BinarySearch(w.shares, w.random.Float64()*w.shares[len(w.shares)-1])
	q := w.queues[topic][w.random.IntN(len(w.queues[topic]))]
	m := &client.Message{
		Topic: q.Topic,
		Body:  slices.Clone(w.payload.body(l.seq)),
		Keys:  []string{strconv.FormatInt(l.seq, 10)},
	}
	mark{w.id, l.seq, l.intended}.put(m.Body)
	if isDelayed(l.seq) {
		m.DelayLevel = mixedDelayLevel
	}
	l.size = int64(len(m.Body))
	w.producers[l.id%len(w.producers)].SendToAsync(q, m, func(result client.SendResult, err error) {
		w.answered(l.seq, topic < w.r.settings.Consumers, err == nil && result.Code == 0)
		l.done(result, err)
	})
}

// answered counts the outcome of a send. The consumer may have had the message already.
func (w *mixedWork) answered(number int64, hasConsumer, acked bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.checks.Sent++
	if !acked {
		return
	}
	w.checks.Acked++
	if hasConsumer && w.statuses[number] == underWay {
		w.statuses[number] = stored
		w.missing++
	}
}

// handle is the client.Handler of all consumers, which get one message at a time.
func (w *mixedWork) handle(_ context.Context, _ client.Queue, messages []*message.Message) client.Result {
	w.mu.Lock()
	defer w.mu.Unlock()
	body, isFirst := messages[0].Body, messages[0].ReconsumeTimes == 0
	m, ours := readMark(body, w.id)
	switch {
	case !ours:
		w.checks.Foreign++
		return client.Consumed
	case w.statuses[m.number] == arrived:
		w.checks.Duplicates++
		return client.Consumed
	case isFirst && isDelayed(m.number):
		w.delayed.Shard(int(m.number)).Answered(m.intended, max(w.r.clock()-mixedDelay, m.intended), 1, int64(len(body)))
	case isFirst:
		w.delivered.Shard(int(m.number)).Answered(m.intended, w.r.clock(), 1, int64(len(body)))
	}
	w.came = time.Now()
	if isFirst && isRetried(m.number) {
		return client.ReconsumeLater
	}
	if w.statuses[m.number] == stored {
		w.missing--
	}
	w.statuses[m.number] = arrived
	w.checks.Found++
	return client.Consumed
}

// awaitDeliveries waits while acknowledged messages are missing and deliveries go on.
func (w *mixedWork) awaitDeliveries(ctx context.Context) *Checks {
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.came = time.Now(); w.missing > 0 && time.Since(w.came) < mixedWait && ctx.Err() == nil; {
		w.mu.Unlock()
		pause(ctx, pullPause)
		w.mu.Lock()
	}
	checks := w.checks
	checks.Lost = w.missing
	if ctx.Err() != nil {
		checks.Lost, checks.Unread = 0, w.missing
	}
	return &checks
}

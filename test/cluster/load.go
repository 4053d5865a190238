//go:build linux

package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/history"
)

// LoadOptions say what a Load does. Zero fields take the defaults in brackets.
type LoadOptions struct {
	Producers int           // each with one message under way, to one queue [8]
	Interval  time.Duration // between the sends of one producer [20 ms]
	Size      int           // of a body in bytes [1 KiB]
	Timeout   time.Duration // of one attempt; there is no second one [500 ms]
	RoutePoll time.Duration // [250 ms]
	// Groups adds consumer groups that come and go on a topic that changes, and clients that lock queues.
	Groups bool
	// Released says that members run the release before. It owes groups less: they begin with the first message of a topic that is not deleted.
	Released bool
}

func (o *LoadOptions) ensureDefaults() {
	if o.Producers == 0 {
		o.Producers = 8
	}
	if o.Interval == 0 {
		o.Interval = 20 * time.Millisecond
	}
	if o.Size == 0 {
		o.Size = 1 << 10
	}
	if o.Timeout == 0 {
		o.Timeout = 500 * time.Millisecond
	}
	if o.RoutePoll == 0 {
		o.RoutePoll = 250 * time.Millisecond
	}
}

const (
	commitEach = 200 * time.Millisecond
	askEach    = 50 * time.Millisecond
)

// loadGroup is the group whose offsets a Load commits.
const loadGroup = "cluster-load"

// Load sends unique messages at a steady rate, tails every queue, commits and queries a group's offsets, and asks for max offsets, until Stop. A client asks for the
// route after an error, makes no second attempt, and calls no outcome certain that is not.
type Load struct {
	History *history.History // so far

	group  *Group
	opts   LoadOptions
	client *client.Client
	stop   context.CancelFunc
	done   sync.WaitGroup
	tails  []atomic.Int64 // next offset of each queue

	delivered, locked atomic.Bool // see awaitGroups
	unansweredCounts  []int32     // queue counts of topic Owed that were requested with an unknown outcome; owned by changeTopic until the load stops
}

// StartLoad begins. The history begins now.
func (g *Group) StartLoad(o LoadOptions) *Load {
	g.T.Helper()
	o.ensureDefaults()
	l := &Load{History: history.New(), group: g, opts: o, tails: make([]atomic.Int64, g.Queues)}
	l.History.Kept, l.History.Late = true, true
	l.History.Trouble(0, history.Forever) // a busy machine is one, too
	l.client = g.NewClient(client.Options{Timeout: o.Timeout, RoutePoll: o.RoutePoll})
	ctx, cancel := context.WithCancel(g.T.Context())
	l.stop = cancel
	producer := l.client.NewProducer(client.ProducerOptions{Retries: -1, NoAutoCreate: true})
	for i := range o.Producers {
		l.done.Go(func() { l.produce(ctx, producer, i) })
	}
	for q := range g.Queues {
		l.done.Go(func() { l.tail(ctx, q) })
		l.done.Go(func() { l.commit(ctx, q) })
		l.done.Go(func() { l.askMax(ctx, q) })
	}
	if o.Groups {
		l.startSubscribers(ctx)
		for i := range lockers {
			l.done.Go(func() { l.holdQueues(ctx, i) })
		}
	}
	return l
}

// Since is the time on the history's clock.
func (l *Load) Since() time.Duration { return l.History.Since() }

func (l *Load) queue(id int32) client.Queue {
	return client.Queue{Topic: Topic, Broker: GroupName, ID: id}
}

// produce sends the messages of one producer, each at its time, or at once if that has passed.
func (l *Load) produce(ctx context.Context, p *client.Producer, producer int) {
	queue := int32(producer) % l.group.Queues
	tick := time.NewTicker(l.opts.Interval)
	defer tick.Stop()
	for number := 0; ; number++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s := l.record(Topic, fmt.Sprint("producer-", producer), number)
		r, err := p.SendTo(context.WithoutCancel(ctx), l.queue(queue), &client.Message{Topic: Topic, Body: history.AppendBody(nil, s.Value, l.opts.Size)})
		l.History.Answer(s, r, err)
		if err != nil {
			l.client.RefreshRoute(ctx, Topic)
		}
	}
}

// record begins the history of a message. Each producer has one under way, and those of Topic send to one queue.
func (l *Load) record(topic, producer string, number int) *history.Send {
	s := &history.Send{Span: l.History.Begin(), Topic: topic, Value: fmt.Sprint(producer, "-", number), Client: producer, Ordered: topic == Topic,
		Queue: -1, Offset: -1, Attempts: 1, Outcome: history.Unknown}
	l.History.Send(s)
	return s
}

// tail reads one queue from its first message on, wherever the broker wants it read.
func (l *Load) tail(ctx context.Context, queue int32) {
	reader := l.client.NewPullConsumer(loadGroup)
	at := offset.Queue(0)
	for ctx.Err() == nil {
		req := client.NewPullRequest(l.queue(queue), at)
		req.Wait = l.opts.Timeout / 2
		read := &history.Read{Span: l.History.Begin(), Client: fmt.Sprint("tail-", queue), Topic: Topic}
		r, err := reader.Pull(ctx, req)
		if err != nil {
			l.pause(ctx)
			continue
		}
		if at = r.Next; len(r.Messages) > 0 {
			l.History.End(&read.Span)
			read.Node, read.Seen = r.Addr, seenOf(r.Messages)
			l.History.Read(read)
			l.tails[queue].Store(int64(at))
		}
	}
}

func (l *Load) pause(ctx context.Context) {
	select {
	case <-ctx.Done():
	case <-time.After(50 * time.Millisecond):
	}
}

func seenOf(messages []*message.Message) (all []history.Seen) {
	for _, m := range messages {
		all = append(all, history.Seen{Queue: m.QueueID, Offset: int64(m.QueueOffset), Value: history.ValueOf(m.Body)})
	}
	return all
}

// commit commits how far the tail is and asks for it again.
func (l *Load) commit(ctx context.Context, queue int32) {
	tick := time.NewTicker(commitEach)
	defer tick.Stop()
	for committed := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		commit := &history.Ask{Span: l.History.Begin(), Kind: history.Commit, Group: loadGroup, Queue: queue, Offset: l.tails[queue].Load()}
		l.History.Ask(commit, l.client.CommitOffset(ctx, loadGroup, l.queue(queue), offset.Queue(commit.Offset)))
		// Until a commit has succeeded, the answer may be the initial offset that the broker gives a new consumer group.
		if committed = committed || commit.Outcome == history.OK; !committed {
			continue
		}
		query := &history.Ask{Span: l.History.Begin(), Kind: history.Query, Group: loadGroup, Queue: queue, Offset: -1}
		at, found, err := l.client.CommittedOffset(ctx, loadGroup, l.queue(queue))
		if found {
			query.Offset = int64(at)
		}
		l.History.Ask(query, err)
	}
}

// askMax asks for the queue's max offset.
func (l *Load) askMax(ctx context.Context, queue int32) {
	tick := time.NewTicker(askEach)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		question := &history.Ask{Span: l.History.Begin(), Kind: history.Max, Queue: queue}
		at, err := l.client.MaxOffset(ctx, l.queue(queue))
		question.Offset = int64(at)
		l.History.Ask(question, err)
	}
}

// Acked counts what was acknowledged so far.
func (l *Load) Acked() int { return l.History.Acked() }

// AwaitAcks waits for so many acknowledgements that were not there before.
func (l *Load) AwaitAcks(count int) error { return l.awaitTotal(l.Acked() + count) }

// slowestAck is the time that awaitTotal adds to its deadline for each missing acknowledgement.
const slowestAck = 50 * time.Millisecond

// awaitTotal waits until total sends have been acknowledged since the load started.
func (l *Load) awaitTotal(total int) error {
	before := l.Acked()
	limit := progressWithin + time.Duration(max(total-before, 0))*slowestAck
	return l.group.eventually(limit, func() error {
		if now := l.Acked(); now < total {
			return fmt.Errorf("only %d of %d sends were acknowledged within %v", now-before, total-before, limit)
		}
		return nil
	})
}

// awaitGroups waits until a consumer group has received a message and a client has locked a queue. The load must have the option Groups.
func (l *Load) awaitGroups() error {
	return l.group.eventually(progressWithin, func() error {
		if !l.delivered.Load() {
			return errors.New("no consumer group has received a message")
		}
		if !l.locked.Load() {
			return errors.New("no client has locked a queue")
		}
		return nil
	})
}

// Stop ends the load, reads every queue from every node that runs, and returns the history. The cluster must be healthy. Attempts without an answer
// may still be on their way: all nodes are read to the same ends.
func (l *Load) Stop() *history.History {
	l.group.T.Helper()
	l.stop()
	l.done.Wait()
	l.settleSubscribers(l.group.T.Context())
	l.client.Close()
	ctx, cancel := context.WithTimeout(l.group.T.Context(), 2*time.Minute)
	defer cancel()
	again := func(what string, try func() error) { // again if the leader changed meanwhile
		if err := poll(ctx, try); err != nil {
			l.group.T.Errorf("%s: %v", what, err)
		}
	}
	for moved := true; moved; { // old messages were removed meanwhile
		if ctx.Err() != nil {
			l.group.T.Errorf("the content of the members: %v", errMoved)
			break
		}
		var held []offset.Range
		again("bounds of the queues", func() (err error) { held, err = l.bounds(ctx); return err })
		moved = false
		for name := range l.group.Members {
			again("drain of "+name, func() error {
				all, err := l.drain(ctx, name, held)
				if moved = moved || errors.Is(err, errMoved); moved {
					return nil
				}
				for q, content := range all {
					l.History.Drained(name, int32(q), content)
				}
				return err
			})
		}
	}
	return l.History
}

// bounds asks where each queue begins and ends.
func (l *Load) bounds(ctx context.Context) (held []offset.Range, err error) {
	cl := l.group.replica(slices.Min(slices.Collect(maps.Keys(l.group.Members))))
	defer cl.Close()
	for q := range l.group.Queues {
		first, err := cl.MinOffset(ctx, l.queue(q))
		if err != nil {
			return nil, err
		}
		end, err := cl.MaxOffset(ctx, l.queue(q))
		if err != nil {
			return nil, err
		}
		held = append(held, offset.Range{Min: first, Max: end})
	}
	return held, nil
}

var errMoved = errors.New("offset moved")

// drain reads what the queues of one member held: all or nothing, since what was not read is not lost.
func (l *Load) drain(ctx context.Context, name string, held []offset.Range) ([]history.Content, error) {
	cl := l.group.replica(name)
	defer cl.Close()
	reader := cl.NewPullConsumer(loadGroup)
	all := make([]history.Content, len(held))
	for q, of := range held {
		end := of.Max
		all[q].Min, all[q].Max = int64(of.Min), int64(end)
		for at := of.Min; at < end; {
			req := client.NewPullRequest(l.queue(int32(q)), at)
			req.Max, req.LeaderOnly = int32(min(256, end-at)), true
			r, err := reader.Pull(ctx, req)
			if err != nil {
				return nil, fmt.Errorf("queue %d at %d of %d: %w", q, at, end, err)
			}
			if r.Status == client.OffsetMoved {
				return nil, fmt.Errorf("queue %d at %d of %d: %w", q, at, end, errMoved)
			}
			if r.Status != client.Found {
				l.pause(ctx) // a follower may be a moment behind
			}
			all[q].Seen = append(all[q].Seen, seenOf(r.Messages)...)
			at = r.Next
		}
	}
	return all, nil
}

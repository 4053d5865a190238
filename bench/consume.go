package bench

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// holdTime is how long a broker may keep a pull that finds nothing.
	holdTime = time.Second
	// pullPause is the pause after a pull that failed.
	pullPause = 50 * time.Millisecond
	// turnTime is how long a worker stays with a queue that goes on while others wait.
	turnTime = 100 * time.Millisecond
)

// consume drains the queues: each worker takes a queue and pulls it, one request at a time, up to where it ended when the run began. With a
// duration it goes on with what comes later until the time is over.
func (r *running) consume(ctx context.Context) error {
	from, err := r.links.offsets(ctx, (*client.Client).MinOffset)
	if err != nil {
		return err
	}
	to, err := r.links.offsets(ctx, (*client.Client).MaxOffset)
	if err != nil {
		return err
	}
	if err := r.tryFilter(ctx); err != nil {
		return err
	}
	workers := min(r.settings.Concurrency, len(r.links.queues))
	pulls := NewRecorder("pulled", r.settings, workers)
	if err := r.begin(ctx, pulls); err != nil {
		return err
	}
	if limit := r.settings.Duration.Duration; limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, r.settings.Warmup.Duration+limit)
		defer cancel()
	}
	var order *order
	if r.settings.Ordered {
		order = newOrder(r)
	}
	waiting := make(chan int, len(r.links.queues))
	for i := range r.links.queues {
		waiting <- i
	}
	if r.settings.Duration.Duration == 0 {
		close(waiting)
	}
	var working sync.WaitGroup
	for w := range workers {
		working.Go(func() {
			d := drain{r: r, reader: r.links.client(w).NewPullConsumer(r.settings.Group), shard: pulls.Shard(w), order: order, waiting: waiting}
			d.run(ctx, from, to)
		})
	}
	working.Wait()
	r.ended = r.clock()
	if order != nil {
		order.release(context.WithoutCancel(ctx))
	}
	return nil
}

// tryFilter returns an error if the cluster refuses the filter: trying again would not help.
func (r *running) tryFilter(ctx context.Context) error {
	d := drain{r: r}
	_, err := r.links.clients[0].NewPullConsumer(r.settings.Group).Pull(ctx, d.request(r.links.queues[0], 0))
	if client.IsCode(err, protocol.SystemError, protocol.SubscriptionParseFailed) {
		return err
	}
	return nil
}

// drain is one worker of consume.
type drain struct {
	r       *running
	reader  *client.PullConsumer
	shard   *Shard
	order   *order   // nil: queues are read without locks
	waiting chan int // queues that no worker reads
}

// run takes queues until there are none, or enough was read. With a duration queues go back for the next worker when they are read to their end, or
// when their turn is over.
func (d *drain) run(ctx context.Context, next, to []offset.Queue) {
	for !d.r.enough() {
		select {
		case <-ctx.Done():
			return
		case i, ok := <-d.waiting:
			if !ok {
				return
			}
			follow := d.r.settings.Duration.Duration > 0
			began := next[i]
			next[i] = d.queue(ctx, d.r.links.queues[i], began, to[i], follow)
			if d.order != nil && next[i] > began {
				d.order.done(context.WithoutCancel(ctx), d.r.links.queues[i], next[i])
			}
			if follow {
				d.waiting <- i
			}
		}
	}
}

// queue pulls from at to to, or if it follows to the first pull that finds nothing or the end of its turn, and returns where it stopped.
func (d *drain) queue(ctx context.Context, q client.Queue, at, to offset.Queue, follow bool) offset.Queue {
	taken := time.Now()
	moved := taken
	for ctx.Err() == nil && (follow || at < to) && !d.r.enough() {
		if follow && len(d.waiting) > 0 && time.Since(taken) > turnTime {
			return at
		}
		if d.order != nil {
			if err := d.order.hold(ctx, q); err != nil {
				d.shard.Failed(err)
				pause(ctx, pullPause)
				continue
			}
		}
		req := d.request(q, at)
		if follow {
			req.Wait = turnTime
		}
		began := d.r.clock()
		got, err := d.reader.Pull(ctx, req)
		switch {
		case ctx.Err() != nil:
			return at
		case err != nil:
			d.shard.Failed(err)
			pause(ctx, pullPause)
			continue
		}
		bytes, wall := int64(0), time.Now().UnixMilli()
		for _, m := range got.Messages {
			bytes += int64(len(m.Body))
			d.shard.Aged(wall-m.BornTimestamp, wall-m.StoreTimestamp)
		}
		if n := len(got.Messages); n > 0 {
			now := d.r.clock()
			d.shard.Answered(began, now, int64(n), bytes)
			d.r.taken.Add(int64(n))
			d.r.pace(ctx)
		}
		if got.Next <= at && got.Status != client.Found { // nothing new
			if follow {
				return at
			}
			// A replica that cannot serve yet, because it has only just heard of the group, say, sends its readers to another one.
			if got.Status == client.NoMatch && time.Since(moved) < homeMax {
				pause(ctx, pullPause)
				continue
			}
			d.shard.Failed(fmt.Errorf("%w %d, it was to end at %d", errShort, at, to))
			return to
		}
		at, moved = got.Next, time.Now()
	}
	return at
}

// request asks for what the settings want.
func (d *drain) request(q client.Queue, at offset.Queue) client.PullRequest {
	s, req := d.r.settings, client.NewPullRequest(q, at)
	req.Max = int32(s.PullMax)
	switch {
	case s.Filter == "*":
	case s.FilterType == "tag":
		req.Tags = s.Filter
	default:
		req.SQL = s.Filter
	}
	if s.Ordered {
		req.Commit = at
	}
	return req
}

// enough reports whether the number of messages that was asked for has been read.
func (r *running) enough() bool {
	return r.settings.Messages > 0 && r.taken.Load() >= r.settings.Messages
}

// pace waits, after a pull, until as much is due at the rate that was asked for as has been read.
func (r *running) pace(ctx context.Context) {
	if r.settings.Rate == 0 {
		return
	}
	due := time.Duration(float64(r.taken.Load()) / r.settings.Rate * float64(time.Second))
	if early := due - r.clock(); early > 0 {
		pause(ctx, early)
	}
}

// homeMax is how long replicas may send a reader to each other before the queue counts as read.
const homeMax = 5 * time.Second

var errShort = errors.New("queue ends early: at")

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

package grpcapp

import (
	"slices"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

// DefaultListeners is how many messages a push consumer of the Java SDK processes at a time.
const DefaultListeners = 20

// Team is a consumer group of push consumers whose listeners take time. Like those of the Java SDK, they ask for more
// as soon as they have an answer, and if they are told to keep the order, they work through each answer in turn
// and retry by themselves. A Team measures how long jobs wait while a listener is idle. A job is known by the body
// of its message.
type Team struct {
	Group, Topic string
	Ordered      bool
	// StartedBefore011 makes ordered instances behave as if an earlier release had told them to keep the order.
	StartedBefore011 bool
	// Work returns how long an attempt at a job takes, and whether it succeeds.
	Work func(job string) (time.Duration, bool)

	mu        sync.Mutex
	started   map[string]bool // false while a job waits
	waiting   int
	idle      int       // listeners
	idleSince time.Time // since when jobs wait although a listener is idle; zero if none do
	report    Report
}

// Report says how a Team has worked.
type Report struct {
	NeedlessWait time.Duration // the longest time for which jobs waited although a listener was idle
	Finished     []int         // jobs, by instance
}

// Join starts an instance with the given number of listeners.
func (t *Team) Join(o Options, listeners int) (*Client, error) {
	c, err := NewConsumer(o, Subscription{Group: t.Group, Topic: t.Topic, Ordered: t.Ordered, Push: true, Batch: 256, Backoff: 10 * time.Second})
	if err != nil {
		return nil, err
	}
	in := &instance{Consumer: c, team: t, cache: make(chan []*pb.Message, 4096)}
	t.change(func() {
		in.number, t.report.Finished = len(t.report.Finished), append(t.report.Finished, 0)
		t.idle += listeners
	})
	for range listeners {
		c.running.Go(in.listen)
	}
	c.running.Go(func() {
		if t.StartedBefore011 {
			in.fill(&pb.MessageQueue{Topic: named(t.Topic)})
		}
		c.followAssignments(in.fill)
	})
	return c.Client, nil
}

// Offer records that a job can be started from now on.
func (t *Team) Offer(job string) {
	t.change(func() {
		if _, known := t.started[job]; !known {
			t.started[job] = false
			t.waiting++
		}
	})
}

// Waiting returns how many jobs were offered and not started.
func (t *Team) Waiting() (n int) {
	t.change(func() { n = t.waiting })
	return n
}

// Report returns what has happened since the last call.
func (t *Team) Report() (r Report) {
	t.change(func() {
		r = Report{t.report.NeedlessWait, slices.Clone(t.report.Finished)}
		t.report.NeedlessWait, t.idleSince = 0, time.Time{}
		clear(t.report.Finished)
	})
	return r
}

func (t *Team) change(do func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.started == nil {
		t.started = map[string]bool{}
	}
	if !t.idleSince.IsZero() {
		t.report.NeedlessWait = max(t.report.NeedlessWait, time.Since(t.idleSince))
	}
	do()
	if t.waiting == 0 || t.idle == 0 {
		t.idleSince = time.Time{}
	} else if t.idleSince.IsZero() {
		t.idleSince = time.Now()
	}
}

type instance struct {
	*Consumer
	team   *Team
	number int
	cache  chan []*pb.Message // the messages of one element are processed in turn
}

func (in *instance) keepsOrder() bool { return in.team.StartedBefore011 || in.fifo.Load() }

func (in *instance) fill(q *pb.MessageQueue) {
	batch, err := in.receive(q)
	if err != nil {
		pause(in.ctx, retryPause)
	}
	if in.keepsOrder() {
		in.enqueue(batch)
		return
	}
	for one := range slices.Chunk(batch, 1) {
		in.enqueue(one)
	}
}

func (in *instance) enqueue(messages []*pb.Message) {
	if len(messages) == 0 {
		return
	}
	select {
	case in.cache <- messages:
	case <-in.ctx.Done():
	}
}

func (in *instance) listen() {
	defer in.team.change(func() { in.team.idle-- })
	for in.ctx.Err() == nil {
		select {
		case messages := <-in.cache:
			succeeded := in.process(string(messages[0].Body))
			in.running.Go(func() { in.conclude(messages, succeeded) })
		case <-in.ctx.Done():
		}
	}
}

func (in *instance) process(job string) bool {
	t := in.team
	t.change(func() {
		if started, offered := t.started[job]; offered && !started {
			t.waiting--
		}
		t.started[job] = true
		t.idle--
	})
	takes, succeeds := t.Work(job)
	succeeds = pause(in.ctx, takes) && succeeds
	t.change(func() {
		t.idle++
		if succeeds {
			t.report.Finished[in.number]++
		}
	})
	return succeeds
}

// conclude acts on the result of the first of the messages.
func (in *instance) conclude(messages []*pb.Message, succeeded bool) {
	switch first := messages[0].GetSystemProperties(); {
	case succeeded:
		in.acknowledge(first)
		in.enqueue(messages[1:])
	case !in.keepsOrder():
		in.postpone(first)
	case pause(in.ctx, in.Backoff):
		in.enqueue(messages)
	}
}

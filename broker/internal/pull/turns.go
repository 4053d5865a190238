package pull

import (
	"net/netip"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
)

// Java's lite pull consumer blocks one of its threads (20 by default) in each long poll, and its queues wait in line
// for a thread. With more queues than threads, nobody reads some queues for as long as the others are held. No request
// gives the number of threads, and the other broker groups see the rest of the queues, so each member decides by what
// it can see: a consumer with a thread for each queue pulls a queue again as soon as its long poll is answered.
//
// While a consumer may be short of threads, its queues take turns. A round is the time in which each of them gets one.
// If the consumer has n queues on this member and p long polls, a long poll lasts p/n of a round, so n turns take one
// round however many threads this member gets. The round starts at roundMin. It grows while the consumer adds no queue
// and returns to each promptly, until long polls last as long as they ask.
//
// Source: DefaultLitePullConsumerImpl.PullTaskImpl.

const (
	// roundMin is about how long a message waits for a consumer that is short of threads, which then sends one pull for
	// each queue in that time.
	roundMin = time.Second
	// promptMax is the time in which a consumer with a free thread pulls again. It allows for a distant client, and is
	// well below roundMin, so that a queue that waits for the turns on another member is noticed here.
	promptMax = 250 * time.Millisecond
	// lateGrowth is how many times slower the round grows after a late pull than after a new queue.
	lateGrowth = 8
	// turnMin bounds the rate of a thread's pulls.
	turnMin = 10 * time.Millisecond
	// turnsExpiry is how long a queue is remembered after its last long poll began or ended. It outlasts any long poll.
	turnsExpiry = suspendMax + 10*time.Second
)

// turns shortens the long polls of lite pull consumers that have more queues than threads. All methods are safe for
// concurrent use, and mu is a leaf lock.
type turns struct {
	queuesMax int // further queues are not tracked, and their long polls last as long as they ask

	mu        sync.Mutex
	consumers map[turnConsumer]*consumerTurns
	queues    int // the number of queues of all consumers
	swept     time.Time
}

// turnConsumer identifies a thread pool. The consumers of a process may share a connection, but not a consumer group.
type turnConsumer struct {
	client netip.AddrPort
	group  string
}

type turnQueue struct {
	key   consumequeue.Key
	light string
}

// turn identifies one queue of one lite pull consumer. Other kinds of consumer have a nil *turn, which the methods of
// turns ignore.
type turn struct {
	consumer turnConsumer
	queue    turnQueue
}

type consumerTurns struct {
	queues map[turnQueue]*queueTurn
	held   int       // how many of them are in phaseHeld
	grew   time.Time // when a queue was last added
	late   time.Time // when a pull last came late; zero if none has
}

type queueTurn struct {
	phase turnPhase
	since time.Time
}

type turnPhase int

const (
	phaseReading  turnPhase = iota // its last pull has not waited; the next may be late because of flow control
	phaseHeld                      // it has a long poll
	phaseAnswered                  // its long poll has ended, and the next pull is due
)

func newTurns(queuesMax int) *turns {
	return &turns{queuesMax: queuesMax, consumers: map[turnConsumer]*consumerTurns{}}
}

// turnOf returns the turn of a pull that has passed its checks.
func turnOf(r *rpc.Request, q *pull) *turn {
	if !q.isLite(r) {
		return nil
	}
	return &turn{turnConsumer{r.Client, q.group.Name}, turnQueue{q.key, q.lightName}}
}

// arrive records that a pull has come.
func (t *turns) arrive(at *turn, now time.Time) {
	t.withQueue(at, func(c *consumerTurns, q *queueTurn) {
		if q.phase == phaseAnswered && now.Sub(q.since) > promptMax {
			c.late = now
		}
		c.enter(q, phaseReading, now)
	})
}

// hold records that a pull is about to wait, and returns for how long it may: at most the time that it asked for.
func (t *turns) hold(at *turn, asked time.Duration, now time.Time) time.Duration {
	if at == nil {
		return asked
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sweepLocked(now)
	c := t.consumers[at.consumer]
	if c == nil {
		c = &consumerTurns{queues: map[turnQueue]*queueTurn{}}
	}
	q := c.queues[at.queue]
	if q == nil {
		if t.queues >= t.queuesMax {
			return asked
		}
		q = &queueTurn{}
		t.consumers[at.consumer] = c
		c.queues[at.queue] = q
		c.grew = now
		t.queues++
	}
	c.enter(q, phaseHeld, now)
	round := max(min(now.Sub(c.grew), now.Sub(c.late)/lateGrowth), roundMin)
	if round >= asked {
		return asked
	}
	return min(max(round*time.Duration(c.held)/time.Duration(len(c.queues)), turnMin), asked)
}

// answer records that a pull is being answered.
func (t *turns) answer(at *turn, now time.Time) {
	t.withQueue(at, func(c *consumerTurns, q *queueTurn) {
		if q.phase == phaseHeld {
			c.enter(q, phaseAnswered, now)
		}
	})
}

// withQueue calls use, under the lock, if the queue is tracked.
func (t *turns) withQueue(at *turn, use func(*consumerTurns, *queueTurn)) {
	if at == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if c := t.consumers[at.consumer]; c != nil && c.queues[at.queue] != nil {
		use(c, c.queues[at.queue])
	}
}

func (c *consumerTurns) enter(q *queueTurn, phase turnPhase, now time.Time) {
	if q.phase == phaseHeld {
		c.held--
	}
	if phase == phaseHeld {
		c.held++
	}
	q.phase, q.since = phase, now
}

// sweepLocked forgets the queues that their consumers have given up. t.mu is held.
func (t *turns) sweepLocked(now time.Time) {
	if now.Sub(t.swept) < turnsExpiry/2 {
		return
	}
	t.swept = now
	for id, c := range t.consumers {
		for key, q := range c.queues {
			if now.Sub(q.since) > turnsExpiry {
				c.enter(q, phaseReading, now)
				delete(c.queues, key)
				t.queues--
			}
		}
		if len(c.queues) == 0 {
			delete(t.consumers, id)
		}
	}
}

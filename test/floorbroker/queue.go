package main

import (
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
)

// sendQueue joins the bodies of sends into one stream of bytes, and keeps each send until its part of the stream is
// committed.
type sendQueue struct {
	response remoting.Command // the same for all sends
	delay    time.Duration    // before a batch is closed
	arrived  wait.Bell

	mu      sync.Mutex
	batch   []byte // the end of the stream, not yet sent to anyone
	end     uint64 // the length of the stream
	waiting []send // in the order of the stream
}

type send struct {
	request *remoting.Request
	end     uint64 // of its body in the stream
}

func newSendQueue(response remoting.Command, delay time.Duration) *sendQueue {
	return &sendQueue{response: response, delay: delay, arrived: wait.NewBell()}
}

func (q *sendQueue) add(r *remoting.Request) {
	q.mu.Lock()
	q.batch, q.end = append(q.batch, r.Body...), q.end+uint64(len(r.Body))
	q.waiting = append(q.waiting, send{r, q.end})
	q.mu.Unlock()
	q.arrived.Ring()
}

// nextBatch waits for a send and then for the delay, and returns all that has arrived since the previous batch. It
// collects the next batch in spare.
func (q *sendQueue) nextBatch(spare []byte) []byte {
	batch := spare[:0]
	for len(batch) == 0 {
		<-q.arrived
		time.Sleep(q.delay)
		q.mu.Lock()
		batch, q.batch = q.batch, batch
		q.mu.Unlock()
	}
	return batch
}

// acknowledge answers the sends in the stream up to end.
func (q *sendQueue) acknowledge(end uint64) {
	q.mu.Lock()
	n := 0
	for n < len(q.waiting) && q.waiting[n].end <= end {
		n++
	}
	committed := q.waiting[:n]
	q.waiting = q.waiting[n:]
	q.mu.Unlock()
	for _, s := range committed {
		s.request.Reply(&q.response)
		s.request.Recycle()
	}
}

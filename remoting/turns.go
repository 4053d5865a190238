package remoting

import (
	"sync"
	"sync/atomic"
)

const (
	// turnMax is the most bytes that may be queued for the peer when a large response is built.
	turnMax = 1 << 20
	// turnsAtOnce is how many of the waiting responses are built in parallel, so that one that waits for a disk does not
	// hold up the others.
	turnsAtOnce = 4
)

// turns keeps the requests of a connection whose large answers are not made before the peer has taken the earlier ones.
// Those that came first are answered first.
type turns struct {
	count atomic.Int64 // the length of waiting

	mu      sync.Mutex
	waiting []turn
	serving sync.WaitGroup // it counts at most turnsAtOnce goroutines, and those of start
	busy    int            // how many run
	closed  bool
}

type turn struct {
	r      *Request
	answer func()
}

// AwaitTurn is for who is about to answer r with much. If the peer has yet to take what was answered before, answer
// runs when it has, on a goroutine of the connection, and AwaitTurn reports true. Otherwise it reports false, and the
// caller answers. If the connection closes first, r is discarded.
func (r *Request) AwaitTurn(answer func()) bool {
	c := r.Conn
	if c.Closed() {
		r.Discard()
		return true
	}
	if c.turns.count.Load() == 0 && c.writer.queue.size.Load() <= turnMax {
		return false
	}
	r.Park() // if too many wait, it counts as one that is being answered, and reading stops
	if !c.turns.add(turn{r, answer}) {
		r.Discard()
		return true
	}
	c.turns.next(c)
	return true
}

func (t *turns) add(w turn) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return false
	}
	t.waiting = append(t.waiting, w)
	t.count.Add(1)
	return true
}

// next has the waiting requests answered if it is time and not enough goroutines do it yet.
func (t *turns) next(c *Conn) {
	if t.count.Load() == 0 || c.writer.queue.size.Load() > turnMax {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy < turnsAtOnce && len(t.waiting) > 0 && !t.closed {
		t.busy++
		t.serving.Go(func() {
			for w, ok := t.take(c); ok; w, ok = t.take(c) {
				w.serve()
			}
		})
	}
}

// start runs f on a goroutine for which close waits. It reports false if the connection has closed.
func (t *turns) start(f func()) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.closed {
		t.serving.Go(f)
	}
	return !t.closed
}

func (w *turn) serve() {
	defer w.r.Recover()
	w.answer()
}

// take removes the request whose turn it is, or ends the serving.
func (t *turns) take(c *Conn) (w turn, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed || len(t.waiting) == 0 || c.writer.queue.size.Load() > turnMax {
		t.busy--
		return turn{}, false
	}
	w = t.waiting[0]
	t.waiting[0] = turn{}
	t.waiting = t.waiting[1:]
	t.count.Add(-1)
	return w, true
}

// close discards what waits and returns when nothing is being answered.
func (t *turns) close() {
	t.mu.Lock()
	t.closed = true
	waiting := t.waiting
	t.waiting = nil
	t.mu.Unlock()
	for _, w := range waiting {
		w.r.Discard()
	}
	t.serving.Wait()
}

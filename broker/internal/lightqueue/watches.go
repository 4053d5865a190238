package lightqueue

import (
	"sync"
	"sync/atomic"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/wait"
)

// watches tells the pops that are being served when their light queue changes. The zero value is ready for use.
type watches struct {
	pops atomic.Int64

	mu      sync.Mutex
	byQueue map[string]map[string]*watch // by queue, then by consumer group
}

// watch is shared by the pops of one consumer group in one light queue.
type watch struct {
	queue, group string
	turn         wait.Lock

	// Guarded by watches.mu.
	pops    int
	changed chan struct{} // closed at the next change; nil if nobody has asked for it
}

// join returns the watch of a pop, which must leave it.
func (ws *watches) join(queue, group string) *watch {
	ws.pops.Add(1)
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if ws.byQueue == nil {
		ws.byQueue = map[string]map[string]*watch{}
	}
	if ws.byQueue[queue] == nil {
		ws.byQueue[queue] = map[string]*watch{}
	}
	w := ws.byQueue[queue][group]
	if w == nil {
		w = &watch{queue: queue, group: group, turn: wait.NewLock()}
		ws.byQueue[queue][group] = w
	}
	w.pops++
	return w
}

func (ws *watches) leave(w *watch) {
	ws.pops.Add(-1)
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.pops--; w.pops == 0 {
		delete(ws.byQueue[w.queue], w.group)
		if len(ws.byQueue[w.queue]) == 0 {
			delete(ws.byQueue, w.queue)
		}
	}
}

// next returns a channel that is closed at the next change. Get it before reading the state, so that no change falls in
// between.
func (ws *watches) next(w *watch) <-chan struct{} {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	if w.changed == nil {
		w.changed = make(chan struct{})
	}
	return w.changed
}

// notify wakes the pops that the changes concern.
func (ws *watches) notify(changes []light.Change) {
	if ws.pops.Load() == 0 {
		return
	}
	ws.mu.Lock()
	defer ws.mu.Unlock()
	for _, c := range changes {
		if c.Kind == light.Consumed {
			ws.byQueue[c.Queue][c.Group].wakeLocked()
			continue
		}
		for _, w := range ws.byQueue[c.Queue] {
			w.wakeLocked()
		}
	}
}

// wakeLocked may be called on a nil watch.
func (w *watch) wakeLocked() {
	if w != nil && w.changed != nil {
		close(w.changed)
		w.changed = nil
	}
}

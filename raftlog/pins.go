package raftlog

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
)

const pinTime = 10 * time.Minute

// pins keep what a member that was sent an image still needs from the log, for a bounded time (design D13).
type pins struct {
	mu     sync.Mutex
	held   map[ServerID]pinned
	copies int // backups under way, which need all that is there
}

type pinned struct {
	from  offset.Index
	until time.Time
}

// pin keeps the log from an entry on for a member (wire.Member).
func (p *pins) pin(member raft.ServerID, from offset.Index) {
	id := ServerID(member)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.held == nil {
		p.held = map[ServerID]pinned{}
	}
	p.held[id] = pinned{from: from, until: time.Now().Add(pinTime)}
}

// releaseMembers ends the pins of all members.
func (p *pins) releaseMembers() {
	p.mu.Lock()
	defer p.mu.Unlock()
	clear(p.held)
}

// hold keeps the whole log until release is called, which may be repeated.
func (p *pins) hold() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.copies++
	return sync.OnceFunc(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.copies--
	})
}

// floor lowers from to what a pinned member needs. match tells how far a member's log reaches; who has reached from, or has
// had time enough, holds nothing back any more.
func (p *pins) floor(from offset.Index, match func(ServerID) offset.Index) offset.Index {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.copies > 0 {
		return 0
	}
	now, lowest := time.Now(), from
	for id, held := range p.held {
		if now.After(held.until) || match(id) >= from {
			delete(p.held, id)
			continue
		}
		lowest = min(lowest, held.from)
	}
	return lowest
}

package main

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
)

// leader replicates the bodies of sends as one stream of bytes.
type leader struct {
	response remoting.Command // the same for all sends
	arrived  wait.Bell

	mu      sync.Mutex
	batch   []byte // the end of the stream, not yet sent to anyone
	end     uint64 // the length of the stream
	waiting []send // in the order of the stream
	durable [nodes]uint64
}

type send struct {
	request *remoting.Request
	end     uint64 // of its body in the stream
}

func newLeader(response remoting.Command, delay time.Duration, own *ringLog, followers ...net.Conn) *leader {
	l := &leader{response: response, arrived: wait.NewBell()}
	go l.replicate(delay, own, followers)
	for i, follower := range followers {
		go l.readAcknowledgements(1+i, follower)
	}
	return l
}

func (l *leader) send(r *remoting.Request) {
	l.mu.Lock()
	l.batch, l.end = append(l.batch, r.Body...), l.end+uint64(len(r.Body))
	l.waiting = append(l.waiting, send{r, l.end})
	l.mu.Unlock()
	l.arrived.Ring()
}

// replicate makes one batch of all that arrived during the previous fsync and the delay. It waits for the followers only while their sockets are full.
func (l *leader) replicate(delay time.Duration, own *ringLog, followers []net.Conn) {
	var batch []byte
	for range l.arrived {
		time.Sleep(delay)
		l.mu.Lock()
		batch, l.batch = l.batch, batch[:0]
		l.mu.Unlock()
		if len(batch) == 0 {
			continue
		}
		for _, follower := range followers {
			_, err := follower.Write(batch)
			check(err)
		}
		l.stored(0, own.store(batch))
	}
}

func (l *leader) readAcknowledgements(member int, follower net.Conn) {
	for buf := make([]byte, 8); ; {
		_, err := io.ReadFull(follower, buf)
		check(err)
		l.stored(member, binary.BigEndian.Uint64(buf))
	}
}

// stored notes that a member has fsynced the stream up to end, and answers the sends that a majority has.
func (l *leader) stored(member int, end uint64) {
	l.mu.Lock()
	l.durable[member] = end
	sorted := l.durable
	slices.Sort(sorted[:])
	n := 0
	for n < len(l.waiting) && l.waiting[n].end <= sorted[nodes/2] {
		n++
	}
	committed := l.waiting[:n]
	l.waiting = l.waiting[n:]
	l.mu.Unlock()
	for _, s := range committed {
		s.request.Reply(&l.response)
		s.request.Recycle()
	}
}

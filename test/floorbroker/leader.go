package main

import (
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync"
)

// leader replicates the stream of a sendQueue to its followers.
type leader struct {
	queue *sendQueue

	mu      sync.Mutex
	durable [nodes]uint64
}

func newLeader(queue *sendQueue, own *ringLog, followers ...net.Conn) *leader {
	l := &leader{queue: queue}
	go l.replicate(own, followers)
	for i, follower := range followers {
		go l.readAcknowledgements(1+i, follower)
	}
	return l
}

// replicate makes one batch of all that arrived during the previous fsync. It waits for the followers only while their
// sockets are full.
func (l *leader) replicate(own *ringLog, followers []net.Conn) {
	var batch []byte
	for {
		batch = l.queue.nextBatch(batch)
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
	l.mu.Unlock()
	slices.Sort(sorted[:])
	l.queue.acknowledge(sorted[nodes/2])
}

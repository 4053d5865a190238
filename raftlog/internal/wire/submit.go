package wire

import (
	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
)

// pendingAnswer is an append request that raft has.
type pendingAnswer struct {
	t        *Transport
	answers  <-chan raft.RPCResponse // nil: unavailable
	last     offset.Index            // the last of the entries that a success acknowledges
	requests int                     // the number of the leader's requests, which all get the answer
}

// submitAppends hands append requests to raft until received is closed. A leader sends few entries a request, and raft
// fsyncs each request by itself. So what arrives while raft is busy joins the request that waits for it: one fsync
// covers them all, and a member with a slow disk keeps pace.
func (n *Network) submitAppends(received <-chan *raft.AppendEntriesRequest, pending chan<- pendingAnswer) {
	a := <-received
	for a != nil {
		p, next := n.submit(a, received)
		pending <- p
		if a = next; a == nil {
			a = <-received
		}
	}
}

// submit hands raft one request and what joins it. next was received and does not join.
func (n *Network) submit(a *raft.AppendEntriesRequest, received <-chan *raft.AppendEntriesRequest) (p pendingAnswer, next *raft.AppendEntriesRequest) {
	p.requests = 1
	t := n.current.Load()
	if t == nil {
		return p, nil
	}
	t.raft.Room(t.ctx.Done())
	answers := make(chan raft.RPCResponse, 1)
	for {
		// What lies behind the entries that a request covers may be the tail of a former leader. Raft takes min(leaderCommit,
		// index of last new entry), Figure 2; hashicorp/raft the end of its own log instead of the latter.
		a.LeaderCommitIndex = min(a.LeaderCommitIndex, uint64(lastOf(a)))
		select {
		case t.consumer <- raft.RPC{Command: a, RespChan: answers}:
			p.t = t
			p.answers = answers
			p.last = lastOf(a)
			return p, next
		case <-t.ctx.Done():
			return p, next
		case b, open := <-received:
			if !open || !join(a, b) {
				next, received = b, nil
				continue
			}
			p.requests++
		}
	}
}

// join makes b a part of a if it goes on where a ends, as if the leader had sent both in one request.
func join(a, b *raft.AppendEntriesRequest) bool {
	lastTerm := a.PrevLogTerm
	if n := len(a.Entries); n > 0 {
		lastTerm = a.Entries[n-1].Term
	}
	if b.Term != a.Term || b.PrevLogEntry != uint64(lastOf(a)) || b.PrevLogTerm != lastTerm || dataOf(a)+dataOf(b) > AppendBytesMax {
		return false
	}
	a.Entries, a.LeaderCommitIndex = append(a.Entries, b.Entries...), b.LeaderCommitIndex
	return true
}

// lastOf is the last entry that the receiver has if the request succeeds.
func lastOf(a *raft.AppendEntriesRequest) offset.Index {
	if n := len(a.Entries); n > 0 {
		return offset.Index(a.Entries[n-1].Index)
	}
	return offset.Index(a.PrevLogEntry)
}

// answerAppends writes until pending is closed. After a failure it goes on reading pending, so that the reader never
// waits.
func (n *Network) answerAppends(l *link, pending <-chan pendingAnswer) {
	failed := false
	for p := range pending {
		if failed {
			continue
		}
		r, flags := raft.AppendEntriesResponse{}, uint8(answerUnavailable)
		if p.answers != nil {
			if a, err := p.t.await(p.answers); err == nil {
				r, flags = appendAnswerOf(a)
			}
			// A former leader may have entries that are not durable yet, and say that it has them.
			if r.Success && p.t.raft.Durable(p.last, p.t.ctx.Done()) != nil {
				r, flags = raft.AppendEntriesResponse{}, answerUnavailable
			}
		}
		for range p.requests {
			l.head = appendAppendAnswer(l.head[:0], flags, &r)
			if failed = l.send(l.head) != nil; failed {
				l.Close()
				break
			}
		}
	}
}

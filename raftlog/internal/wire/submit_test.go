package wire

import (
	"math/rand/v2"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// request is an append request of term 3 with entries of these terms after the entry prev.
func request(prev, prevTerm, commit uint64, terms ...uint64) *raft.AppendEntriesRequest {
	a := &raft.AppendEntriesRequest{Term: 3, PrevLogEntry: prev, PrevLogTerm: prevTerm, LeaderCommitIndex: commit}
	for i, term := range terms {
		a.Entries = append(a.Entries, &raft.Log{Index: prev + 1 + uint64(i), Term: term, Data: []byte{byte(prev) + byte(i)}})
	}
	return a
}

// TestJoin: requests become one only if a leader could have sent that one.
func TestJoin(t *testing.T) {
	newer, large := request(7, 2, 6), request(7, 2, 6, 3)
	newer.Term = 4
	large.Entries[0].Data = make([]byte, AppendBytesMax)
	for name, tt := range map[string]struct{ a, b, want *raft.AppendEntriesRequest }{
		"entries":              {request(5, 1, 4, 1, 2), request(7, 2, 6, 2, 3), request(5, 1, 6, 1, 2, 2, 3)},
		"a commit index":       {request(5, 1, 4, 1, 2), request(7, 2, 7), request(5, 1, 7, 1, 2)},
		"after a commit index": {request(5, 1, 4), request(5, 1, 5, 3), request(5, 1, 5, 3)},
		"a gap":                {request(5, 1, 4, 1, 2), request(8, 2, 6, 2), nil},
		"the same once more":   {request(5, 1, 4, 1, 2), request(5, 1, 4, 1, 2), nil},
		"another entry before": {request(5, 1, 4, 1, 2), request(7, 1, 6, 2), nil},
		"another leader":       {request(5, 1, 4, 1, 2), newer, nil},
		"too much":             {request(5, 1, 4, 1, 2), large, nil},
	} {
		isAsWanted := func() bool {
			return reflect.DeepEqual(tt.a.Entries, tt.want.Entries) && tt.a.LeaderCommitIndex == tt.want.LeaderCommitIndex
		}
		if joined := join(tt.a, tt.b); joined != (tt.want != nil) || (joined && !isAsWanted()) {
			t.Errorf("%s: %v, %+v", name, joined, tt.a)
		}
	}
}

// TestRequestsThatWaitForRaftBecomeOne: raft fsyncs once for all that has arrived during its last fsync.
func TestRequestsThatWaitForRaftBecomeOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Network{}
		tr := &Transport{net: n, raft: idle{}, consumer: make(chan raft.RPC), ctx: t.Context()}
		tr.Serve()
		const requests = 5
		received, pending := make(chan *raft.AppendEntriesRequest, requests), make(chan pendingAnswer, requests)
		for prev := range uint64(requests) {
			received <- request(prev, 3, prev, 3)
		}
		close(received)
		go n.submitAppends(received, pending)
		synctest.Wait() // raft is busy
		a := (<-tr.consumer).Command.(*raft.AppendEntriesRequest)
		if p := <-pending; len(a.Entries) != requests || p.requests != requests {
			t.Errorf("of %d requests with one entry each, raft gets %d entries and answers %d requests", requests, len(a.Entries), p.requests)
		}
	})
}

// TestSubmittedRequestsStayInOrder: whatever raft takes at once, it sees every entry once and in order, and each
// request of the leader is answered.
func TestSubmittedRequestsStayInOrder(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 50 {
		n := &Network{}
		tr := &Transport{net: n, raft: idle{}, consumer: make(chan raft.RPC), ctx: t.Context()}
		tr.Serve()
		received, pending := make(chan *raft.AppendEntriesRequest), make(chan pendingAnswer, answersPending)
		const requests = 100
		go func() {
			defer close(received)
			last := uint64(0)
			for range requests {
				if random.IntN(5) == 0 {
					last -= min(last, 3) // the leader sends some once more
				}
				a := request(last, 3, last, []uint64{3, 3, 3}[:random.IntN(4)]...)
				last = uint64(lastOf(a))
				received <- a
			}
		}()
		go func() {
			defer close(pending)
			n.submitAppends(received, pending)
		}()
		answered := make(chan int)
		go func() {
			sum := 0
			for p := range pending {
				sum += p.requests
			}
			answered <- sum
		}()
		held := uint64(0)
		for sum := -1; sum < 0; {
			select {
			case rpc := <-tr.consumer:
				a := rpc.Command.(*raft.AppendEntriesRequest)
				if a.PrevLogEntry > held || a.LeaderCommitIndex > uint64(lastOf(a)) || verifySequence(a) != nil {
					t.Fatalf("%+v after entry %d", a, held)
				}
				held = uint64(lastOf(a))
			case sum = <-answered:
				if sum != requests {
					t.Fatalf("%d of %d requests are answered", sum, requests)
				}
			}
		}
	}
}

func verifySequence(a *raft.AppendEntriesRequest) error {
	for i, e := range a.Entries {
		if e.Index != a.PrevLogEntry+1+uint64(i) {
			return errFrame
		}
	}
	return nil
}

// idle is a Raft that has room.
type idle struct{ Raft }

func (idle) Room(<-chan struct{}) {}

// TestAClosedPipelineRefusesRepetitionsToo: raft opens the next pipeline only after a request was refused.
func TestAClosedPipelineRefusesRepetitionsToo(t *testing.T) {
	a := request(5, 1, 5)
	answered := make(chan struct{})
	close(answered)
	p := &pipeline{peer: &Peer{}, closed: make(chan struct{}), called: time.Now(), told: told{last: 5, commit: 5, at: time.Now(), done: answered}}
	if _, err := p.AppendEntries(a, nil); err != nil {
		t.Errorf("an open pipeline: %v", err)
	}
	close(p.closed)
	if _, err := p.AppendEntries(a, nil); err != raft.ErrPipelineShutdown {
		t.Errorf("a closed pipeline: %v", err)
	}
}

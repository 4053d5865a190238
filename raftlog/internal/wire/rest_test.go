package wire

import (
	"context"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/wait"
)

// restingPipeline is one to a follower that has the entries up to 5 and was just told what is committed. It comes with
// the follower's side of its connection.
func restingPipeline(ctx context.Context, commit uint64) (*pipeline, net.Conn) {
	near, far := net.Pipe()
	answered := make(chan struct{})
	close(answered)
	n := New(Config{Logger: hclog.NewNullLogger()}, Member{})
	p := &pipeline{t: &Transport{net: n, ctx: ctx}, peer: n.Peer("b"), link: newLink(n, near, "b", purposeAppend, true),
		sent: make(chan *appendFuture, pipelineDepth), results: make(chan raft.AppendFuture, 1), closed: make(chan struct{}),
		stir: wait.NewBell(), called: time.Now(),
		told: told{last: 5, commit: commit, at: time.Now(), done: answered}}
	p.t.pipelines.add(p)
	return p, far
}

// TestAPipelineRests: how long a poll of raft is held back that comes 20 ms after the last request.
func TestAPipelineRests(t *testing.T) {
	const poll = 20 * time.Millisecond
	for _, c := range []struct {
		name   string
		commit uint64
		pause  time.Duration // before the poll
		event  func(p *pipeline, end func())
		want   time.Duration
		err    error
	}{
		{"the log grows", 5, poll, func(p *pipeline, _ func()) { p.t.Stir() }, time.Millisecond, nil},
		{"the pipeline is closed", 5, poll, func(p *pipeline, _ func()) { close(p.closed) }, time.Millisecond, raft.ErrPipelineShutdown},
		{"the connection breaks", 5, poll, func(p *pipeline, _ func()) { p.link.Close() }, time.Millisecond, raft.ErrPipelineShutdown},
		{"the instance ends", 5, poll, func(_ *pipeline, end func()) { end() }, time.Millisecond, nil},
		{"an entry is not committed", 4, poll, nil, 0, nil},
		{"raft wants to know it now", 5, time.Millisecond, nil, 0, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx, end := context.WithCancel(t.Context())
				defer end()
				p, _ := restingPipeline(ctx, c.commit)
				time.Sleep(c.pause)
				began := time.Now()
				if c.event != nil {
					time.AfterFunc(time.Millisecond, func() { c.event(p, end) })
				}
				if _, err := p.AppendEntries(request(5, 1, c.commit), nil); err != c.err || time.Since(began) != c.want {
					t.Errorf("held back for %v, %v; want %v, %v", time.Since(began), err, c.want, c.err)
				}
			})
		})
	}
}

// TestARestMissesNothing: the log grew after raft had looked at it, and before the pipeline came to rest.
func TestARestMissesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := restingPipeline(t.Context(), 5)
		time.Sleep(wakeful)
		p.t.Stir()
		began := time.Now()
		if _, err := p.AppendEntries(request(5, 1, 5), nil); err != nil || time.Since(began) != 0 {
			t.Errorf("held back for %v, %v", time.Since(began), err)
		}
	})
}

// TestARestWaitsForRaftToSeeTheLog: raft hears of an entry only after the log has it, on a busy machine some polls
// later.
func TestARestWaitsForRaftToSeeTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, _ := restingPipeline(t.Context(), 5)
		p.t.Grew(6)
		for range 5 {
			time.Sleep(2 * wakeful)
			began := time.Now()
			if _, err := p.AppendEntries(request(5, 1, 5), nil); err != nil || time.Since(began) != 0 {
				t.Fatalf("held back for %v, %v", time.Since(began), err)
			}
		}
	})
}

// TestARestingPipelineRepeatsItself: seldom, and without raft.
func TestARestingPipelineRepeatsItself(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, follower := restingPipeline(t.Context(), 5)
		go io.Copy(io.Discard, follower)
		time.AfterFunc(3*restFor+restFor/2, p.t.Stir)
		time.Sleep(wakeful)
		if _, err := p.AppendEntries(request(5, 1, 5), nil); err != nil || len(p.sent) != 3 {
			t.Errorf("%d requests in the time of three, %v", len(p.sent), err)
		}
		follower.Close()
	})
}

// TestAnAnswerToAHeartbeatIsContact also for the pipeline, as long as that takes it.
func TestAnAnswerToAHeartbeatIsContact(t *testing.T) {
	p, _ := restingPipeline(t.Context(), 5)
	if p.t.pipelines.to(p.peer) != p || p.t.pipelines.to(&Peer{}) != nil {
		t.Error("the pipeline is not found, or that of another member")
	}
	beat, sent := &raft.AppendEntriesRequest{Term: 3}, time.Now()
	if p.heard(beat, &raft.AppendEntriesResponse{Term: 3}, sent) {
		t.Error("a refusal is not left to raft")
	}
	answer := &raft.AppendEntriesResponse{Term: 3, Success: true}
	if !p.heard(beat, answer, sent) || p.heard(beat, answer, sent) {
		t.Error("of two answers the pipeline has room for one")
	}
	answer.Success = false // the next heartbeat uses it again
	f := <-p.Consumer()
	if f.Request() != beat || !f.Response().Success || f.Start() != sent || f.Error() != nil {
		t.Errorf("raft hears %+v", f)
	}
	if !p.heard(beat, &raft.AppendEntriesResponse{Term: 4}, sent) || (<-p.Consumer()).Response().Term != 4 {
		t.Error("raft does not hear of a later term")
	}
	p.Close()
	if p.heard(beat, &raft.AppendEntriesResponse{Term: 3, Success: true}, sent) || p.t.pipelines.to(p.peer) != nil {
		t.Error("a pipeline that is closed takes answers")
	}
}

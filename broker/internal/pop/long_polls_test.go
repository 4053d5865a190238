package pop

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// receives has count receives come over one connection, each of which waits for an answer.
func receives(t *testing.T, count int, limits remoting.Limits, serve func(r *rpc.Request)) (answered chan *remoting.Command) {
	s := remoting.NewServer(remoting.ServerOptions{Limits: limits, Handler: remoting.HandlerFunc(func(r *remoting.Request) { serve(&rpc.Request{Request: r}) })})
	ours, theirs := net.Pipe()
	var served sync.WaitGroup
	served.Go(func() { _ = s.ServeConn(t.Context(), theirs) })
	c := remoting.NewConn(ours, remoting.ClientOptions{})
	t.Cleanup(func() {
		_ = c.Close()
		<-c.Done()
		served.Wait()
	})
	answered = make(chan *remoting.Command, count)
	for range count {
		c.Go(&remoting.Command{Code: protocol.CodePopMessage}, time.Minute, func(resp *remoting.Command, _ error) { answered <- resp })
	}
	return answered
}

func lineOfReceives(most int) (*longPolls, *waitQueue) {
	l := &waitQueue{groupTopic: groupTopic{"g", "T"}, waiting: map[waitKey][]*request{}}
	var config atomic.Pointer[settings.Config]
	config.Store(&settings.Config{PullsParkedMax: most})
	return &longPolls{settings: settings.New(&config, nil), waitQueues: map[groupTopic]*waitQueue{l.groupTopic: l}}, l
}

// The time of a receive may be over before it stands in its line: nobody else would answer it, and the next message
// would be taken for a client that has gone.
func TestAReceiveEndsThatHasNextToNoTime(t *testing.T) {
	p, l := lineOfReceives(1)
	came := make(chan *rpc.Request, 1)
	answered := receives(t, 1, remoting.Limits{}, func(r *rpc.Request) { came <- r })
	q := &request{rpc: <-came, waitQueue: l, deadline: time.Now().Add(time.Millisecond)}
	var waits sync.WaitGroup
	p.mu.Lock() // as while many messages are applied
	waits.Go(func() { p.park(q, 0) })
	<-time.After(50 * time.Millisecond)
	p.mu.Unlock()
	waits.Wait()
	select {
	case resp := <-answered:
		if resp == nil || resp.Code != protocol.PollingTimeout || p.waiting.Load() != 0 {
			t.Errorf("it is answered %+v, and %d wait", resp, p.waiting.Load())
		}
	case <-time.After(10 * time.Second):
		t.Error("it is not answered")
	}
}

// A connection on which too many receives wait takes no room from the others, and gives them none.
func TestRefusedReceivesAreNotCounted(t *testing.T) {
	p, l := lineOfReceives(100)
	answered := receives(t, 20, remoting.Limits{InFlight: 1}, func(r *rpc.Request) {
		p.park(&request{rpc: r, waitQueue: l, deadline: time.Now().Add(time.Minute)}, 0)
	})
	for range 4 {
		if resp := <-answered; resp == nil || resp.Code != protocol.PollingFull {
			t.Fatalf("%+v", resp)
		}
	}
	if waiting := l.drain(); len(waiting) != 16 || p.waiting.Load() != 16 {
		t.Errorf("%d wait, counted as %d", len(waiting), p.waiting.Load())
	}
}

func TestEndingASeriesAnswersItsPopsAndForgetsThem(t *testing.T) {
	p, l := lineOfReceives(100)
	all := []string{"1", "2", "1", ""}
	came := make(chan *rpc.Request, len(all))
	answered := receives(t, len(all), remoting.Limits{}, func(r *rpc.Request) { came <- r })
	for _, series := range all {
		p.park(&request{rpc: <-came, waitQueue: l, series: series, deadline: time.Now().Add(time.Hour)}, 0)
	}

	l.expireSeries("")
	l.expireSeries("1")
	for range 2 {
		if resp := <-answered; resp == nil || resp.Code != protocol.PollingTimeout {
			t.Fatalf("%+v", resp)
		}
	}
	if len(l.numbered) != 1 || len(l.numbered["2"]) != 1 {
		t.Errorf("the index has %v", l.numbered)
	}
	if waiting := l.drain(); len(waiting) != 2 || len(l.numbered) != 0 {
		t.Errorf("%d wait, and the index has %v after them", len(waiting), l.numbered)
	}
}

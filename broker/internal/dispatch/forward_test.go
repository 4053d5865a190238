package dispatch

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/replica"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// TestWhatFindsTheStreamFullWaits: a leader that stalls has a hundred times as many requests waiting as may be under
// way at a time. Each reaches it once, in order, or is told that it did not.
func TestWhatFindsTheStreamFullWaits(t *testing.T) {
	for name, tt := range map[string]struct {
		stall  time.Duration
		served bool
	}{"the leader goes on": {time.Second, true}, "it does not": {time.Hour, false}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { stalledLeader(t, tt.stall, tt.served) })
		})
	}
}

func stalledLeader(t *testing.T, stall time.Duration, served bool) {
	const room, requests = 8, 800
	began := time.Now()
	var arrived atomic.Int64
	codes := forwarded(t, room, requests, nil, func(int) time.Duration { return 2 * time.Second }, func(r *remoting.Request) {
		if at, _ := r.Ext.Get("n"); at != fmt.Sprint(arrived.Add(1)-1) {
			t.Errorf("request %s is number %d", at, arrived.Load())
		}
		time.AfterFunc(time.Until(began.Add(stall)), func() { r.Reply(&remoting.Command{}) })
	})
	if took := time.Since(began); took > 2*time.Second+100*time.Millisecond {
		t.Errorf("answered after %v", took)
	}
	switch {
	case served && codes[protocol.Success] != requests:
		t.Errorf("answers: %v", codes)
	case !served && (codes[protocol.SystemError] != room || codes[protocol.ServiceNotAvailable] != requests-room || arrived.Load() != room):
		t.Errorf("answers: %v, %d requests reached the leader", codes, arrived.Load())
	}
}

// TestARequestWithLittleTimeLeft ends alone: it has waited for an election, and the new leader needs longer for its
// first answer.
func TestARequestWithLittleTimeLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		left := func(n int) time.Duration { return time.Duration(n+1) * 20 * time.Millisecond }
		codes := forwarded(t, 100, 100, nil, left, func(r *remoting.Request) {
			time.AfterFunc(50*time.Millisecond, func() { r.Reply(&remoting.Command{}) })
		})
		if codes[protocol.SystemError] != 2 || codes[protocol.Success] != 98 {
			t.Errorf("answers: %v, want 2 of 100 without the leader's", codes)
		}
	})
}

// TestForwardedSendsKeepTheirBodies checks that the memory of a send is not reused before its last attempt. The leader
// refuses the first attempt of every other send, and the successful sends in between are recycled. The sizes cover
// bodies that the stream copies, that it borrows, and that have a read buffer of their own.
func TestForwardedSendsKeepTheirBodies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const requests = 90
		body := func(n int) []byte { return bytes.Repeat([]byte{byte(n)}, []int{1 << 10, 8 << 10, 80 << 10}[n%3]) }
		var attempts [requests]int
		codes := forwarded(t, 4, requests, body, func(int) time.Duration { return 2 * time.Second }, func(r *remoting.Request) {
			text, _ := r.Ext.Get("n")
			n, err := strconv.Atoi(text)
			if err != nil || !bytes.Equal(r.Body, body(n)) {
				t.Errorf("send %q arrived with another body, of %d bytes", text, len(r.Body))
			}
			if attempts[n]++; n%2 == 1 && attempts[n] == 1 {
				r.Reply(&remoting.Command{Code: protocol.ServiceNotAvailable, Ext: protocol.Fields{{Key: rpc.NotLeaderKey, Value: "true"}}})
				return
			}
			r.Reply(&remoting.Command{})
		})
		if codes[protocol.Success] != requests {
			t.Errorf("answers: %v", codes)
		}
		for n, got := range attempts {
			if want := 1 + n%2; got != want {
				t.Errorf("send %d reached the leader %d times, want %d", n, got, want)
			}
		}
	})
}

// forwarded has a follower hand requests to a leader, request n with so much time left, and counts the codes of the
// answers. If body is not nil, the requests are sends with those bodies.
func forwarded(t *testing.T, room, requests int, body func(n int) []byte, left func(n int) time.Duration, leads remoting.HandlerFunc) map[int32]int {
	network := netsim.New()
	ln, err := network.Host("leader").Listen(":1")
	if err != nil {
		t.Fatal(err)
	}
	leader := remoting.NewServer(remoting.ServerOptions{Handler: leads})
	ctx, stop := context.WithCancel(context.Background())
	var loops sync.WaitGroup
	loops.Go(func() { _ = leader.Serve(ctx, ln) })
	roles := replica.NewRoles()
	roles.Set(replica.Role{Leader: "l"})
	var f *Forwarder
	gate := rpc.NewGate(roles, func(r *rpc.Request) { f.forward(r, "l") })
	open := func(ctx context.Context, _ raftlog.ServerID) (net.Conn, error) {
		return network.Host("follower").Dial(ctx, "leader:1")
	}
	f = NewForwarder(open, gate, roles, nil, remoting.Limits{Pending: room}, 2*time.Second, hclog.NewNullLogger())
	loops.Go(func() { f.Run(ctx) })
	loops.Go(func() { gate.Run(ctx) })

	came := 0
	member := remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) {
		f.forward(&rpc.Request{Request: r, Rule: &rpc.Rule{Class: protocol.Produce, StoresMessage: body != nil}, Deadline: r.Received.Add(left(came))}, "l")
		came++
	})})
	port, err := network.Host("follower").Listen(":2")
	if err != nil {
		t.Fatal(err)
	}
	loops.Go(func() { _ = member.Serve(ctx, port) })
	client := remoting.NewClient(remoting.ClientOptions{Dial: network.Host("client").Dial})
	codes, answered := map[int32]int{}, make(chan int32, requests)
	for i := range requests {
		req := &remoting.Command{Code: 10, Ext: protocol.Fields{{Key: "n", Value: strconv.Itoa(i)}}}
		if body != nil {
			req.Body = body(i)
		}
		client.Go("follower:2", req, time.Minute, func(resp *remoting.Command, err error) {
			if err != nil {
				t.Error(err)
				answered <- -1
				return
			}
			answered <- resp.Code
		})
	}
	for range requests {
		codes[<-answered]++
	}
	_ = client.Close()
	stop()
	loops.Wait()
	return codes
}

// TestASilentLeaderHoldsNobodyUp: what waits for the way to a leader that does not answer goes to the next one as soon
// as that is known.
func TestASilentLeaderHoldsNobodyUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network, ctx, roles := netsim.New(), t.Context(), replica.NewRoles()
		roles.Set(replica.Role{Term: 1, Leader: "silent"})
		open := func(ctx context.Context, to raftlog.ServerID) (net.Conn, error) {
			if to == "silent" {
				<-ctx.Done()
				return nil, ctx.Err()
			}
			return network.Host("follower").Dial(ctx, "next:1")
		}
		var f *Forwarder
		gate := rpc.NewGate(roles, func(r *rpc.Request) { f.forward(r, roles.Load().Leader) })
		f = NewForwarder(open, gate, roles, nil, remoting.Limits{Pending: 10}, 2*time.Second, hclog.NewNullLogger())
		ctx, stop := context.WithCancel(ctx)
		var loops sync.WaitGroup
		serve := func(host, port string, handle remoting.HandlerFunc) {
			ln, err := network.Host(host).Listen(port)
			if err != nil {
				t.Fatal(err)
			}
			loops.Go(func() { _ = remoting.NewServer(remoting.ServerOptions{Handler: handle}).Serve(ctx, ln) })
		}
		serve("next", ":1", func(r *remoting.Request) { r.Reply(&remoting.Command{}) })
		serve("follower", ":2", func(r *remoting.Request) {
			f.forward(&rpc.Request{Request: r, Rule: &rpc.Rule{}, Deadline: r.Received.Add(2 * time.Second)}, roles.Load().Leader)
		})
		loops.Go(func() { f.Run(ctx) })
		loops.Go(func() { gate.Run(ctx) })
		const known = 100 * time.Millisecond
		time.AfterFunc(known, func() { roles.Set(replica.Role{Term: 2, Leader: "next"}) })
		client, began := remoting.NewClient(remoting.ClientOptions{Dial: network.Host("client").Dial}), time.Now()
		resp, err := client.Invoke(ctx, "follower:2", &remoting.Command{Code: 10})
		if took := time.Since(began); err != nil || resp.Code != protocol.Success || took > known+rpc.GateRetry+time.Millisecond {
			t.Errorf("answered after %v: %+v %v", took, resp, err)
		}
		_ = client.Close()
		stop()
		loops.Wait()
	})
}

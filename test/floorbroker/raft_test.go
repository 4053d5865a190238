package main

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The route names the first member, so it has to lead whichever member wins the first election.
func TestRaftFloorAcknowledgesOnlyWithAMajority(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var listeners []net.Listener
	var peers []raftlog.Peer
	for node := range nodes {
		listeners = append(listeners, listen(anyPort))
		peers = append(peers, raftlog.Peer{Name: memberName(node), Address: listeners[node].Addr().String()})
	}
	clients := listen(anyPort)
	start := func(node int) (m *raftMember, stop func()) {
		m = openRaftMember(node, peers, listeners[node], t.TempDir(), sendResponse(addressOf(clients)))
		ctx, cancel := context.WithCancel(ctx)
		var running sync.WaitGroup
		running.Go(func() {
			if err := m.run(ctx); err != nil {
				t.Errorf("member %d: %v", node, err)
			}
		})
		stop = func() { cancel(); running.Wait() }
		t.Cleanup(stop)
		return m, stop
	}
	first, _ := start(0)
	_, stopSecond := start(1)
	_, stopThird := start(2)
	go func() {
		check(remoting.NewServer(remoting.ServerOptions{Handler: handler(first.send, cluster{groups: 1})}).Serve(context.Background(), clients))
	}()
	client := remoting.NewConn(dial(addressOf(clients)), remoting.ClientOptions{})
	defer client.Close()
	var remark string
	acknowledged := func() bool {
		response, err := client.Invoke(ctx, &remoting.Command{Code: protocol.CodeSendMessageV2, Body: []byte("a message")})
		if err != nil {
			t.Fatalf("%v; the last remark was %q", err, remark)
		}
		remark = response.Remark
		return response.Code == protocol.Success
	}

	awaitAcknowledgement := func(when string) {
		if err := wait.Until(ctx, acknowledged); err != nil {
			t.Fatalf("no acknowledgement %s: %v; the last remark was %q", when, err, remark)
		}
	}

	awaitAcknowledgement("after the start")
	_ = first.node.TransferLeadership(ctx, memberName(1)) // it may report a failure, because leadership comes back at once
	awaitAcknowledgement("after another member was elected")
	stopSecond()
	awaitAcknowledgement("with one follower")
	stopThird()
	if acknowledged() {
		t.Fatal("the first member acknowledged a send without a follower")
	}
}

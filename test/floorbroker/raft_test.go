package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The client port and the proposer of this test end with the process, as the command's do.
func TestRaftFloorAcknowledgesOnlyWithAMajority(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var transports []*raft.NetworkTransport
	var addresses, files []string
	for node := range nodes {
		transports = append(transports, listenForRaft(anyPort.String()))
		addresses = append(addresses, string(transports[node].LocalAddr()))
		files = append(files, filepath.Join(t.TempDir(), "log"))
	}
	clients := listen(anyPort)
	queue := newSendQueue(sendResponse(addressOf(clients)), 0)
	var members []*raft.Raft
	stop := func(node int) { check(members[node].Shutdown().Error()) }
	for node := range nodes {
		own := newRingLog(files[node])
		members = append(members, startRaft(node, addresses, transports[node], own))
		defer stop(node)
		if node == 0 {
			go propose(members[0], queue, own)
		}
	}
	go func() {
		check(remoting.NewServer(remoting.ServerOptions{Handler: handler(queue.add, cluster{groups: 1})}).Serve(context.Background(), clients))
	}()
	client := remoting.NewConn(dial(addressOf(clients)), remoting.ClientOptions{})
	defer client.Close()
	request := func(body string) *remoting.Command {
		return &remoting.Command{Code: protocol.CodeSendMessageV2, Body: []byte(body)}
	}
	copies := func(body string) (n int) {
		for _, name := range files {
			data, err := os.ReadFile(name)
			check(err)
			if bytes.Contains(data, []byte(body)) {
				n++
			}
		}
		return n
	}

	for i, body := range []string{"sent before the election, with two followers", "sent with one follower"} {
		if response, err := client.Invoke(ctx, request(body)); err != nil || response.Code != protocol.Success {
			t.Fatalf("%s: response %v, error %v", body, response, err)
		}
		if n := copies(body); n < 2 {
			t.Fatalf("%s: acknowledged with %d copies", body, n)
		}
		stop(1 + i)
	}

	const alone = "sent without a follower"
	client.Go(request(alone), time.Minute, func(*remoting.Command, error) {})
	err := wait.Until(ctx, func() bool { return members[0].State() != raft.Leader && copies(alone) == 1 })
	if waiting := waitingSends(queue); err != nil || waiting != 1 {
		t.Fatalf("after the leader has stepped down, %d sends wait (%v), want 1", waiting, err)
	}
}

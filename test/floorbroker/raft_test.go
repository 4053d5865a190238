package main

import (
	"bytes"
	"context"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// recordedFile remembers what was written to a file, and how much of that was fsynced.
type recordedFile struct {
	vfs.File

	mu      sync.Mutex
	written []byte
	synced  int
}

func (f *recordedFile) WriteAt(b []byte, at int64) (int, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.written = append(f.written, b...)
	return f.File.WriteAt(b, at)
}

func (f *recordedFile) Sync() error {
	err := f.File.Sync() // only the goroutine that writes calls Sync
	f.mu.Lock()
	defer f.mu.Unlock()
	f.synced = len(f.written)
	return err
}

func (f *recordedFile) hasSynced(body string) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return bytes.Contains(f.written[:f.synced], []byte(body))
}

// The client port and the proposer of this test end with the process, as the command's do.
func TestRaftFloorAcknowledgesOnlyWithAMajority(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	var transports []*raft.NetworkTransport
	var addresses []string
	var files []*recordedFile
	for node := range nodes {
		transports = append(transports, listenForRaft(anyPort.String()))
		addresses = append(addresses, string(transports[node].LocalAddr()))
	}
	clients := listen(anyPort)
	queue := newSendQueue(sendResponse(addressOf(clients)), 0)
	var members []*raft.Raft
	stop := func(node int) { check(members[node].Shutdown().Error()) }
	for node := range nodes {
		own := newRingLog(filepath.Join(t.TempDir(), "log"))
		files = append(files, &recordedFile{File: own.file})
		own.file = files[node]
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
		for _, file := range files {
			if file.hasSynced(body) {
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
			t.Fatalf("%s: acknowledged with %d fsynced copies", body, n)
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

package main

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var anyPort = netip.MustParseAddrPort("127.0.0.1:0")

func addressOf(ln net.Listener) netip.AddrPort { return netip.MustParseAddrPort(ln.Addr().String()) }

func waitingSends(q *sendQueue) int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting)
}

// A floor that acknowledged too early would be faster than any correct broker can be. The servers of this test end with
// the process, as the command's do.
func TestSendWaitsForAMajority(t *testing.T) {
	for _, path := range []string{"leader", "alias"} {
		t.Run(path, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			first, toFirst := net.Pipe()
			second, toSecond := net.Pipe()
			ln := listen(anyPort)
			address := addressOf(ln)
			q := newSendQueue(sendResponse(address), 0)
			l := newLeader(q, newRingLog(filepath.Join(t.TempDir(), "log")), toFirst, toSecond)
			go func() {
				check(remoting.NewServer(remoting.ServerOptions{Handler: handler(q.add, cluster{groups: 1})}).Serve(context.Background(), ln))
			}()
			if path == "alias" {
				alias := listen(anyPort)
				go serveAlias(alias, address)
				address = addressOf(alias)
			}
			client := remoting.NewConn(dial(address), remoting.ClientOptions{})
			defer client.Close()

			const body = "a message"
			answered := make(chan error, 1)
			client.Go(&remoting.Command{Code: protocol.CodeSendMessageV2, Body: []byte(body)}, time.Minute, func(_ *remoting.Command, err error) { answered <- err })
			for _, follower := range []net.Conn{first, second} {
				got := make([]byte, len(body))
				if _, err := io.ReadFull(follower, got); err != nil || string(got) != body {
					t.Fatalf("a follower received %q (%v), want %q", got, err, body)
				}
			}
			err := wait.Until(ctx, func() bool {
				l.mu.Lock()
				defer l.mu.Unlock()
				return l.durable[0] == uint64(len(body))
			})
			if waiting := waitingSends(q); err != nil || waiting != 1 {
				t.Fatalf("after the leader's own fsync, %d sends wait (%v), want 1", waiting, err)
			}
			if _, err := second.Write(binary.BigEndian.AppendUint64(nil, uint64(len(body)))); err != nil {
				t.Fatal(err)
			}
			if err := <-answered; err != nil {
				t.Fatalf("after a follower's fsync: %v", err)
			}
		})
	}
}

func TestEveryBrokerNameHasItsOwnPort(t *testing.T) {
	c := cluster{groups: 9, aliases: 2, port: 25000}
	owners := map[string]string{}
	for node := range nodes {
		owners[c.replicationAddress(node).String()] = "replication"
	}
	for _, b := range c.route().BrokerDatas {
		if other, taken := owners[b.BrokerAddrs[0]]; taken {
			t.Errorf("%s and %s share %s", b.BrokerName, other, b.BrokerAddrs[0])
		}
		owners[b.BrokerAddrs[0]] = b.BrokerName
	}
	if want := nodes + 9*3; len(owners) != want {
		t.Errorf("%d ports, want %d", len(owners), want)
	}
}

func TestRouteNamesAnExternalLeader(t *testing.T) {
	c := cluster{groups: 1, aliases: 2, port: 25000, externalLeader: netip.MustParseAddrPort("127.0.0.1:10911")}
	var got []string
	for _, b := range c.route().BrokerDatas {
		got = append(got, b.BrokerAddrs[0])
	}
	if want := []string{"127.0.0.1:10911", "127.0.0.1:25004", "127.0.0.1:25005"}; !slices.Equal(got, want) {
		t.Errorf("the route has the addresses %v, want %v", got, want)
	}
}

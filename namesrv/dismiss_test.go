package namesrv

import (
	"context"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// countingClient is a client that counts its connections.
func (b *bench) countingClient(host string) (*remoting.Client, *atomic.Int32) {
	dials := new(atomic.Int32)
	return remoting.NewClient(remoting.ClientOptions{Dial: func(ctx context.Context, address string) (net.Conn, error) {
		dials.Add(1)
		return b.net.Host(host).Dial(ctx, address)
	}}), dials
}

func TestANameServerWithoutLeadersSendsItsClientsElsewhere(t *testing.T) {
	const poll = 10 // seconds
	never, always := func(int) bool { return false }, func(int) bool { return true }
	for name, c := range map[string]struct {
		groups           []string
		leader, follower func(second int) bool // whether it reaches the NameServer
		wantDials        int32                 // for the polls at 0, 10, 20, 30 and 40 s
	}{
		"a healthy broker group":          {nil, always, always, 1},
		"no brokers yet":                  {nil, never, never, 1},
		"an election":                     {nil, func(s int) bool { return s != 12 && s != 13 }, always, 1},
		"cut off with a follower":         {nil, func(s int) bool { return s < 12 }, always, 4},
		"cut off alone":                   {nil, func(s int) bool { return s < 12 }, never, 4},
		"a partition that ends":           {nil, func(s int) bool { return s < 12 || s > 17 }, always, 2},
		"started beside a follower":       {nil, never, always, 5},
		"its broker groups never reached": {[]string{"g"}, never, never, 2},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, Options{ReadyAfter: 35 * time.Second, Groups: c.groups}, func(b *bench) {
				client, dials := b.countingClient("c")
				tool, toolDials := b.countingClient("t")
				leader, leaderDials := b.countingClient("l")
				follower, followerDials := b.countingClient("f")
				for _, c := range []*remoting.Client{client, tool, leader, follower} {
					defer c.Close()
				}
				for second := range 4*poll + 1 {
					if c.leader(second) {
						b.registerAs(leader, "l:10911", 0, 1, registerBody(1, "orders"), "raftmqTopics", "full", protocol.RegisterMembersField, "3")
					}
					if c.follower(second) {
						b.registerAs(follower, "f:10911", 1, 1, registerBody(1), "raftmqTopics", "full", protocol.RegisterMembersField, "3")
					}
					if second%poll == 0 { // ask fails the test unless there is an answer
						b.ask(tool, 106, nil)
						b.ask(tool, 105, nil, "topic", "orders")
						b.ask(client, 105, nil, "topic", "orders")
						b.ask(client, 105, nil, "topic", "payments")
					}
					<-time.After(time.Second)
				}
				if dials.Load() != c.wantDials || max(toolDials.Load(), leaderDials.Load(), followerDials.Load()) != 1 {
					t.Errorf("connections: client %d, want %d; tool %d, leader %d and follower %d, want at most one each",
						dials.Load(), c.wantDials, toolDials.Load(), leaderDials.Load(), followerDials.Load())
				}
			})
		})
	}
}

func TestANameServerThatAMajorityReachesKeepsItsClients(t *testing.T) {
	for name, c := range map[string]struct {
		size, left int // members before and after the leader falls silent
		oneAddress bool
		keeps      bool
	}{
		"two of three":                   {3, 2, false, true},
		"two of four":                    {4, 2, false, false},
		"three of five":                  {5, 3, false, true},
		"two of three behind a balancer": {3, 2, true, true},
		"one of three behind a balancer": {3, 1, true, false},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, Options{}, func(b *bench) {
				client, dials := b.countingClient("c")
				defer client.Close()
				members, _ := b.countingClient("m")
				defer members.Close()

				first := 0
				for range 9 { // no registration expires
					for id := first; id < c.size; id++ {
						address := fmt.Sprintf("n%d:10911", id)
						fields := []string{"raftmqTopics", "full", protocol.RegisterMembersField, fmt.Sprint(c.size)}
						if c.oneAddress {
							address = "balancer:10911"
							fields = append(fields, protocol.RegisterNodeField, fmt.Sprint("n", id))
						}
						b.registerAs(members, address, id, 1, registerBody(1, "orders"), fields...)
					}
					if first == 0 {
						b.ask(client, 105, nil, "topic", "orders")
					}
					first = c.size - c.left
					<-time.After(time.Second)
				}

				b.ask(client, 105, nil, "topic", "orders")
				if kept := dials.Load() == 1; kept != c.keeps {
					t.Errorf("the client has connected %d times", dials.Load())
				}
			})
		})
	}
}

func TestARocketMQBrokerThatRegistersRarelyKeepsTheClients(t *testing.T) {
	bubble(t, Options{}, func(b *bench) {
		client, dials := b.countingClient("c")
		defer client.Close()
		master, _ := b.countingClient("m")
		defer master.Close()

		for range 3 {
			b.registerAs(master, "m:10911", 0, 0, registerBody(0, "orders", "payments"))
			b.ask(client, 105, nil, "topic", "orders")
			<-time.After(9 * time.Second) // of a timeout of 10 s
		}
		if dials.Load() != 1 {
			t.Errorf("the client has connected %d times", dials.Load())
		}
	})
}

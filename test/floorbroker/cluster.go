package main

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"path/filepath"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const nodes = 3

// cluster is the layout that all nodes agree on. It uses consecutive ports: one for each leader, then one for each
// node, then those of the aliases.
type cluster struct {
	groups         int
	aliases        int            // of each broker group, with the ids 1 to aliases
	delay          time.Duration  // before a leader closes a batch
	raft           bool           // the only broker group replicates through hashicorp/raft
	externalLeader netip.AddrPort // if valid, the address of another broker that leads the only broker group
	port           int
	dir            string
}

func (c cluster) address(n int) netip.AddrPort {
	return netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), uint16(c.port+n))
}

// leaderAddress is where the clients of a broker group connect.
func (c cluster) leaderAddress(group int) netip.AddrPort {
	if c.externalLeader.IsValid() {
		return c.externalLeader
	}
	return c.address(group)
}

// replicationAddress is where a node accepts the streams of leaders.
func (c cluster) replicationAddress(node int) netip.AddrPort { return c.address(c.groups + node) }

func (c cluster) aliasAddress(group, id int) netip.AddrPort {
	return c.address(c.groups + nodes + group*c.aliases + id - 1)
}

// nodeOf returns the node that runs a member of a broker group. The leader has id 0.
func nodeOf(group, id int) int { return (group + id) % nodes }

// run serves everything that belongs to a node. It does not return.
func (c cluster) run(node int) {
	for group := range c.groups {
		for id := 1; id <= c.aliases; id++ {
			if nodeOf(group, id) == node {
				go serveAlias(listen(c.aliasAddress(group, id)), c.leaderAddress(group))
			}
		}
	}
	switch {
	case c.externalLeader.IsValid():
		if node == 0 {
			c.serve(0, func(r *remoting.Request) { r.ReplyCode(protocol.SystemError, "sends go to "+c.externalLeader.String()) })
		}
		select {}
	case c.raft:
		c.replicateByRaft(node)
	default:
		c.replicateStreams(node)
	}
}

func (c cluster) replicateStreams(node int) {
	newLog := func(n int) *ringLog { return newRingLog(filepath.Join(c.dir, fmt.Sprintf("node%d-%d", node, n))) }
	fromLeaders := listen(c.replicationAddress(node))
	for group := range c.groups {
		if nodeOf(group, 0) == node {
			go c.lead(group, newLog(group))
		}
	}
	for n := c.groups; ; n++ {
		conn, err := fromLeaders.Accept()
		check(err)
		go follow(conn, newLog(n))
	}
}

func (c cluster) lead(group int, own *ringLog) {
	q := newSendQueue(sendResponse(c.leaderAddress(group)), c.delay)
	newLeader(q, own, dial(c.replicationAddress(nodeOf(group, 1))), dial(c.replicationAddress(nodeOf(group, 2))))
	c.serve(group, q.add)
}

func (c cluster) replicateByRaft(node int) {
	var addresses []string
	for n := range nodes {
		addresses = append(addresses, c.replicationAddress(n).String())
	}
	own := newRingLog(filepath.Join(c.dir, fmt.Sprint("node", node)))
	r := startRaft(node, addresses, listenForRaft(addresses[node]), own)
	if node != 0 {
		select {}
	}
	q := newSendQueue(sendResponse(c.leaderAddress(0)), c.delay)
	go propose(r, q, own)
	c.serve(0, q.add)
}

// serve answers the clients on the port of a broker group. It does not return.
func (c cluster) serve(group int, send remoting.HandlerFunc) {
	server := remoting.NewServer(remoting.ServerOptions{Handler: handler(send, c)})
	check(server.Serve(context.Background(), listen(c.address(group))))
}

func listen(address netip.AddrPort) net.Listener {
	ln, err := net.Listen("tcp", address.String())
	check(err)
	return ln
}

// dial waits for another node to start.
func dial(address netip.AddrPort) (conn net.Conn) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var err error
	_ = wait.Until(ctx, func() bool { // err has the reason
		conn, err = net.Dial("tcp", address.String())
		return err == nil
	})
	check(err)
	return conn
}

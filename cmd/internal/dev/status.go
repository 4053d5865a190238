package dev

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// localTimeout bounds a question to a node on this machine: one that is frozen should not hold up the others for long.
const localTimeout = time.Second

// Status is the output of dev status -o json.
type Status struct {
	Namesrv string `json:"namesrv"`
	Nodes   []Node `json:"nodes"`
}

// Node is one node. PID is the serving process (under a supervisor: its child), 0 if it is dead. BrokerID is -1 while
// it is not known. Group is set where the cluster has several.
type Node struct {
	ID           string `json:"id"`
	PID          int    `json:"pid"`
	Alive        bool   `json:"alive"`
	Role         string `json:"role"` // leader, follower, …; dead; silent if its admin port does not answer
	Term         uint64 `json:"term"`
	Client       string `json:"client"`
	Raft         string `json:"raft"`
	Admin        string `json:"admin"`
	GRPC         string `json:"grpc"` // for the clients of RocketMQ 5; "" if the node does not serve them
	Dir          string `json:"dir"`
	AppliedIndex uint64 `json:"applied_index"`
	CommitIndex  uint64 `json:"commit_index"`
	BrokerID     int64  `json:"broker_id"`
	Group        string `json:"group,omitempty"`

	View      *console.MemberView `json:"-"` // nil if it did not answer
	NonMember bool                `json:"-"` // the leader does not list it as a member
	denied    bool                // authentication is on, and the node does not have the token of the directory
}

// Failure returns why the member has stopped while its node runs, or "".
func (n *Node) Failure() string {
	if n.View == nil {
		return ""
	}
	return n.View.Failure
}

// Denied returns an error if a node refuses the token of the directory, else nil.
func (s Status) Denied() error {
	for _, n := range s.Nodes {
		if n.denied {
			return fmt.Errorf("authentication is on, and %s was started without the admin token of this directory; restart the cluster with raftmq dev down and raftmq dev up", n.ID)
		}
	}
	return nil
}

// Status asks all nodes at the same time, each for at most localTimeout. A node that is a peer of several groups has a
// line for each.
func (d *Cluster) Status(ctx context.Context) Status {
	s := Status{Namesrv: d.Namesrv(), Nodes: []Node{}}
	for _, g := range d.Config.Brokers {
		for _, p := range g.Peers {
			n := Node{
				ID:       p.ID,
				Role:     "dead",
				Client:   p.Client,
				Raft:     p.Raft,
				Admin:    d.Config.DialAdmin(p.ID),
				GRPC:     d.Config.DialGRPC(p.ID),
				Dir:      d.Config.MemberDir(p.ID, g.Name),
				BrokerID: -1,
				Group:    g.Name,
			}
			s.Nodes = append(s.Nodes, n)
		}
	}

	var wg sync.WaitGroup
	for i := range s.Nodes {
		wg.Go(func() {
			n := &s.Nodes[i]
			d.ask(ctx, n)
			if n.Alive && n.View == nil && d.isRemoved(n) {
				n.Role, n.NonMember = "waiting", true
			}
		})
	}
	wg.Wait()

	if len(d.Config.Brokers) == 1 {
		for i := range s.Nodes {
			s.Nodes[i].Group = ""
		}
	}
	return s
}

// isRemoved reports whether a node has stopped its member after raft remove-peer.
func (d *Cluster) isRemoved(n *Node) bool {
	text, _ := os.ReadFile(filepath.Join(d.Config.NodeDir(n.ID), layout.FileName)) // it may have none
	l, err := layout.Decode(text)
	return err == nil && l.HasForgotten(n.Group, n.ID)
}

func (d *Cluster) ask(ctx context.Context, n *Node) {
	if n.PID = d.PID(n.ID); n.PID == 0 {
		n.Alive = d.Parent(n.ID) != 0 // a supervisor between two children
		if n.Alive {
			n.Role = "starting"
		}
		return
	}
	n.Alive, n.Role = true, "silent"
	ctx, cancel := context.WithTimeout(ctx, localTimeout)
	defer cancel()
	p, err := d.Credentials().Client(n.Admin).Process(ctx)
	n.denied = console.IsDenied(err)
	if err != nil {
		return
	}
	for i, m := range p.Members {
		if m.Group == n.Group {
			n.View = &p.Members[i]
			n.Role = m.Role
			n.Term = m.Term
			n.AppliedIndex = m.Applied
			n.CommitIndex = m.CommitIndex
			n.BrokerID = m.BrokerID
		}
	}
}

// Leader is the node that leads group ("" for the only or first one), by the highest term; nil if none says so.
func (d *Cluster) Leader(s Status, group string) *Node {
	return s.pick(d.GroupNames(), group, func(n, best *Node) bool { return n.Role == "leader" && (best == nil || n.Term > best.Term) })
}

// Follower is the first node of group that follows.
func (d *Cluster) Follower(s Status, group string) *Node {
	return s.pick(d.GroupNames(), group, func(n, best *Node) bool { return best == nil && n.Role == "follower" })
}

// pick returns the best node of a broker group; "" is the first of groups.
func (s Status) pick(groups []string, group string, better func(n, best *Node) bool) *Node {
	if group == "" && len(groups) > 1 {
		group = groups[0]
	}
	if len(groups) == 1 {
		group = "" // status leaves it out
	}
	var best *Node
	for i := range s.Nodes {
		if n := &s.Nodes[i]; n.Group == group && better(n, best) {
			best = n
		}
	}
	return best
}

// GroupNames are the names of the broker groups.
func (d *Cluster) GroupNames() []string {
	var names []string
	for _, g := range d.Config.Brokers {
		names = append(names, g.Name)
	}
	return names
}

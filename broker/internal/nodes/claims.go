package nodes

import (
	"cmp"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// claimTime is how long a running process may take from one report to the next.
const claimTime = catalogserver.WatchTime + firstReportsTime

// claims decides which process may report under a node's name: the one whose directory the layout knows, and otherwise
// the one that started first. A process counts as running only if it has reported since its rival appeared, so a
// restarted node never waits for its predecessor.
type claims struct {
	mu     sync.Mutex
	byNode map[string][]*claim
}

type claim struct {
	nodeID      string
	started     int64
	first, last time.Time // of its reports
}

type claimResult int

const (
	claimHolds   claimResult = iota
	claimPending             // the directory is new, and the known one has yet to be given time to report
	claimTaken
)

// enter records a report. known is the node's id in the layout. contested reports that r is the first report of a
// process that may have a rival.
func (c *claims) enter(r *layout.Report, known string, now time.Time) (result claimResult, contested bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byNode == nil {
		c.byNode = map[string][]*claim{}
	}
	all := slices.DeleteFunc(c.byNode[r.Node], func(o *claim) bool { return now.Sub(o.last) > claimTime })
	at := slices.IndexFunc(all, func(o *claim) bool { return o.nodeID == r.NodeID && o.started == r.Started })
	if at < 0 {
		at, contested = len(all), len(all) > 0
		all = append(all, &claim{nodeID: r.NodeID, started: r.Started, first: now})
	}
	own := all[at]
	own.last, c.byNode[r.Node] = now, all
	precedes := func(o *claim) bool {
		if (o.nodeID == known) != (own.nodeID == known) {
			return o.nodeID == known
		}
		return cmp.Or(cmp.Compare(o.started, own.started), cmp.Compare(o.nodeID, own.nodeID)) < 0
	}
	switch {
	case slices.ContainsFunc(all, func(o *claim) bool { return precedes(o) && o.last.After(own.first) }):
		return claimTaken, contested
	case known != "" && own.nodeID != known && now.Sub(own.first) < firstReportsTime:
		return claimPending, contested
	}
	return claimHolds, contested
}

// answerIfAdmitted is answer for a node that belongs to this cluster, and is the only one of its name.
func (c *coordinator) answerIfAdmitted(r *layout.Report) (*layout.Answer, error) {
	if id := c.Catalog.ClusterID(); id != "" && r.Cluster != "" && r.Cluster != id {
		const text = "the directory of node %s belongs to cluster %s, but this is cluster %s; correct data_dir, or move the directory away to join as an empty node"
		return c.refuse(r.Node, fmt.Sprintf(text, r.Node, r.Cluster, id)), nil
	}
	if r.NodeID == "" || r.Step != nil { // from an older release, or from a leader, of which Raft allows only one
		return c.answer(r)
	}
	var known string
	if _, l, _ := c.stored(); l != nil && l.Node(r.Node) != nil { // answer returns the error
		known = l.Node(r.Node).ID
	}
	result, contested := c.claims.enter(r, known, time.Now())
	if contested {
		c.releasePolls()
	}
	switch result {
	case claimTaken:
		return c.refuse(r.Node, fmt.Sprintf("another process is running as node %s; stop one of them, or give this node a name of its own", r.Node)), nil
	case claimPending:
		return nil, fmt.Errorf("node %s has a new directory; waiting to see whether the previous one is still in use", r.Node)
	}
	return c.answer(r)
}

// refusal is why a process that reports under a node's name is not admitted.
type refusal struct {
	reason string
	at     time.Time
}

// refuse returns the answer to such a process, and keeps the reason for raftmq node list.
func (c *coordinator) refuse(node, reason string) *layout.Answer {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refusals[node] = refusal{reason, time.Now()}
	return &layout.Answer{Refused: reason}
}

// refusedLocked returns layout.Observed.Refused. The caller must hold c.mu.
func (c *coordinator) refusedLocked() map[string]string {
	reasons := map[string]string{}
	for node, r := range c.refusals {
		if time.Since(r.at) > layout.DownAfter {
			delete(c.refusals, node)
		} else {
			reasons[node] = r.reason
		}
	}
	return reasons
}

package nodes

import (
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// newcomer is a process that reports under a node's name, with another directory or address than the layout has.
type newcomer struct {
	started int64     // layout.Report.Started
	since   time.Time // the time of its first report
}

// answerIfAdmitted is answer for a process that may speak for its node (invariant 4).
func (c *coordinator) answerIfAdmitted(r *layout.Report) (*layout.Answer, error) {
	if id := c.Catalog.ClusterID(); id != "" && r.Cluster != "" && r.Cluster != id {
		const text = "the directory of node %s belongs to cluster %s, but this is cluster %s; correct data_dir, or move the directory away to join as an empty node"
		return c.refuse(r.Node, fmt.Sprintf(text, r.Node, r.Cluster, id)), nil
	}
	if r.Duplicate {
		return c.refuseDuplicate(r.Node), nil
	}
	_, l, _ := c.stored() // answer returns the error
	// A step comes from a leader, of which Raft allows only one.
	if l == nil || r.Step != nil || l.Recognizes(r) {
		return c.answer(r)
	}
	switch waited, isTaken := c.observeNewcomer(r); {
	case isTaken:
		answer := c.refuseDuplicate(r.Node)
		answer.Final = l.HasElsewhere(r.Node, r.Own)
		return answer, nil
	case waited < firstReportsTime:
		return nil, fmt.Errorf("node %s has a new directory or address; waiting to see whether the previous one is still in use", r.Node)
	}
	return c.answer(r)
}

// observeNewcomer returns the time since a process first reported, and whether another one has reported under its name
// in that time and is still doing so.
func (c *coordinator) observeNewcomer(r *layout.Report) (waited time.Duration, isTaken bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, known := c.newcomers[r.Node]
	if !known || n.started != r.Started {
		n = newcomer{r.Started, time.Now()}
		c.newcomers[r.Node] = n
		c.releasePollsLocked() // so that a running holder reports again at once
	}
	last, ok := c.reports[r.Node]
	return time.Since(n.since), ok && last.Started != r.Started && last.at.After(n.since) && time.Since(last.at) < reportIntervalMax
}

// refusal is why a process that reports under a node's name is not admitted.
type refusal struct {
	reason string
	at     time.Time
}

func (c *coordinator) refuseDuplicate(node string) *layout.Answer {
	const text = "another process is running as node %s; stop this one or give it a name of its own, or stop the other and restart this one"
	return c.refuse(node, fmt.Sprintf(text, node))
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

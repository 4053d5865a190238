//go:build linux

package cluster

import (
	"bytes"
	"os"
	"os/exec"
	"regexp"
	"time"

	"github.com/raftmq/raftmq/test/history"
)

const (
	// healthyWithin is how long a cluster may need after the last fault has ended.
	healthyWithin = time.Minute
	// progressWithin is the deadline for any other step that must happen, such as the exit of a process. It is far above what a busy machine needs.
	progressWithin = time.Minute
)

// Result is what a history comes to.
type Result struct {
	History   *history.History
	Recovered time.Duration // from the end of the last fault until the cluster was healthy
}

// Finish ends a load: it waits until the cluster is healthy and serves, drains it, stops the nodes, verifies and compares their files,
// looks for panics in their logs, and reports every problem as an error of the test.
func (c *Cluster) Finish(l *Load) Result {
	c.t.Helper()
	r := Result{Recovered: c.AwaitHealthy(healthyWithin)}
	if err := l.AwaitAcks(l.opts.Producers); err != nil {
		c.t.Error("K15 liveness: the group is healthy, but ", err)
	}
	h := l.Stop()
	c.verify(h)
	problems := h.Check()
	for _, p := range problems {
		c.t.Error(p)
	}
	if c.t.Failed() { // then its directory stays, with the logs
		if err := h.Keep(c.dir, problems); err != nil {
			c.t.Error(err)
		}
	}
	r.History = h
	return r
}

// verify stops all nodes and reads their files.
func (c *Cluster) verify(h *history.History) {
	var dirs []string
	for _, n := range c.stopOrder() {
		if code, err := n.Terminate(); err != nil || code != 0 {
			h.Fail("K15 liveness", "%s ends after SIGTERM with exit code %d, %v", n.Name, code, err)
		}
		dirs = append(dirs, n.Dir())
	}
	for _, what := range []string{"verify", "compare"} {
		path, err := built()
		if err != nil {
			c.t.Fatal(err)
		}
		if out, err := exec.Command(path, append([]string{"debug", what}, dirs...)...).CombinedOutput(); err != nil {
			h.Fail("K13 replicas", "debug %s: %v\n%s", what, err, out)
		}
	}
	c.readLogs(h)
}

// stopOrder returns the nodes with the leader last, so that their logs end without conflicting uncommitted entries. A
// leader that stops first hands over, which starts an election. Once a follower of three members has stopped, a
// candidate needs the leader's vote, and therefore its whole log.
func (c *Cluster) stopOrder() []*Node {
	for {
		c.AwaitHealthy(healthyWithin)
		if leader := c.Leader(); leader != nil {
			return append(c.Followers(leader), leader)
		}
	}
}

var alarming = regexp.MustCompile(`(?m)^(panic:|fatal error:|.*\bBUG\b).*$`)

// readLogs looks for what must never be in a log.
func (c *Cluster) readLogs(h *history.History) {
	for _, n := range c.Nodes {
		text, err := os.ReadFile(n.log)
		if err != nil {
			c.t.Fatal(err)
		}
		if line := alarming.Find(text); line != nil {
			h.Fail("K16 hygiene", "%s logs %q", n.Name, bytes.TrimSpace(line))
		}
	}
}

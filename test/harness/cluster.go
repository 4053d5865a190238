package harness

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// Cluster is the processes and files of "raftmq dev" in one directory.
type Cluster struct {
	t       testing.TB
	Dir     string
	Namesrv string
}

// Node is a member as "raftmq dev status" shows it.
type Node struct {
	ID, Role, Client, Admin, Dir string
	PID                          int
	Alive                        bool
	Commit                       uint64 `json:"commit_index"`
	Applied                      uint64 `json:"applied_index"`
}

// NewCluster starts nothing. The end of the test stops what runs in dir.
func NewCluster(t testing.TB, dir, namesrv string) *Cluster {
	t.Cleanup(func() {
		logs, _ := filepath.Glob(filepath.Join(dir, "log", "*.log"))
		for _, log := range logs {
			id := strings.TrimSuffix(filepath.Base(log), ".log")
			showLog(t, id, log)
			// A leader that is stopped together with its followers may wait for an election timeout to hand over.
			Run(t, "dev", "kill", id, "--dir", dir) // fails if the node does not run
		}
		if r := Run(t, "dev", "down", "--dir", dir); r.Code != 0 {
			t.Logf("raftmq dev down: %+v", r)
		}
	})
	return &Cluster{t: t, Dir: dir, Namesrv: namesrv}
}

// Dev runs a "raftmq dev" command that has to succeed, and returns its output.
func (c *Cluster) Dev(args ...string) string {
	c.t.Helper()
	return MustRun(c.t, append([]string{"dev", args[0], "--dir", c.Dir}, args[1:]...)...)
}

// Up starts the processes that do not run, waits until the cluster is ready, and returns the output of "raftmq dev up".
func (c *Cluster) Up(flags ...string) string {
	c.t.Helper()
	return c.Dev(append([]string{"up", "--timeout", Patience.String()}, flags...)...)
}

// Kill kills a node, or the "leader". It does not wait for another leader.
func (c *Cluster) Kill(id string) {
	c.t.Helper()
	c.Dev("kill", id)
}

// Start starts a node that was killed.
func (c *Cluster) Start(id string) {
	c.t.Helper()
	c.Dev("start", id, "--timeout", Patience.String())
}

// Nodes returns the members of all broker groups.
func (c *Cluster) Nodes() []Node {
	c.t.Helper()
	var status struct{ Nodes []Node }
	Must(c.t, json.Unmarshal([]byte(c.Dev("status", "-o", "json")), &status))
	return status.Nodes
}

// Leader waits until a living member leads, and returns the first one.
func (c *Cluster) Leader() (leader Node) {
	c.t.Helper()
	MustRetry(c.t, func() error {
		nodes := c.Nodes()
		for _, leader = range nodes {
			if leader.Alive && leader.Role == "leader" {
				return nil
			}
		}
		return fmt.Errorf("no node leads: %+v", nodes)
	})
	return leader
}

// Log returns the whole log of a node.
func (c *Cluster) Log(id string) string {
	c.t.Helper()
	text, err := os.ReadFile(filepath.Join(c.Dir, "log", id+".log"))
	Must(c.t, err)
	return string(text)
}

// Client runs a command that talks to the cluster as a client of RocketMQ does.
func (c *Cluster) Client(args ...string) Result {
	c.t.Helper()
	return Run(c.t, append(args, "-n", c.Namesrv)...)
}

// MustClient is Client for a command that has to succeed.
func (c *Cluster) MustClient(args ...string) string {
	c.t.Helper()
	return MustRun(c.t, append(args, "-n", c.Namesrv)...)
}

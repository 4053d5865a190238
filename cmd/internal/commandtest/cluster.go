package commandtest

import (
	"cmp"
	"path/filepath"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/test/harness"
)

const (
	// StableTimeout is a Raft timeout at which a busy machine causes no election. Followers notice a killed leader without it, but a split vote,
	// a restart of all nodes and sometimes the first election wait for it. A command that follows a kill therefore needs --timeout harness.Patience.
	StableTimeout = 10 * time.Second
	// FailOverTimeout is a Raft timeout for tests that wait for it to expire, and that tolerate additional elections.
	FailOverTimeout = time.Second
)

// ClusterOptions describe a dev cluster. Zero fields take the defaults in brackets.
type ClusterOptions struct {
	Groups      int  // [1]
	Nodes       int  // in each broker group [3]
	SharedNodes bool // all broker groups run on the same nodes
	// RaftTimeout is the heartbeat, election and lease timeout [FailOverTimeout; StableTimeout for a single node, which never waits for it].
	RaftTimeout time.Duration
	OnDisk      bool                 // the data is not kept in a DataDir
	Configure   func(*config.Broker) // further changes to each broker group
}

// NewCluster is StartCluster for one broker group of so many nodes.
func NewCluster(t *testing.T, nodes int) *harness.Cluster {
	t.Helper()
	return StartCluster(t, ClusterOptions{Nodes: nodes})
}

// StartCluster creates and starts a cluster. With -short it skips the test.
func StartCluster(t *testing.T, o ClusterOptions) *harness.Cluster {
	t.Helper()
	if testing.Short() {
		t.Skip("starts processes")
	}
	c := CreateCluster(t, o)
	c.Up()
	return c
}

// CreateCluster writes the directory of a cluster as the first raftmq dev up does, and starts nothing. The end of the test stops what runs there.
func CreateCluster(t *testing.T, o ClusterOptions) *harness.Cluster {
	t.Helper()
	dir := t.TempDir()
	if !o.OnDisk {
		dir = harness.DataDir(t)
	}
	d, err := dev.Plan(filepath.Join(dir, "dev"), o.config(harness.FreeBase(t)), true)
	if err == nil {
		err = d.Create()
	}
	if err != nil {
		t.Fatal(err)
	}
	return harness.NewCluster(t, d.Dir, d.Namesrv())
}

func (o ClusterOptions) config(portBase int) config.Config {
	timeout := cmp.Or(o.RaftTimeout, FailOverTimeout)
	if o.Nodes == 1 {
		timeout = cmp.Or(o.RaftTimeout, StableTimeout)
	}
	layout := dev.NewConfig
	if o.SharedNodes {
		layout = dev.NewSharedConfig
	}
	c := layout(cmp.Or(o.Groups, 1), cmp.Or(o.Nodes, 3), portBase)
	for i := range c.Brokers {
		g := &c.Brokers[i]
		g.Raft.HeartbeatTimeout, g.Raft.ElectionTimeout, g.Raft.LeaseTimeout = timeout, timeout, timeout
		g.Store.CommitlogFileSize = 16 * config.MiB // segments are preallocated, and take memory
		if o.Configure != nil {
			o.Configure(g)
		}
	}
	return c
}

// AwaitLeader waits until the first broker group of the dev cluster in dir has a leader that serves clients, and returns its node.
// A single raftmq dev status names no leader during an election, or if the leader takes over a second to answer.
func AwaitLeader(t *testing.T, dir string) string {
	t.Helper()
	d, err := dev.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	var leader *dev.Node
	harness.Eventually(t, "a leader serves", func() bool {
		leader = d.Leader(d.Status(t.Context()), "")
		return leader != nil && leader.BrokerID == 0 && leader.View.Serving
	})
	return leader.ID
}

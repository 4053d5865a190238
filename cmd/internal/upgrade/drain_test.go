package upgrade

import (
	"encoding/json"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// TestDrain drains members of a real group as far as that lasts: it never takes one that the majority needs.
func TestDrain(t *testing.T) {
	dir := commandtest.NewCluster(t, 3).Dir
	leader := func() string { return commandtest.AwaitLeader(t, dir) }
	refused := func(node, why string) {
		t.Helper()
		if r := harness.Run(t, "node", "drain", node, "--dir", dir); r.Code != command.ExitUnhealthy ||
			!strings.Contains(r.Stderr, why) || !strings.Contains(r.Stderr, "nothing was changed") {
			t.Errorf("drain of %s: %+v", node, r)
		}
	}

	first := leader()
	var said struct {
		Node string
		Safe bool
	}
	if err := json.Unmarshal([]byte(harness.MustRun(t, "node", "drain", first, "--dir", dir, "-o", "json")), &said); err != nil ||
		said.Node != first || !said.Safe {
		t.Errorf("drain of the leader: %+v, %v", said, err)
	}
	second := leader()
	if second == first {
		t.Errorf("%s is drained and leads", first)
	}
	if out := harness.MustRun(t, "cluster", "status", "--dir", dir); strings.Count(out, "drained") != 1 {
		t.Errorf("cluster status:\n%s", out)
	}
	refused(second, "is drained or being stopped")
	if r := harness.Run(t, "raft", "remove-peer", second, "--dir", dir); r.Code == 0 || !strings.Contains(r.Stderr, "is drained or being stopped") {
		t.Errorf("removal of %s while %s is drained: %+v", second, first, r)
	}
	harness.MustRun(t, "node", "drain", first, "--undo", "--dir", dir)

	harness.MustRun(t, "dev", "kill", "follower", "--dir", dir)
	refused(leader(), "RaftNode00 would stop without it")
	if out := harness.Run(t, "cluster", "status", "--dir", dir); strings.Contains(out.Stdout, "drained") {
		t.Errorf("after a drain that was refused:\n%s", out.Stdout)
	}
}

// TestDrainsAtTheSameMoment drains two nodes of each of two broker groups at once, by the command and directly at the
// admin ports.
func TestDrainsAtTheSameMoment(t *testing.T) {
	dir := commandtest.StartCluster(t, commandtest.ClusterOptions{Groups: 2, RaftTimeout: commandtest.StableTimeout}).Dir
	d, err := dev.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	codes := make([][2]int, len(d.Config.Brokers))
	var wg sync.WaitGroup
	for g, group := range d.Config.Brokers {
		for i := range codes[g] {
			wg.Go(func() { codes[g][i] = harness.Run(t, "node", "drain", group.Peers[i].ID, "--dir", dir).Code })
		}
	}
	wg.Wait()
	for g, pair := range codes {
		if pair == [2]int{} {
			t.Errorf("both nodes of %s can be stopped", d.Config.Brokers[g].Name)
		}
	}

	token, err := d.Config.Admin.LoadToken()
	if err != nil {
		t.Fatal(err)
	}
	var ports []console.Client
	for _, peer := range d.Config.Brokers[0].Peers[:2] {
		port := console.Client{Address: d.Config.DialAdmin(peer.ID), Token: token}
		if _, err := port.Drain(t.Context()); err != nil {
			t.Fatal(err)
		}
		ports = append(ports, port)
	}
	harness.Eventually(t, "both nodes say that the other one is drained", func() bool {
		for _, port := range ports {
			if now, err := port.Drained(t.Context()); err != nil || now.Safe || !strings.Contains(strings.Join(now.Waits, " "), "is drained or being stopped") {
				return false
			}
		}
		return true
	})
}

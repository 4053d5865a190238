package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/test/harness"
)

func statusOf(t *testing.T, dir string) dev.Status {
	t.Helper()
	var s dev.Status
	if err := json.Unmarshal([]byte(harness.MustRun(t, "dev", "status", "-o", "json", "--dir", dir)), &s); err != nil {
		t.Fatal(err)
	}
	return s
}

func roles(s dev.Status) map[string]int {
	count := map[string]int{}
	for _, n := range s.Nodes {
		count[n.Role]++
	}
	return count
}

// TestClusterOutlivesItsLeader is the README's fail-over with real processes. It runs with -short, too, so that "make test" kills a real leader.
func TestClusterOutlivesItsLeader(t *testing.T) {
	t.Parallel()
	c := commandtest.CreateCluster(t, commandtest.ClusterOptions{})
	dir, up := c.Dir, c.Up()
	_, namesrv, found := strings.Cut(up, "export NAMESRV_ADDR=")
	if namesrv = strings.TrimSpace(namesrv); !found {
		t.Fatalf("dev up printed\n%s", up)
	}
	harness.Eventually(t, "one leads and two follow", func() bool { r := roles(statusOf(t, dir)); return r["leader"] == 1 && r["follower"] == 2 })
	harness.MustRun(t, "topic", "create", "orders", "--queues", "4", "-n", namesrv)
	harness.MustRun(t, "topic", "produce", "orders", "-m", "before", "-n", namesrv)

	harness.MustRun(t, "topic", "create", "short", "-n", namesrv)
	harness.MustRun(t, "topic", "delete", "short", "--yes", "-n", namesrv)
	if r := harness.Run(t, "topic", "delete", "short", "--yes", "-n", namesrv); r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "there is no topic short") {
		t.Errorf("delete of a topic that is not there: %+v", r)
	}

	killed := strings.Fields(harness.MustRun(t, "dev", "kill", "leader", "--dir", dir))[0]
	harness.MustRun(t, "topic", "produce", "orders", "-m", "after", "-n", namesrv)
	harness.Eventually(t, "one is dead and another leads", func() bool { r := roles(statusOf(t, dir)); return r["dead"] == 1 && r["leader"] == 1 })
	out := harness.MustRun(t, "topic", "consume", "orders", "--from", "first", "--count", "2", "--timeout", "20s", "-n", namesrv)
	if !strings.Contains(out, "before\n") || !strings.Contains(out, "after\n") {
		t.Errorf("consumed %q", out)
	}
	if r := harness.Run(t, "cluster", "status", "--dir", dir); r.Code != command.ExitUnhealthy {
		t.Errorf("cluster status with a dead node: %+v", r)
	}

	harness.MustRun(t, "dev", "start", killed, "--dir", dir)
	crashed := strings.Fields(harness.MustRun(t, "dev", "crash", "leader", "--dir", dir))[0]
	harness.MustRun(t, "topic", "produce", "orders", "-m", "after "+crashed, "-n", namesrv)
	harness.Eventually(t, "all serve again", func() bool { return harness.Run(t, "cluster", "status", "--dir", dir).Code == 0 })

	follower := "n1" // not the first node, which is named where nobody leads
	if commandtest.AwaitLeader(t, dir) == follower {
		follower = "n2"
	}
	harness.MustRun(t, "dev", "kill", follower, "--signal", "STOP", "--dir", dir)
	if r := harness.Run(t, "dev", "up", "--dir", dir, "--timeout", "3s"); r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "not ready in time: "+follower) {
		t.Errorf("up with %s frozen: %+v", follower, r)
	}
	harness.MustRun(t, "dev", "kill", follower, "--signal", "CONT", "--dir", dir)
	harness.Eventually(t, "all serve once more", func() bool { return harness.Run(t, "cluster", "status", "--dir", dir).Code == 0 })

	replaceWiped(t, dir)
	leader := commandtest.AwaitLeader(t, dir)
	harness.MustRun(t, "raft", "transfer-leader", "--dir", dir)
	harness.Eventually(t, "another leads", func() bool { l := leaderOf(statusOf(t, dir)); return l != "" && l != leader })
	harness.MustRun(t, "raft", "boundary", "--dir", dir)
	if r := harness.Run(t, "debug", "verify", statusOf(t, dir).Nodes[0].Dir); r.Code != command.ExitFailed || !strings.Contains(r.Stdout, "not verified: the member is running") || strings.Contains(r.Stderr, "rejoin") {
		t.Errorf("verify of a running member: %+v", r)
	}
	mend := breakFile(t, filepath.Join(dir, dev.ClusterFile))
	harness.MustRun(t, "dev", "down", "--dir", dir)
	mend()
	for _, n := range statusOf(t, dir).Nodes {
		if out := harness.MustRun(t, "debug", "verify", n.Dir); !strings.Contains(out, n.Dir+": ok") {
			t.Errorf("verify %s: %s", n.ID, out)
		}
	}

	c.Up()
	out = harness.MustRun(t, "topic", "consume", "orders", "--from", "first", "--count", "3", "--timeout", "20s", "-n", namesrv)
	if strings.Count(out, "\n") != 3 {
		t.Errorf("after a restart: %q", out)
	}
	harness.MustRun(t, "dev", "down", "--wipe", "--dir", dir)
}

// breakFile makes a cluster file unreadable until mend.
func breakFile(t *testing.T, file string) (mend func()) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	write := func(text []byte) {
		if err := os.WriteFile(file, text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(append([]byte("retention = 1\n"), text...))
	return func() { write(text) }
}

// replaceWiped empties the directory of a follower, which is refused under its old identity and comes back as a new instance.
func replaceWiped(t *testing.T, dir string) {
	t.Helper()
	id := strings.Fields(harness.MustRun(t, "dev", "kill", "follower", "--dir", dir))[0]
	var old, raft string
	for _, row := range peersOf(t, dir) {
		if row.Node == id {
			old, raft = row.ID, row.Address
		}
	}
	if err := os.RemoveAll(filepath.Join(dir, id)); err != nil {
		t.Fatal(err)
	}
	harness.MustRun(t, "dev", "start", id, "--dir", dir)
	// These commands succeed however far the automatic repair has got.
	harness.MustRun(t, "raft", "add-peer", id, raft, "--dir", dir)
	harness.MustRun(t, "raft", "remove-peer", old, "--dir", dir)
	rows := reachablePeersOf(t, dir)
	for _, row := range rows {
		if row.ID == old || !row.Voter {
			t.Errorf("after the replacement: %+v", row)
		}
	}
	if len(rows) != 3 {
		t.Errorf("after the replacement there are %d members: %+v", len(rows), rows)
	}
}

// commitlogDir is the log within a member's directory.
const commitlogDir = "commitlog"

// peerRow is an element of the output of raft list-peers -o json.
type peerRow struct {
	Node, ID, Address, State string
	Voter                    bool
	Behind                   int64
}

func peersOf(t *testing.T, dir string) []peerRow {
	t.Helper()
	commandtest.AwaitLeader(t, dir)
	var rows []peerRow
	if err := json.Unmarshal([]byte(harness.MustRun(t, "raft", "list-peers", "-o", "json", "--dir", dir)), &rows); err != nil {
		t.Fatal(err)
	}
	return rows
}

// reachablePeersOf waits until every member answers. One look shows a member as unreachable if it takes over two seconds.
func reachablePeersOf(t *testing.T, dir string) (rows []peerRow) {
	t.Helper()
	harness.Eventually(t, "every member answers", func() bool {
		rows = peersOf(t, dir)
		return !slices.ContainsFunc(rows, func(row peerRow) bool { return row.State == "unreachable" })
	})
	return rows
}

func leaderOf(s dev.Status) string {
	id, term := "", uint64(0)
	for _, n := range s.Nodes {
		if n.Role == "leader" && n.Term >= term {
			id, term = n.ID, n.Term
		}
	}
	return id
}

// TestServerIsReadyInSeconds runs raftmq server as its users do.
func TestServerIsReadyInSeconds(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a process")
	}
	server := startServer(t)
	data, namesrv := server.Data, server.Namesrv
	harness.MustRun(t, "topic", "produce", "TopicTest", "-m", "hello", "-n", namesrv)
	consumed := harness.MustRun(t, "topic", "consume", "TopicTest", "--from", "first", "--count", "1", "--timeout", "20s", "-n", namesrv)
	if !strings.Contains(consumed, "hello") {
		t.Errorf("consumed %q", consumed)
	}
	if r := harness.Run(t, "cluster", "status", "--admin", server.Admin); r.Code != 0 {
		t.Errorf("cluster status: %+v", r)
	}
	if err := server.Stop(syscall.SIGTERM); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
	harness.MustRun(t, "debug", "verify", data)
	damage(t, filepath.Join(data, "n0", "RaftNode00", commitlogDir), "hello")
	if r := harness.Run(t, "debug", "verify", data); r.Code != command.ExitUnhealthy || !strings.Contains(r.Stdout, "WRONG: ") {
		t.Errorf("verify of a damaged member: %+v", r)
	}
}

// startServer runs raftmq server. What a user may have set in NAMESRV_ADDR changes nothing.
func startServer(t *testing.T) harness.Server {
	return harness.StartServer(t, "NAMESRV_ADDR=127.0.0.1:1")
}

// damage flips a bit of text in the segments of dir.
func damage(t *testing.T, dir, text string) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "*"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		b, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if at := bytes.Index(b, []byte(text)); at >= 0 {
			b[at] ^= 1
			if err := os.WriteFile(file, b, 0o600); err != nil {
				t.Fatal(err)
			}
			return
		}
	}
	t.Fatalf("%q is in no file of %s", text, dir)
}

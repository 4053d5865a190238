package console

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// group is a cluster that "raftmq dev" runs for one test.
type group struct{ binary, dir, namesrv string }

// Texts that a page, a shell or a spreadsheet could take for something else.
const (
	markup  = `<img src=x onerror="document.title='broken'">`
	quotes  = `"'` + "`" + `;$(touch x)`
	turned  = "\u202Egnirts\u202C مرحبا"
	formula = `=1+1`
	bold    = `<b>bold</b>`
)

const nameServerBlock = `
namesrv {
  listen = %[1]q
  addrs  = [%[1]q]
}
`

// brokerBlock takes the number of a broker group and its peer blocks. The Raft timeouts are long so that a busy machine
// causes no election. Followers notice a killed leader by its closed connections, without a timeout.
const brokerBlock = `
broker "RaftNode0%[1]d" {
  raft {
    heartbeat_timeout = "20s"
    election_timeout  = "20s"
    lease_timeout     = "20s"
    secret            = "the-secret-of-a-test-cluster-on-loopback"
  }
  store {
    commitlog_file_size = "16MiB"
    disk_free_min       = "64MiB"
    disk_reserve        = "16MiB"
  }
  topic { auto_create = true }
  limits { forward_budget = "30s" }
%[2]s}
`

const peerBlock = `  peer "n%d" {
    raft   = "127.0.0.1:%d"
    client = "127.0.0.1:%d"
    admin  = "127.0.0.1:%d"
    grpc   = "127.0.0.1:%d"
  }
`

// dataDir returns a directory for a cluster, in memory if possible. A member stops its Raft traffic while one fsync
// takes over a second, whatever its timeouts are, and a disk that other tests share can be that slow. Such a member
// misses the death of its leader, so the next election has another cause than the test expects.
func dataDir(t *testing.T) string {
	t.Helper()
	const memory, bytesNeeded = "/dev/shm", 4 << 30
	var stat syscall.Statfs_t
	if syscall.Statfs(memory, &stat) != nil || uint64(stat.Bavail)*uint64(stat.Bsize) < bytesNeeded {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "raftmq-console-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() {
		if err := os.RemoveAll(dir); err != nil {
			t.Error(err)
		}
	})
	return dir
}

// newGroup returns a cluster that is not started yet, and removes it when the test ends.
func newGroup(t *testing.T) *group {
	t.Helper()
	binary, err := program()
	if err != nil {
		t.Fatal(err)
	}
	g := &group{binary: binary, dir: filepath.Join(dataDir(t), "dev")}
	t.Cleanup(func() {
		if t.Failed() {
			g.showLogs(t)
		}
		// A leader that is stopped together with its followers may wait for an election timeout to hand over.
		for _, id := range []string{"n0", "n1", "n2"} {
			g.raftmq("dev", "kill", id, "--dir", g.dir) // fails if the node does not run
		}
		if out, err := g.raftmq("dev", "down", "--wipe", "--dir", g.dir); err != nil {
			t.Errorf("raftmq dev down: %v: %s", err, out)
		}
	})
	return g
}

// startNodes starts three nodes, each with a member of every broker group.
func startNodes(t *testing.T, brokerGroups int) *group {
	t.Helper()
	needBrowser(t)
	bases := make([]int, brokerGroups)
	for n := range bases {
		bases[n] = reservePorts(t)
	}
	g := newGroup(t)
	g.namesrv = fmt.Sprintf("127.0.0.1:%d", bases[0])
	text := fmt.Appendf(nil, nameServerBlock, g.namesrv)
	for n, base := range bases {
		var peers strings.Builder
		for i := range 3 {
			vip := base + 1 + 5*i // a broker also listens two ports below its client port
			fmt.Fprintf(&peers, peerBlock, i, vip+1, vip+2, vip+3-base+bases[0], vip+4)
		}
		text = fmt.Appendf(text, brokerBlock, n, &peers)
	}
	file := filepath.Join(filepath.Dir(g.dir), "cluster.hcl")
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	g.must(t, "dev", "up", "-c", file, "--dir", g.dir)
	return g
}

// startGroup starts a three-node broker group with two messages in the topic orders. The consumer group billing has
// consumed one of them.
func startGroup(t *testing.T) *group {
	t.Helper()
	g := startNodes(t, 1)
	g.must(t, "topic", "create", "orders", "--queues", "4")
	g.must(t, "topic", "produce", "orders", "-m", markup, "--key", "first", "--tag", formula, "--property", "note="+quotes)
	g.must(t, "topic", "produce", "orders", "-m", turned, "--key", bold)
	g.must(t, "topic", "consume", "orders", "--group", "billing", "--from", "first", "--count", "1")
	return g
}

func (g *group) showLogs(t *testing.T) {
	files, _ := filepath.Glob(filepath.Join(g.dir, "log", "*.log"))
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil {
			t.Logf("end of %s:\n%s", file, text[max(0, len(text)-2000):])
		}
	}
}

// impatient are the commands whose default timeout is too short for a busy machine.
var impatient = []string{"dev up", "dev start", "topic create", "topic produce", "topic consume", "group describe",
	"group create", "group pause", "user create", "user delete", "acl allow", "bench produce", "bench e2e"}

func (g *group) command(args ...string) *exec.Cmd {
	if len(args) >= 2 && slices.Contains(impatient, args[0]+" "+args[1]) && !slices.Contains(args, "--timeout") {
		args = slices.Concat(args[:2], []string{"--timeout", patience.String()}, args[2:])
	}
	c := exec.Command(g.binary, args...)
	c.Env = append(os.Environ(), "NAMESRV_ADDR="+g.namesrv)
	return c
}

func (g *group) raftmq(args ...string) (string, error) {
	out, err := g.command(args...).CombinedOutput()
	return string(out), err
}

// must runs a command that has to succeed, and returns its output.
func (g *group) must(t *testing.T, args ...string) string {
	t.Helper()
	out, err := g.raftmq(args...)
	if err != nil {
		t.Fatalf("raftmq %q: %v: %s", args, err, out)
	}
	return out
}

// node is one as dev status shows it.
type node struct {
	ID      string `json:"id"`
	PID     int    `json:"pid"`
	Alive   bool   `json:"alive"`
	Role    string `json:"role"`
	Admin   string `json:"admin"`
	Commit  uint64 `json:"commit_index"`
	Applied uint64 `json:"applied_index"`
}

// nodes returns the leader and the followers once all nodes have applied what was committed before the call.
// A page that a follower serves then shows the effect of every earlier command.
func (g *group) nodes(t *testing.T) (leader node, followers []node) {
	t.Helper()
	var committed uint64
	eventually(t, func() error {
		nodes := g.all(t)
		leaders := withRole(nodes, "leader")
		followers = withRole(nodes, "follower")
		if len(leaders) != 1 || len(followers) != len(nodes)-1 {
			return fmt.Errorf("not all nodes follow a leader: %+v", nodes)
		}
		if leader = leaders[0]; committed == 0 {
			committed = leader.Commit
		}
		if slices.ContainsFunc(nodes, func(n node) bool { return n.Applied < committed }) {
			return fmt.Errorf("not all nodes have applied index %d: %+v", committed, nodes)
		}
		return nil
	})
	return leader, followers
}

// awaitLeader waits until a living node leads. A killed leader that is restarted before that could win the election
// itself.
func (g *group) awaitLeader(t *testing.T) {
	t.Helper()
	eventually(t, func() error {
		if nodes := g.all(t); len(withRole(nodes, "leader")) == 0 {
			return fmt.Errorf("no node leads: %+v", nodes)
		}
		return nil
	})
}

// withRole are the living nodes with a role.
func withRole(nodes []node, role string) []node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n node) bool { return !n.Alive || n.Role != role })
}

// all are the nodes in their order.
func (g *group) all(t *testing.T) []node {
	t.Helper()
	var status struct{ Nodes []node }
	if err := json.Unmarshal([]byte(g.must(t, "dev", "status", "-o", "json", "--dir", g.dir)), &status); err != nil {
		t.Fatal(err)
	}
	return status.Nodes
}

// load sends to the topic busy and consumes it until the test ends. It returns when every node has messages of it.
func (g *group) load(t *testing.T) {
	t.Helper()
	g.must(t, "topic", "create", "busy", "--queues", "4") // a consumer that starts before its topic exists would exit
	g.background(t, "bench", "e2e", "--topic", "busy", "--rate", "20", "--duration", "30m", "--no-progress")
	g.background(t, "topic", "consume", "busy", "--group", "shipping", "--timeout", "30m")
	leader, _ := g.nodes(t)
	eventually(t, func() error {
		var topic struct{ Queues []struct{ Next int } }
		read(t, leader.Admin, "/v1/groups/RaftNode00/topics/busy", &topic)
		for _, q := range topic.Queues {
			if q.Next > 0 {
				return nil
			}
		}
		return fmt.Errorf("the topic busy has no messages: %+v", topic)
	})
	g.nodes(t)
}

// background runs a command until stop is called or the test ends.
func (g *group) background(t *testing.T, args ...string) (stop func()) {
	t.Helper()
	return start(t, g.command(args...))
}

// start runs a process until stop is called or the test ends.
func start(t *testing.T, c *exec.Cmd) (stop func()) {
	t.Helper()
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	stop = func() { // both calls fail harmlessly the second time
		c.Process.Kill()
		c.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// mqadmin repeats an idempotent mqadmin command until it succeeds, because those commands have no flag for their
// timeout.
func (g *group) mqadmin(t *testing.T, args ...string) {
	t.Helper()
	eventually(t, func() error {
		if out, err := g.raftmq(append([]string{"mqadmin"}, args...)...); err != nil {
			return fmt.Errorf("mqadmin %q: %w: %s", args, err, out)
		}
		return nil
	})
}

// deadLetterTopic creates the dead-letter topic of a consumer group.
func (g *group) deadLetterTopic(t *testing.T, consumer string) {
	t.Helper()
	g.mqadmin(t, "updateTopic", "-c", "DefaultCluster", "-t", "%DLQ%"+consumer, "-r", "1", "-w", "1", "-p", "6")
}

// deadLetters gives a consumer group one dead letter from the topic orders for each key.
func (g *group) deadLetters(t *testing.T, consumer string, keys ...string) {
	t.Helper()
	g.deadLetterTopic(t, consumer)
	for _, key := range keys {
		g.must(t, "topic", "produce", "%DLQ%"+consumer, "-m", "body of "+key, "--key", key, "--property", "RETRY_TOPIC=orders")
	}
}

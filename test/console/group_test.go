package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/harness"
)

// group is a cluster that "raftmq dev" runs for one test.
type group struct {
	*harness.Cluster
	program string
}

// Texts that a page, a shell or a spreadsheet could take for something else.
const (
	markup  = `<img src=x onerror="document.title='broken'">`
	quotes  = `"'` + "`" + `;$(touch x)`
	turned  = "\u202Egnirts\u202C مرحبا"
	formula = `=1+1`
	bold    = `<b>bold</b>`
)

// newGroup returns a cluster that is not started yet.
func newGroup(t *testing.T) *group {
	t.Helper()
	return &group{harness.NewCluster(t, filepath.Join(harness.DataDir(t), "dev"), ""), harness.Program(t)}
}

// startNodes starts three nodes, each with a member of every broker group.
func startNodes(t *testing.T, brokerGroups int) *group {
	t.Helper()
	needBrowser(t)
	file, namesrv := harness.ClusterFile{Groups: brokerGroups, RaftTimeout: 20 * time.Second,
		Broker: "topic { auto_create = true }\nlimits { forward_budget = \"30s\" }"}.Write(t, harness.DataDir(t))
	g := newGroup(t)
	g.Namesrv = namesrv
	g.Up("-c", file)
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

// impatient are the commands whose default timeout is too short for a busy machine.
var impatient = []string{"topic create", "topic produce", "topic consume", "group describe",
	"group create", "group pause", "user create", "user delete", "acl allow", "bench produce", "bench e2e"}

func (g *group) command(args ...string) *exec.Cmd {
	if len(args) >= 2 && slices.Contains(impatient, args[0]+" "+args[1]) && !slices.Contains(args, "--timeout") {
		args = slices.Concat(args[:2], []string{"--timeout", harness.Patience.String()}, args[2:])
	}
	c := exec.Command(g.program, args...)
	c.Env = append(os.Environ(), "NAMESRV_ADDR="+g.Namesrv)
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

// nodes returns the leader and the followers once all nodes have applied what was committed before the call.
// A page that a follower serves then shows the effect of every earlier command.
func (g *group) nodes(t *testing.T) (leader harness.Node, followers []harness.Node) {
	t.Helper()
	var committed uint64
	harness.MustRetry(t, func() error {
		nodes := g.Nodes()
		leaders := withRole(nodes, "leader")
		followers = withRole(nodes, "follower")
		if len(leaders) != 1 || len(followers) != len(nodes)-1 {
			return fmt.Errorf("not all nodes follow a leader: %+v", nodes)
		}
		leader = leaders[0]
		if committed == 0 {
			committed = leader.Commit
		}
		if slices.ContainsFunc(nodes, func(n harness.Node) bool { return n.Applied < committed }) {
			return fmt.Errorf("not all nodes have applied index %d: %+v", committed, nodes)
		}
		return nil
	})
	return leader, followers
}

// withRole are the living nodes with a role.
func withRole(nodes []harness.Node, role string) []harness.Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n harness.Node) bool { return !n.Alive || n.Role != role })
}

// load sends to the topic busy and consumes it until the test ends. It returns when every node has messages of it.
func (g *group) load(t *testing.T) {
	t.Helper()
	g.must(t, "topic", "create", "busy", "--queues", "4") // a consumer that starts before its topic exists would exit
	g.background(t, "bench", "e2e", "--topic", "busy", "--rate", "20", "--duration", "30m", "--no-progress")
	g.background(t, "topic", "consume", "busy", "--group", "shipping", "--timeout", "30m")
	leader, _ := g.nodes(t)
	harness.MustRetry(t, func() error {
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
	return harness.Start(t, g.command(args...)).Kill
}

// mqadmin repeats an idempotent mqadmin command until it succeeds, because those commands have no flag for their
// timeout.
func (g *group) mqadmin(t *testing.T, args ...string) {
	t.Helper()
	harness.MustRetry(t, func() error {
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

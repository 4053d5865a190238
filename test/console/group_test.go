package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"
)

// group is the three-node group of all tests. Its program is built, unless RAFTMQ names one.
type group struct{ binary, dir, namesrv string }

var cluster group

// ownPorts are used when no PORT_BASE says where the range of the tests' clusters lies; these take the fourth and fifth hundred.
const ownPorts = 23400

// Texts that a page, a shell or a spreadsheet could take for something else.
const (
	markup  = `<img src=x onerror="document.title='broken'">`
	quotes  = `"'` + "`" + `;$(touch x)`
	turned  = "\u202Egnirts\u202C مرحبا"
	formula = `=1+1`
	bold    = `<b>bold</b>`
)

func TestMain(m *testing.M) { os.Exit(run(m)) }

func run(m *testing.M) int {
	work, err := os.MkdirTemp("", "console")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(work)
	base := portBase()
	cluster = group{binary: os.Getenv("RAFTMQ"), dir: filepath.Join(work, "dev"), namesrv: fmt.Sprintf("127.0.0.1:%d", base+300)}
	if cluster.binary == "" {
		cluster.binary = filepath.Join(work, "raftmq")
		build := exec.Command("go", "build", "-trimpath", "-o", cluster.binary, "./cmd/raftmq")
		build.Dir = filepath.Join("..", "..")
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Printf("%v: %s\n", err, out)
			return 1
		}
	}
	defer exec.Command(cluster.binary, "dev", "down", "--wipe", "--dir", cluster.dir).Run()
	for _, args := range [][]string{
		{"dev", "up", "--nodes", "3", "--dir", cluster.dir, "--port-base", strconv.Itoa(base + 300)},
		{"topic", "create", "orders", "--queues", "4"},
		{"topic", "create", "busy", "--queues", "4"}, // a consumer that comes before its topic would end
		{"topic", "produce", "orders", "-m", markup, "--key", "first", "--tag", formula, "--property", "note=" + quotes},
		{"topic", "produce", "orders", "-m", turned, "--key", bold},
		{"topic", "consume", "orders", "--group", "billing", "--from", "first", "--count", "1"},
	} {
		if out, err := cluster.raftmq(args...); err != nil {
			fmt.Printf("raftmq %q: %v: %s\n", args, err, out)
			return 1
		}
	}
	return m.Run()
}

// portBase is where the range of the tests' clusters begins.
func portBase() int {
	if n, err := strconv.Atoi(os.Getenv("PORT_BASE")); err == nil {
		return n
	}
	return ownPorts
}

func (g *group) command(args ...string) *exec.Cmd {
	c := exec.Command(g.binary, args...)
	c.Env = append(os.Environ(), "NAMESRV_ADDR="+g.namesrv)
	return c
}

func (g *group) raftmq(args ...string) (string, error) {
	out, err := g.command(args...).CombinedOutput()
	return string(out), err
}

// node is one as dev status shows it.
type node struct {
	ID    string `json:"id"`
	Alive bool   `json:"alive"`
	Role  string `json:"role"`
	Admin string `json:"admin"`
}

// nodes are the leader and the followers, once there is nothing else: no election is under way, and no node is on its way back from the test before.
func (g *group) nodes(t *testing.T) (leader node, followers []node) {
	t.Helper()
	for end := time.Now().Add(patience); ; time.Sleep(50 * time.Millisecond) {
		nodes := g.all(t)
		leaders := withRole(nodes, "leader")
		followers = withRole(nodes, "follower")
		if len(leaders) == 1 && len(followers) == len(nodes)-1 {
			return leaders[0], followers
		}
		if time.Now().After(end) {
			t.Fatalf("not all nodes follow a leader: %+v", nodes)
		}
	}
}

// withRole are the living nodes with a role.
func withRole(nodes []node, role string) []node {
	return slices.DeleteFunc(slices.Clone(nodes), func(n node) bool { return !n.Alive || n.Role != role })
}

// all are the nodes in their order.
func (g *group) all(t *testing.T) []node {
	t.Helper()
	out, err := g.raftmq("dev", "status", "-o", "json", "--dir", g.dir)
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var status struct{ Nodes []node }
	if err := json.Unmarshal([]byte(out), &status); err != nil {
		t.Fatal(err)
	}
	return status.Nodes
}

// load sends and consumes until the test ends. It returns when messages come.
func (g *group) load(t *testing.T) {
	t.Helper()
	g.background(t, "bench", "e2e", "--topic", "busy", "--rate", "200", "--duration", "10m", "--no-progress")
	g.background(t, "topic", "consume", "busy", "--group", "shipping", "--timeout", "10m")
	leader, _ := g.nodes(t)
	held := func() string {
		resp, err := http.Get("http://" + leader.Admin + "/v1/groups/RaftNode00/topics/busy")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		var topic struct{ Queues json.RawMessage }
		if err := json.NewDecoder(resp.Body).Decode(&topic); err != nil {
			t.Fatal(err)
		}
		return string(topic.Queues)
	}
	for before, end := held(), time.Now().Add(patience); held() == before; time.Sleep(50 * time.Millisecond) {
		if time.Now().After(end) {
			t.Fatal("no message comes")
		}
	}
}

// background runs a command until the test ends.
func (g *group) background(t *testing.T, args ...string) {
	t.Helper()
	c := g.command(args...)
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		c.Process.Signal(os.Interrupt)
		c.Wait()
	})
}

package v5

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

// group is the three-node group of all tests. Its program is built, unless RAFTMQ names one.
type group struct {
	binary, dir, namesrv, endpoint string
	ports                          int // the first of a hundred
}

var cluster group

// ownPorts are used when no PORT_BASE says where the range of the tests' clusters lies; this one takes the third hundred.
const ownPorts = 23400

func TestMain(m *testing.M) {
	os.Exit(run(m))
}

func run(m *testing.M) int {
	work, err := os.MkdirTemp("", "v5")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(work)
	cluster = group{binary: os.Getenv("RAFTMQ"), dir: filepath.Join(work, "dev")}
	if cluster.binary == "" {
		cluster.binary = filepath.Join(work, "raftmq")
		build := exec.Command("go", "build", "-trimpath", "-o", cluster.binary, "./cmd/raftmq")
		build.Dir = filepath.Join("..", "..", "..")
		if out, err := build.CombinedOutput(); err != nil {
			fmt.Printf("%v: %s\n", err, out)
			return 1
		}
	}
	base := ownPorts
	if n, err := strconv.Atoi(os.Getenv("PORT_BASE")); err == nil {
		base = n
	}
	cluster.ports = base + 200
	cluster.namesrv = fmt.Sprintf("127.0.0.1:%d", cluster.ports)
	defer exec.Command(cluster.binary, "dev", "down", "--wipe", "--dir", cluster.dir).Run()
	if out, err := cluster.raftmq("dev", "up", "--nodes", "3", "--dir", cluster.dir, "--port-base", strconv.Itoa(cluster.ports)); err != nil {
		fmt.Printf("%v: %s\n", err, out)
		return 1
	}
	nodes, err := cluster.nodes()
	if err != nil {
		fmt.Println(err)
		return 1
	}
	cluster.endpoint = nodes[1].GRPC
	code := m.Run()
	for _, d := range drivers.started {
		d.stop()
	}
	if code != 0 {
		cluster.showLogs()
	}
	return code
}

func (g *group) raftmq(args ...string) (string, error) {
	out, err := exec.Command(g.binary, args...).CombinedOutput()
	return string(out), err
}

func (g *group) showLogs() {
	files, _ := filepath.Glob(filepath.Join(g.dir, "log", "*.log"))
	for _, file := range files {
		if text, err := os.ReadFile(file); err == nil {
			fmt.Printf("end of %s:\n%s\n", file, text[max(0, len(text)-3000):])
		}
	}
}

// node is one as dev status shows it.
type node struct {
	ID    string `json:"id"`
	Alive bool   `json:"alive"`
	Role  string `json:"role"`
	GRPC  string `json:"grpc"`
}

func (g *group) nodes() ([]node, error) {
	out, err := g.raftmq("dev", "status", "-o", "json", "--dir", g.dir)
	if err != nil {
		return nil, fmt.Errorf("%w: %s", err, out)
	}
	var status struct{ Nodes []node }
	err = json.Unmarshal([]byte(out), &status)
	return status.Nodes, err
}

// leader returns the node that leads. It is none that clients are connected to.
func (g *group) leader(t *testing.T) (found node) {
	t.Helper()
	eventually(t, func() error {
		nodes, err := g.nodes()
		if err != nil {
			return err
		}
		for _, n := range nodes {
			switch {
			case !n.Alive || n.Role != "leader":
			case n.GRPC != g.endpoint:
				found = n
				return nil
			default:
				if out, err := g.raftmq("raft", "transfer-leader", "--dir", g.dir); err != nil {
					return fmt.Errorf("%w: %s", err, out)
				}
			}
		}
		return fmt.Errorf("no leader: %+v", nodes)
	})
	return found
}

// revive starts a node that was killed, and returns when it takes part.
func (g *group) revive(t *testing.T, n node) {
	t.Helper()
	g.must(t, "dev", "start", n.ID, "--dir", g.dir)
	eventually(t, func() error {
		nodes, err := g.nodes()
		if err == nil && !slices.ContainsFunc(nodes, func(now node) bool { return now.ID == n.ID && (now.Role == "follower" || now.Role == "leader") }) {
			err = fmt.Errorf("%s takes no part: %+v", n.ID, nodes)
		}
		return err
	})
}

func (g *group) must(t *testing.T, args ...string) {
	t.Helper()
	if out, err := g.raftmq(args...); err != nil {
		t.Fatalf("raftmq %s: %v: %s", strings.Join(args, " "), err, out)
	}
}

var names struct {
	sync.Mutex
	count int
}

// unique returns a name that nobody else has.
func unique(kind string) string {
	names.Lock()
	defer names.Unlock()
	names.count++
	return fmt.Sprintf("%s-%d-%d", kind, os.Getpid(), names.count)
}

// topic creates one.
func (g *group) topic(t *testing.T, queues int) string {
	t.Helper()
	name := unique("topic")
	g.must(t, "topic", "create", name, "--queues", strconv.Itoa(queues), "-n", g.namesrv)
	return name
}

// takes has a topic say which messages it takes.
func (g *group) takes(t *testing.T, topic, messages string) {
	t.Helper()
	g.must(t, "mqadmin", "updateTopic", "-n", g.namesrv, "-c", "DefaultCluster", "-t", topic, "-a", "+message.type="+messages)
}

// consumers creates a group; options are those of mqadmin.
func (g *group) consumers(t *testing.T, options ...string) string {
	t.Helper()
	name := unique("group")
	g.must(t, append([]string{"mqadmin", "updateSubGroup", "-n", g.namesrv, "-c", "DefaultCluster", "-g", name}, options...)...)
	return name
}

// settle is how long a healthy cluster and its clients may take on a busy machine.
const settle = time.Minute

// eventually tries until the attempt does not fail.
func eventually(t *testing.T, attempt func() error) {
	t.Helper()
	within(t, settle, attempt)
}

func within(t *testing.T, limit time.Duration, attempt func() error) {
	t.Helper()
	for deadline := time.Now().Add(limit); ; time.Sleep(50 * time.Millisecond) {
		err := attempt()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// awaitPort waits until something listens there.
func awaitPort(t *testing.T, port int) {
	t.Helper()
	for deadline := time.Now().Add(3 * settle); ; time.Sleep(50 * time.Millisecond) { // a JVM starts slowly on a busy machine
		conn, err := net.Dial("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err == nil {
			conn.Close()
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

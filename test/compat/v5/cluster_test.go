package v5

import (
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"
)

// group is the three-node broker group of all tests, and with -groups 2 a second one beside it.
type group struct {
	binary, dir, namesrv string
	endpoint             string   // of the node that clients connect to, which is never killed
	admins               []string // for each broker group, the admin port of a node that is never killed
	ports                int      // the first port of the suite
}

var cluster group

var brokerGroups = flag.Int("groups", 1, "number of broker groups, at most 3")

var rocketMQ = flag.String("rocketmq", "", "NAMESRV,ENDPOINT of a running RocketMQ 5.5.1 without authentication, for TestPrioritiesOfRocketMQ, or for TestLiteTopics with -anonymous")

func brokerName(i int) string { return fmt.Sprintf("RaftNode%02d", i) }

const (
	defaultPortBase = 28500

	// Offsets from the first port. The group itself starts at 0.
	ownProxyOffset   = 50
	rustProxyOffset  = 52
	casesProxyOffset = 54
	peerProxyOffset  = 60
	quickStartOffset = 70
	examplesOffset   = 80
	mappedOffset     = 90

	// parallel replaces the default of -parallel, the number of cores: the cases mostly wait for timers of the clients and
	// the brokers.
	parallel = "16"
)

const namesrvBlock = `namesrv {
  listen = %[1]q
  addrs  = [%[1]q]
}
`

// brokerBlock takes the name of a broker group and its peer blocks. The Raft timeouts are long so that a busy machine
// causes no election. Followers notice a killed leader by its closed connections, without a timeout. They hold requests
// through a split vote, which takes up to twice the timeout.
const brokerBlock = `broker %[1]q {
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
  limits { forward_budget = "50s" }
  transaction {
    check_interval = "5s"
    check_max      = 255
  }
%[2]s}
`

const peerBlock = `  peer "n%d" {
    raft   = "127.0.0.1:%d"
    client = "127.0.0.1:%d"
    admin  = "127.0.0.1:%d"
    grpc   = "127.0.0.1:%d"
  }
`

func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", parallel); err != nil { // the command line overrides this
		panic(err)
	}
	flag.Parse()
	if err := run(m); err != nil {
		fmt.Println(err)
		os.Exit(1)
	}
}

// run returns an error if the tests cannot start, or a request was refused unexpectedly. The testing package takes
// their result from m.
func run(m *testing.M) error {
	work, err := os.MkdirTemp("", "v5")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	data, err := os.MkdirTemp(dataParent(), "raftmq-v5-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(data)
	cluster = group{dir: filepath.Join(data, "dev"), ports: defaultPortBase}
	if n, err := strconv.Atoi(os.Getenv("PORT_BASE")); err == nil {
		cluster.ports = n
	}
	if cluster.binary, err = program(work); err != nil {
		return err
	}
	if *withApplications { // that test has clusters of its own
		m.Run()
		return nil
	}
	if *rocketMQ != "" {
		cluster.namesrv, cluster.endpoint, _ = strings.Cut(*rocketMQ, ",")
		defer killSharedDrivers()
		m.Run()
		return nil
	}
	defer cluster.remove()
	if err := cluster.start(filepath.Join(work, "cluster.hcl")); err != nil {
		return err
	}
	if !*anonymous {
		if err := cluster.requireCredentials(work); err != nil {
			return err
		}
	}
	defer killSharedDrivers()
	if m.Run() != 0 {
		cluster.showLogs()
	}
	return cluster.checkRefusals()
}

// dataParent prefers a file system in memory. A member leaves its broker group while one fsync takes over a second, and
// a disk that other tests share can be that slow.
func dataParent() string {
	const memory, bytesNeeded = "/dev/shm", 4 << 30
	var stat syscall.Statfs_t
	if syscall.Statfs(memory, &stat) == nil && uint64(stat.Bavail)*uint64(stat.Bsize) >= bytesNeeded {
		return memory
	}
	return os.TempDir()
}

// program returns the path of the program under test: TEST_BINARY, or one that it builds in dir.
func program(dir string) (string, error) {
	if binary := os.Getenv("TEST_BINARY"); binary != "" {
		return filepath.Abs(binary)
	}
	return compileProgram(projectRoot, dir)
}

const projectRoot = "../../.."

// compileProgram builds the program of a source tree in dir, and returns its path.
func compileProgram(source, dir string) (string, error) {
	binary := filepath.Join(dir, "raftmq")
	build := exec.Command("go", "build", "-trimpath", "-o", binary, "./cmd/raftmq")
	build.Dir, build.Env = source, append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build: %w: %s", err, out)
	}
	return binary, nil
}

// start writes the cluster file and starts the group.
func (g *group) start(file string) error {
	g.namesrv = loopback(g.ports)
	text := fmt.Appendf(nil, namesrvBlock, g.namesrv)
	for b := range *brokerGroups {
		var peers strings.Builder
		for i := 3 * b; i < 3*b+3; i++ {
			vip := g.ports + 1 + 5*i // a broker also listens two ports below its client port
			fmt.Fprintf(&peers, peerBlock, i, vip+1, vip+2, vip+3, vip+4)
			if i%3 == 1 {
				g.admins = append(g.admins, loopback(vip+3))
			}
			if i == 1 {
				g.endpoint = loopback(vip + 4)
			}
		}
		text = fmt.Appendf(text, brokerBlock, brokerName(b), &peers)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		return err
	}
	if out, err := g.raftmq("dev", "up", "-c", file, "--dir", g.dir, "--timeout", settle.String()); err != nil {
		return fmt.Errorf("raftmq dev up: %w: %s", err, out)
	}
	return nil
}

// remove kills the nodes first: a leader that is stopped together with its followers may wait for an election timeout
// to hand over.
func (g *group) remove() {
	for i := range 3 * *brokerGroups {
		g.raftmq("dev", "kill", fmt.Sprint("n", i), "--dir", g.dir) // fails if the node does not run
	}
	if out, err := g.raftmq("dev", "down", "--wipe", "--dir", g.dir); err != nil {
		fmt.Printf("raftmq dev down: %v: %s\n", err, out)
	}
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }

// missing skips a test whose client cannot be fetched or built, or fails it if REQUIRE is set.
func missing(t *testing.T, why error) {
	t.Helper()
	if os.Getenv("REQUIRE") != "" {
		t.Fatal(why)
	}
	t.Skip(why)
}

// serve runs a server until the test ends.
func serve(t *testing.T, server *exec.Cmd) {
	t.Helper()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = server.Process.Signal(syscall.SIGTERM)
		_ = server.Wait()
	})
}

// raftmq runs a command as the super user.
func (g *group) raftmq(args ...string) (string, error) {
	command := exec.Command(g.binary, args...)
	command.Env = operator.ifAuthenticated().environment()
	out, err := command.CombinedOutput()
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
	Group string `json:"group"` // empty if there is only one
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

// leader returns the node that leads the first broker group. It is none that clients are connected to.
func (g *group) leader(t *testing.T) (found node) {
	t.Helper()
	eventually(t, func() error {
		nodes, err := g.nodes()
		if err != nil {
			return err
		}
		for _, n := range nodes {
			switch {
			case !n.Alive || n.Role != "leader" || (*brokerGroups > 1 && n.Group != brokerName(0)):
			case n.GRPC != g.endpoint:
				found = n
				return nil
			default:
				if out, err := g.raftmq("raft", "transfer-leader", "--group", brokerName(0), "--dir", g.dir); err != nil {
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
	eventually(t, func() error { // on a busy machine, the last thread of the killed process may keep its ports for longer than "dev start" waits
		conn, err := net.Dial("tcp", n.GRPC)
		if err != nil {
			return nil
		}
		conn.Close()
		return fmt.Errorf("%s still listens on %s", n.ID, n.GRPC)
	})
	g.must(t, "dev", "start", n.ID, "--dir", g.dir, "--timeout", settle.String())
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

// topic creates one; flags are those of "topic create".
func (g *group) topic(t *testing.T, queues int, flags ...string) string {
	t.Helper()
	name := unique("topic")
	g.must(t, append([]string{"topic", "create", name, "--queues", strconv.Itoa(queues), "-n", g.namesrv, "--timeout", settle.String()}, flags...)...)
	return name
}

// takes has a topic say which messages it takes.
func (g *group) takes(t *testing.T, topic, messages string) {
	t.Helper()
	g.mqadmin(t, "updateTopic", "-t", topic, "-a", "+message.type="+messages)
}

// consumers creates a group; options are those of mqadmin.
func (g *group) consumers(t *testing.T, options ...string) string {
	t.Helper()
	name := unique("group")
	g.mqadmin(t, append([]string{"updateSubGroup", "-g", name}, options...)...)
	return name
}

// mqadmin repeats an idempotent command until it succeeds, because mqadmin has no flag for a longer timeout.
func (g *group) mqadmin(t *testing.T, args ...string) {
	t.Helper()
	eventually(t, func() error {
		if out, err := g.raftmq(slices.Concat([]string{"mqadmin"}, args, []string{"-n", g.namesrv, "-c", "DefaultCluster"})...); err != nil {
			return fmt.Errorf("raftmq mqadmin %q: %w: %s", args, err, out)
		}
		return nil
	})
}

// settle is how long a healthy cluster and its clients may take on a busy machine. Only a failing test waits for so
// long.
const settle = 3 * time.Minute

// eventually repeats an attempt until it succeeds, and fails the test with the last error after settle.
func eventually(t *testing.T, attempt func() error) {
	t.Helper()
	tick := time.NewTicker(200 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(settle); ; <-tick.C {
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
	eventually(t, func() error {
		conn, err := net.Dial("tcp", loopback(port))
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

// get returns the body of a successful answer from an admin port.
func get(admin, path string, as login) ([]byte, error) {
	req, err := http.NewRequest(http.MethodGet, "http://"+admin+path, nil)
	if err != nil {
		return nil, err
	}
	if as.user != "" {
		req.Header.Set("X-Access-Key", as.user)
		req.Header.Set("X-Secret-Key", as.password)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("GET %s: %s: %s", path, resp.Status, body)
	}
	return body, err
}

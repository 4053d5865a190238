package defaults

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

const (
	nodes = 3
	// patience outlasts two route polls of a stock client, and its commit after them.
	patience = 2 * time.Minute

	user, password = "shop", "5f0c1e7a9b3d4c68"
)

// cluster has three broker groups on three nodes, a NameServer, and a proxy for the gRPC clients.
type cluster struct {
	t            *testing.T
	program, dir string
	portBase     int
	brokers      map[string]*exec.Cmd // by node
	victim       string               // the node that aim has chosen
	strike       func()               // set by aim; only its first call has an effect
}

// startCluster changes only the ports and the data directory of the file that config init writes.
func startCluster(t *testing.T) *cluster {
	c := &cluster{t: t, program: os.Getenv("TEST_BINARY"), dir: t.TempDir(), brokers: map[string]*exec.Cmd{}}
	var err error
	c.portBase, err = strconv.Atoi(cmp.Or(os.Getenv("PORT_BASE"), "29700"))
	c.check(err)
	c.check(c.command("config", "init", "cluster.hcl", "--secure", "--hosts", "127.0.0.1,127.0.0.2,127.0.0.3").Run())
	file := filepath.Join(c.dir, "cluster.hcl")
	text, err := os.ReadFile(file)
	c.check(err)
	replace := func(pattern, with string) {
		found := regexp.MustCompile(pattern)
		if !found.Match(text) {
			t.Fatalf("the cluster file has no %s:\n%s", pattern, text)
		}
		text = found.ReplaceAllLiteral(text, []byte(with))
	}
	replace(`data_dir = .*`, `data_dir = "data"`)
	replace(`namesrv \{`, fmt.Sprintf("namesrv {\n listen = %q\n addrs = [%[1]q]", c.nameServer()))
	for i := range nodes {
		node := fmt.Sprintf(`{ id = "n%d", raft = %q, client = %q, admin = %q, grpc = %q }`,
			i, c.address(i, 0), c.address(i, 5), c.address(i, 30), c.address(i, 31))
		replace(fmt.Sprintf(`\{ id = "n%d".*\}`, i), node)
	}
	c.check(os.WriteFile(file, text, 0o600))
	c.check(os.WriteFile(filepath.Join(c.dir, "user.password"), []byte(password), 0o600))

	c.serve("namesrv", "namesrv", "-c", "cluster.hcl")
	for i := range nodes {
		c.startNode(fmt.Sprint("n", i))
	}
	c.check(c.insist("cluster", "status"))
	c.check(c.insist("user", "create", user, "--password-file", "user.password"))
	c.check(c.insist("acl", "allow", user, "pub,sub", "Topic:*", "Group:*"))
	c.serve("proxy", "proxy", "--listen", c.proxy(), "--namesrv", c.nameServer(), "--tls-ca", "tls/ca.pem")
	return c
}

func (c *cluster) startNode(id string) {
	c.brokers[id] = c.serve(id, "broker", "--node", id, "-c", "cluster.hcl")
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) address(node, port int) string {
	return fmt.Sprintf("127.0.0.%d:%d", node+1, c.port(node, port))
}

func (c *cluster) port(node, port int) int { return c.portBase + 10 + 50*node + port }

func (c *cluster) proxy() string { return fmt.Sprint("127.0.0.1:", c.portBase+1) }

func (c *cluster) nameServer() string { return fmt.Sprint("127.0.0.1:", c.portBase) }

func (c *cluster) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(c.t.Context(), c.program, args...)
	cmd.Dir, cmd.Env = c.dir, []string{"XDG_CONFIG_HOME=" + c.dir}
	return cmd
}

// serve starts a server, which runs until the test ends. The end of its log is shown if the test has failed.
func (c *cluster) serve(name string, args ...string) *exec.Cmd {
	var log bytes.Buffer
	cmd := c.command(args...)
	cmd.Stdout, cmd.Stderr = &log, &log
	c.check(cmd.Start())
	c.t.Cleanup(func() {
		_ = cmd.Wait() // it was killed
		if c.t.Failed() {
			c.t.Logf("the log of %s ends with:\n%s", name, log.Bytes()[max(log.Len()-4000, 0):])
		}
	})
	return cmd
}

// run runs a command as the super user, and decodes its JSON output into result unless that is nil.
func (c *cluster) run(result any, args ...string) error {
	var problems strings.Builder
	cmd := c.command(append(args, "-c", "cluster.hcl", "-o", "json")...)
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err == nil && result != nil {
		err = json.Unmarshal(out, result)
	}
	if err != nil {
		return fmt.Errorf("raftmq %s: %w: %s", strings.Join(args, " "), err, &problems)
	}
	return nil
}

// insist repeats a command until it succeeds.
func (c *cluster) insist(args ...string) error {
	return eventually(func() error { return c.run(nil, args...) })
}

// aim makes strike bring a fault on the node that leads the first broker group, and so the catalog. It first restarts
// the node that was killed before.
func (c *cluster) aim(fault func(*cluster) error) {
	if c.victim != "" {
		c.startNode(c.victim)
	}
	var members []struct{ Group, Node, Role string }
	c.check(eventually(func() error { return c.run(&members, "cluster", "status") }))
	for _, m := range members {
		if m.Group == "RaftNode00" && m.Role == "leader" {
			c.victim = m.Node
			c.strike = sync.OnceFunc(func() {
				if err := fault(c); err != nil {
					c.t.Error(err)
				}
			})
			return
		}
	}
	c.t.Fatalf("no leader among %+v", members)
}

func (c *cluster) kill() error { return c.brokers[c.victim].Process.Kill() }

// cutPower freezes the victim, so that it closes no connection, and drops all packets from its ports, so that the
// kernel neither accepts connections nor acknowledges data for it.
func (c *cluster) cutPower() error {
	node := int(c.victim[1] - '0')
	script := fmt.Sprintf("kill -STOP %d && ip rule add pref 1 sport %d-%d blackhole", c.brokers[c.victim].Process.Pid, c.port(node, 0), c.port(node+1, 0)-1)
	if err := exec.Command("sh", "-c", script).Run(); err != nil {
		return fmt.Errorf("%s: %w", script, err)
	}
	_, err := net.DialTimeout("tcp", c.address(node, 5), 200*time.Millisecond)
	if !os.IsTimeout(err) {
		return fmt.Errorf("a connection to the node without power did not time out: %v", err)
	}
	return nil
}

// eventually repeats try until it returns nil, or returns its last error after patience.
func eventually(try func() error) error {
	ticker := time.NewTicker(2 * time.Second)
	defer ticker.Stop()
	for end := time.Now().Add(patience); ; <-ticker.C {
		if err := try(); err == nil || time.Now().After(end) {
			return err
		}
	}
}

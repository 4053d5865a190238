//go:build unix

package nodes

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

var processes = flag.Bool("processes", false, "run the tests with real processes, which take minutes")

// patience is far more than any step takes on a busy machine.
const patience = 10 * time.Minute

func TestMain(m *testing.M) {
	defer commandtest.Clean()
	m.Run()
}

// cluster is processes of the real program.
type cluster struct {
	t       *testing.T
	dir     string
	file    string
	login   []string // flags for every command
	running map[string]*exec.Cmd
}

func newCluster(t *testing.T) *cluster {
	if !*processes {
		t.Skip("needs -processes")
	}
	c := &cluster{t: t, dir: commandtest.DataDir(t), running: map[string]*exec.Cmd{}}
	c.file = filepath.Join(c.dir, "cluster.yaml")
	t.Cleanup(func() {
		for name := range c.running {
			c.kill(name)
		}
		logs, _ := filepath.Glob(filepath.Join(c.dir, "*.log"))
		for _, log := range logs {
			if text, _ := os.ReadFile(log); t.Failed() {
				t.Logf("%s ends with:\n%s", log, text[max(0, len(text)-6000):])
			}
		}
	})
	return c
}

func (c *cluster) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) write(name, text string) string {
	c.t.Helper()
	name = filepath.Join(c.dir, name)
	c.must(os.WriteFile(name, []byte(text), 0o600))
	return name
}

// start runs the program in a process group of its own, with further environment variables.
func (c *cluster) start(name string, env []string, args ...string) {
	c.t.Helper()
	log, err := os.OpenFile(filepath.Join(c.dir, name+".log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	c.must(err)
	defer log.Close()
	cmd := exec.Command(commandtest.Program(c.t), args...)
	cmd.Stdout, cmd.Stderr, cmd.Env, cmd.SysProcAttr = log, log, append(os.Environ(), env...), &syscall.SysProcAttr{Setpgid: true}
	c.must(cmd.Start())
	c.running[name] = cmd
}

func (c *cluster) kill(name string) {
	_ = syscall.Kill(-c.running[name].Process.Pid, syscall.SIGKILL) // it may have ended
	_ = c.running[name].Wait()
	delete(c.running, name)
}

func (c *cluster) try(args ...string) commandtest.Result {
	c.t.Helper()
	return commandtest.Run(c.t, append(append(args, "-c", c.file), c.login...)...)
}

// run repeats a command until it succeeds.
func (c *cluster) run(args ...string) (stdout string) {
	c.t.Helper()
	c.until(func() string {
		r := c.try(args...)
		if stdout = r.Stdout; r.Code != 0 {
			return fmt.Sprintf("raftmq %s: %+v", strings.Join(args, " "), r)
		}
		return ""
	})
	return stdout
}

func (c *cluster) until(problem func() string) {
	c.t.Helper()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for end, last := time.Now().Add(patience), ""; ; <-tick.C {
		why := problem()
		if why == "" {
			return
		} else if time.Now().After(end) {
			c.t.Fatal(why)
		} else if why != last {
			c.t.Log("waiting:", why)
		}
		last = why
	}
}

func (c *cluster) status() (s layout.Status) {
	c.t.Helper()
	c.must(json.Unmarshal([]byte(c.run("node", "list", "-o", "json")), &s))
	return s
}

// awaitEven waits until there are so many nodes, their members and leaders differ by at most one, and each has only the
// directories of its members.
func (c *cluster) awaitEven(nodes, groups int) {
	c.t.Helper()
	c.until(func() string {
		s := c.status()
		if len(s.Nodes) != nodes || len(s.Moves) > 0 {
			return fmt.Sprintf("%d nodes and %d moves", len(s.Nodes), len(s.Moves))
		}
		isShare := func(n, total int) bool { return n == total/nodes || n == (total+nodes-1)/nodes }
		for _, n := range s.Nodes {
			dirs, _ := filepath.Glob(filepath.Join(c.dir, "data", n.Name, "*", "meta"))
			if !isShare(len(n.Groups), 3*groups) || !isShare(len(n.Leads), groups) || len(dirs) != len(n.Groups) {
				return fmt.Sprintf("%s has %v in %d directories, and leads %v", n.Name, n.Groups, len(dirs), n.Leads)
			}
		}
		return ""
	})
}

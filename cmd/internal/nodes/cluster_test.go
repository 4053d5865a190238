//go:build unix

package nodes

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/test/harness"
)

var processes = flag.Bool("processes", false, "run the tests with real processes, which take minutes")

// patience is far more than any step takes on a busy machine.
const patience = 10 * time.Minute

func TestMain(m *testing.M) { harness.Main(m) }

// cluster is processes of the real program.
type cluster struct {
	t       *testing.T
	dir     string
	file    string
	login   []string // flags for every command
	running map[string]*harness.Process
}

func newCluster(t *testing.T) *cluster {
	if !*processes {
		t.Skip("needs -processes")
	}
	dir := harness.DataDir(t)
	return &cluster{t: t, dir: dir, file: filepath.Join(dir, "cluster.yaml"), running: map[string]*harness.Process{}}
}

// start runs the program with further environment variables.
func (c *cluster) start(name string, env []string, args ...string) {
	c.t.Helper()
	cmd := harness.Command(c.t, args...)
	cmd.Env = append(cmd.Env, env...)
	c.running[name] = harness.Start(c.t, cmd)
}

func (c *cluster) kill(name string) { c.running[name].Kill() }

func (c *cluster) try(args ...string) harness.Result {
	c.t.Helper()
	return harness.Run(c.t, append(append(args, "-c", c.file), c.login...)...)
}

// run repeats a command until it succeeds.
func (c *cluster) run(args ...string) (stdout string) {
	c.t.Helper()
	c.until(func() string {
		r := c.try(args...)
		stdout = r.Stdout
		if r.Code != 0 {
			return fmt.Sprintf("raftmq %s: %+v", strings.Join(args, " "), r)
		}
		return ""
	})
	return stdout
}

func (c *cluster) until(problem func() string) {
	c.t.Helper()
	harness.Must(c.t, harness.Retry(patience, func() error {
		if why := problem(); why != "" {
			return errors.New(why)
		}
		return nil
	}))
}

func (c *cluster) status() (s layout.Status) {
	c.t.Helper()
	harness.Must(c.t, json.Unmarshal([]byte(c.run("node", "list", "-o", "json")), &s))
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

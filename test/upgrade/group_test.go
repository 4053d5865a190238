//go:build linux

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/test/cluster"
	"github.com/raftmq/raftmq/test/harness"
)

// within is the deadline for anything that a group must do. It is far above what a busy machine needs, and above the
// invisibility timeout of a popped message.
const within = 2 * time.Minute

// exitUnhealthy is the exit code of a command that finds no leader.
const exitUnhealthy = 3

// group is three members and a NameServer under the dev commands, and the load on them.
type group struct {
	t   *testing.T
	old *release // that it began with
	*harness.Cluster
	load *cluster.Load
	cluster.Group
}

// newGroup starts nothing.
func newGroup(t *testing.T, old *release, dir string) *group {
	return &group{t: t, old: old, Cluster: harness.NewCluster(t, dir, "")}
}

// start starts a group of a released program under load, with segments of a size.
func start(t *testing.T, old *release, segment string) *group {
	g, base := newGroup(t, old, harness.DataDir(t)), harness.FreeBase(t)
	g.dev(old.program, "up", "--nodes", "3", "--port-base", fmt.Sprint(base))
	g.dev(old.program, "down")
	g.configure(segment)
	g.dev(old.program, "up")
	g.Group = cluster.Group{T: t, NameServers: []string{fmt.Sprint("127.0.0.1:", base)}, Members: map[string]string{}, Queues: 4}
	for _, m := range g.Nodes() {
		g.Members[m.ID] = m.Client
	}
	if err := g.CreateTopic(); err != nil {
		t.Fatal(err)
	}
	g.load = g.StartLoad(cluster.LoadOptions{Interval: 50 * time.Millisecond, Size: 4 << 10, Groups: true, Released: old.isFirst()})
	g.goesOn()
	return g
}

// configure has members that are told to stop serve clients for a second more, in which a Load asks for the route four
// times. They keep a few segments.
func (g *group) configure(segment string) {
	const size = `commitlog_file_size = "64MiB"`
	file := filepath.Join(g.Dir, "cluster.hcl")
	text, err := os.ReadFile(file)
	if err == nil {
		changed := strings.Replace(string(text), size, fmt.Sprintf("commitlog_file_size = %q\nboundary_size = %[1]q\nretention_size = %[1]q", segment), 1)
		err = os.WriteFile(file, []byte("linger = \"1s\"\n"+changed), 0o600)
	}
	if err != nil {
		g.t.Fatal(err)
	}
}

// dev runs a dev command of a program.
func (g *group) dev(program, command string, args ...string) []byte {
	g.t.Helper()
	if command == "up" || command == "start" {
		args = append(args, "--timeout", within.String())
	}
	out, err := run("", append([]string{program, "dev", command, "--dir", g.Dir}, args...)...)
	if err != nil {
		g.t.Fatal(err)
	}
	return out
}

// next is the member that is to be replaced next: the leader after all others.
func (g *group) next(done map[string]bool) string {
	var last string
	for _, m := range g.Nodes() {
		if !done[m.ID] && (last == "" || m.Role != "leader") {
			last = m.ID
		}
	}
	return last
}

// replace stops a member as its operator does, and starts it with another program.
func (g *group) replace(name, program string) {
	g.t.Helper()
	g.Dev("kill", name, "--signal", "TERM")
	g.dev(program, "start", name)
}

// rejoin starts a member with another program and without its files. The leader sends it an image.
func (g *group) rejoin(name, program string) {
	g.t.Helper()
	g.Dev("kill", name, "--signal", "TERM")
	g.raft(program, "rejoin", name)
	if log := g.Log(name); !strings.Contains(log, "installed snapshot") && !strings.Contains(log, "switched to image") { // the wording of earlier releases
		g.t.Errorf("%s has got no image", name)
	}
	g.goesOn()
}

// lead hands leadership to a member, again if that fails: its group may be electing another one.
func (g *group) lead(name string) {
	g.t.Helper()
	g.until(name+" leads", func() bool {
		if slices.ContainsFunc(g.Nodes(), func(m harness.Node) bool { return m.ID == name && m.Role == "leader" }) {
			return true
		}
		if _, err := run("", present, "raft", "transfer-leader", "--dir", g.Dir, "--to", name); err != nil {
			g.t.Log(err)
		}
		return false
	})
}

// raft runs a command of a program that concerns the members, and repeats it while the group has no leader.
func (g *group) raft(program, command string, args ...string) {
	g.t.Helper()
	g.until("raft "+command, func() bool {
		_, err := run("", append([]string{program, "raft", command, "--dir", g.Dir}, args...)...)
		var exit *exec.ExitError
		if errors.As(err, &exit) && exit.ExitCode() == exitUnhealthy {
			g.t.Log(err)
		} else if err != nil {
			g.t.Fatal(err)
		}
		return err == nil
	})
}

// levels returns the feature level that each member reports. It is 0 for a member that does not answer or whose release
// reports none.
func (g *group) levels() (levels []uint32) {
	for _, m := range g.Nodes() {
		ctx, cancel := context.WithTimeout(g.t.Context(), within)
		p, err := console.Client{Address: m.Admin}.Process(ctx)
		cancel()
		level := uint32(0)
		if err == nil && len(p.Members) == 1 {
			level = p.Members[0].Level
		}
		levels = append(levels, level)
	}
	return levels
}

// awaitPresentLevel waits until every member has reached the feature level of the present program. At most one has
// raised the level.
func (g *group) awaitPresentLevel() {
	g.t.Helper()
	g.until(raised, func() bool { return slices.Min(g.levels()) == state.Level() })
	if count := g.logged(raised); count > 1 {
		g.t.Errorf("%d members log %q", count, raised)
	}
}

// goesOn waits until a group has a leader, the others have what it has, and clients are served.
func (g *group) goesOn() {
	g.t.Helper()
	g.until("one leads and two follow", func() bool {
		roles := map[string]int{}
		for _, m := range g.Nodes() {
			roles[m.Role]++
		}
		return roles["leader"] == 1 && roles["follower"] == 2
	})
	g.served()
}

// served waits until every producer of the load can have had a dozen acknowledgements.
func (g *group) served() {
	g.t.Helper()
	if err := g.load.AwaitAcks(100); err != nil {
		g.t.Fatal(err)
	}
}

func (g *group) until(what string, done func() bool) {
	g.t.Helper()
	harness.MustRetry(g.t, func() error {
		if !done() {
			return fmt.Errorf("never: %s", what)
		}
		return nil
	})
}

// insist repeats a request until it succeeds. A refusal that another attempt cannot change fails the test at once.
func (g *group) insist(what string, try func(ctx context.Context) error) {
	g.t.Helper()
	ctx, cancel := context.WithTimeout(g.t.Context(), within)
	defer cancel()
	if err := client.Insist(ctx, func() error { return try(ctx) }); err != nil {
		g.t.Fatalf("%s: %v", what, err)
	}
}

// logged counts the members in whose log a text is.
func (g *group) logged(text string) (count int) {
	for name := range g.Members {
		if strings.Contains(g.Log(name), text) {
			count++
		}
	}
	return count
}

// finish holds what the clients saw against what every member has, and verifies the files of the stopped members.
func (g *group) finish() {
	g.t.Helper()
	length := g.load.Since()
	h := g.load.Stop()
	for _, v := range h.Check() {
		g.t.Error(v)
	}
	var dirs []string
	for _, m := range g.Nodes() {
		dirs = append(dirs, m.Dir)
	}
	g.Dev("down")
	for _, what := range []string{"verify", "compare"} {
		if _, err := run("", append([]string{present, "debug", what}, dirs...)...); err != nil {
			g.t.Error(err)
		}
	}
	g.t.Logf("acknowledged %d of %d sends, the longest pause %v", h.Acked(), len(h.Sends), h.Gap(0, length))
}

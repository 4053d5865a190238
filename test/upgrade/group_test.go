//go:build linux

package upgrade

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/test/cluster"
)

// portSpan is how many ports a dev cluster may use, from its base on.
const portSpan = 100

// within is how long a group may take for what it does by itself.
const within = 20 * time.Second

// group is three members and a NameServer under the dev commands, and the load on them.
type group struct {
	t    *testing.T
	old  *release // that it began with
	dir  string
	load *cluster.Load
	cluster.Group
}

// member is what dev status tells of one.
type member struct {
	ID     string
	Role   string
	Client string
	Dir    string
}

// from runs a test for groups that begin with each of some releases, at the same time as the others.
func from(t *testing.T, some []*release, test func(t *testing.T, old *release)) {
	t.Parallel()
	for _, r := range some {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			if r.missing != nil {
				t.Skip(r.missing)
			}
			test(t, r)
		})
	}
}

// start starts a group of a released program under load, with segments of a size.
func start(t *testing.T, old *release, segment string) *group {
	base := freePorts(t)
	g := &group{t: t, old: old, dir: t.TempDir()}
	t.Cleanup(func() {
		if t.Failed() {
			for _, name := range []string{"n0", "n1", "n2"} {
				log := strings.Split(g.log(name), "\n")
				t.Logf("%s:\n%s", name, strings.Join(log[max(0, len(log)-30):], "\n"))
			}
		}
		g.dev(present, "down", "--wipe")
	})
	g.dev(old.program, "up", "--nodes", "3", "--port-base", fmt.Sprint(base))
	g.dev(old.program, "down")
	g.configure(segment)
	g.dev(old.program, "up")
	g.Group = cluster.Group{T: t, NameServers: []string{fmt.Sprint("127.0.0.1:", base)}, Members: map[string]string{}, Queues: 4}
	for _, m := range g.members() {
		g.Members[m.ID] = m.Client
	}
	if err := g.CreateTopic(); err != nil {
		t.Fatal(err)
	}
	g.load = g.StartLoad(cluster.LoadOptions{Groups: true, Released: old.isFirst()})
	g.goesOn()
	return g
}

// configure has members that are told to stop serve clients for a second more, in which a Load asks for the route four times.
// They keep a few segments.
func (g *group) configure(segment string) {
	const size = `commitlog_file_size = "64MiB"`
	file := filepath.Join(g.dir, "cluster.hcl")
	text, err := os.ReadFile(file)
	if err == nil {
		changed := strings.Replace(string(text), size, fmt.Sprintf("commitlog_file_size = %q\nboundary_size = %[1]q\nretention_size = %[1]q", segment), 1)
		err = os.WriteFile(file, []byte("linger = \"1s\"\n"+changed), 0o600)
	}
	if err != nil {
		g.t.Fatal(err)
	}
}

// portsOf has the port bases of the groups.
var portsOf sync.Map

func freePorts(t *testing.T) int {
	for range 100 {
		base := 10000 + rand.IntN(200)*portSpan
		_, taken := portsOf.LoadOrStore(base, true)
		free := !taken
		for port := base; port < base+portSpan && free; port++ {
			ln, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
			if free = err == nil; free {
				ln.Close()
			}
		}
		if free {
			return base
		}
	}
	t.Fatal("no free ports")
	return 0
}

// dev runs a dev command of a program.
func (g *group) dev(program, command string, args ...string) []byte {
	g.t.Helper()
	out, err := run("", append([]string{program, "dev", command, "--dir", g.dir}, args...)...)
	if err != nil {
		g.t.Fatal(err)
	}
	return out
}

func (g *group) members() []member {
	g.t.Helper()
	var s struct{ Nodes []member }
	if err := json.Unmarshal(g.dev(present, "status", "-o", "json"), &s); err != nil {
		g.t.Fatal(err)
	}
	return s.Nodes
}

// next is the member that is to be replaced next: the leader after all others.
func (g *group) next(done map[string]bool) string {
	var last string
	for _, m := range g.members() {
		if !done[m.ID] && (last == "" || m.Role != "leader") {
			last = m.ID
		}
	}
	return last
}

// replace stops a member as its operator does, and starts it with another program.
func (g *group) replace(name, program string) {
	g.t.Helper()
	g.dev(present, "kill", name, "--signal", "TERM")
	g.dev(program, "start", name)
}

// rejoin starts a member with another program and without its files. The leader sends it an image.
func (g *group) rejoin(name, program string) {
	g.t.Helper()
	g.dev(present, "kill", name, "--signal", "TERM")
	g.raft(program, "rejoin", name)
	if !strings.Contains(g.log(name), "switched to image") {
		g.t.Errorf("%s has got no image", name)
	}
	g.goesOn()
}

// lead hands leadership to a member, again if that fails: its group may be electing another one.
func (g *group) lead(name string) {
	g.t.Helper()
	g.until(name+" leads", func() bool {
		if slices.ContainsFunc(g.members(), func(m member) bool { return m.ID == name && m.Role == "leader" }) {
			return true
		}
		if _, err := run("", present, "raft", "transfer-leader", "--dir", g.dir, "--to", name); err != nil {
			g.t.Log(err)
		}
		return false
	})
}

// raft runs a command of a program that concerns the members.
func (g *group) raft(program, command string, args ...string) {
	g.t.Helper()
	if _, err := run("", append([]string{program, "raft", command, "--dir", g.dir}, args...)...); err != nil {
		g.t.Fatal(err)
	}
}

// goesOn waits until a group has a leader, the others have what it has, and clients are served.
func (g *group) goesOn() {
	g.t.Helper()
	g.until("one leads and two follow", func() bool {
		roles := map[string]int{}
		for _, m := range g.members() {
			roles[m.Role]++
		}
		return roles["leader"] == 1 && roles["follower"] == 2
	})
	g.served()
}

// served waits for about a second's acknowledgements.
func (g *group) served() {
	g.t.Helper()
	if err := g.load.AwaitAcks(400); err != nil {
		g.t.Error(err)
	}
}

func (g *group) until(what string, done func() bool) {
	g.t.Helper()
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(within); !done(); <-tick.C {
		if time.Now().After(end) {
			g.t.Fatalf("not within %v: %s", within, what)
		}
	}
}

func (g *group) log(name string) string {
	text, err := os.ReadFile(filepath.Join(g.dir, "log", name+".log"))
	if err != nil {
		g.t.Error(err)
	}
	return string(text)
}

// logged counts the members in whose log a text is.
func (g *group) logged(text string) (count int) {
	for name := range g.Members {
		if strings.Contains(g.log(name), text) {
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
	for _, m := range g.members() {
		dirs = append(dirs, m.Dir)
	}
	g.dev(present, "down")
	for _, what := range []string{"verify", "compare"} {
		if _, err := run("", append([]string{present, "debug", what}, dirs...)...); err != nil {
			g.t.Error(err)
		}
	}
	g.t.Logf("acknowledged %d of %d sends, the longest pause %v", h.Acked(), len(h.Sends), h.Gap(0, length))
}

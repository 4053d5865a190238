//go:build linux

package upgrade

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/test/harness"
)

// modes are the states in which release 0.7.5 can leave a cluster.
var modes = []struct {
	name    string
	groups  int
	prepare func(*site)
}{
	{"no catalog", 1, func(*site) {}},
	{"not adopted", 2, (*site).foundGroupsApart},
	{"catalog", 2, func(*site) {}},
	{"catalog with layout", 2, (*site).storeLayout},
}

// With authentication on, the cluster is upgraded with its level held, rolled back, upgraded again and released. After
// each step it takes admin changes and messages. It ends with one identity, without any further command.
func TestEveryModeIsUpgradedAndRolledBack(t *testing.T) {
	fromRelease075(t, func(t *testing.T, old *release) {
		for _, mode := range modes {
			t.Run(mode.name, func(t *testing.T) {
				t.Parallel()
				s := startSite(t, old, mode.groups)
				mode.prepare(s)
				s.secure()
				s.must(old.program, "topic create orders --queues 1")
				s.use(old.program)
				hold := fmt.Sprintf("feature_level_max = %d\n", old.level)
				for _, step := range []struct{ program, setting string }{{present, hold}, {old.program, ""}, {present, hold}} {
					s.writeFile(step.setting + s.file)
					for _, node := range siteNodes {
						s.replace(node, step.program)
						s.awaitLevel(old.level)
					}
					s.use(step.program)
				}
				s.writeFile(s.file)
				for _, m := range s.status() {
					harness.Must(s.t, syscall.Kill(m.PID, syscall.SIGHUP))
				}
				s.awaitLevel(state.Level())
				s.until("all nodes know one cluster id", s.hasIdentity)
				s.use(present)
				s.use(old.program) // its commands

				s.Dev("kill", "n0", "--signal", "TERM")
				harness.Must(s.t, os.RemoveAll(filepath.Join(s.Dir, "n0")))
				s.dev(present, "start", "n0")
				s.awaitLevel(state.Level())
				s.use(present)
			})
		}
	})
}

var siteNodes = []string{"n0", "n1", "n2"}

// site is a dev cluster whose broker groups share three nodes.
type site struct {
	*group
	groups int
	file   string   // the text of the cluster file
	login  []string // variables of the environment
	steps  []string // each is the name of a consumer group and the body of some messages
}

func startSite(t *testing.T, old *release, groups int) *site {
	s, base := &site{group: newGroup(t, old, harness.DataDir(t)), groups: groups}, harness.FreeBase(t)
	s.dev(old.program, "up", "--shared-nodes", "--groups", fmt.Sprint(groups), "--port-base", fmt.Sprint(base))
	text, err := os.ReadFile(filepath.Join(s.Dir, "cluster.hcl"))
	harness.Must(s.t, err)
	s.file = "linger = \"1s\"\n" + string(text)
	return s
}

func (s *site) writeFile(text string) {
	harness.Must(s.t, os.WriteFile(filepath.Join(s.Dir, "cluster.hcl"), []byte(text), 0o600))
}

// foundGroupsApart lets each broker group begin without the others, as they did before there was a catalog.
func (s *site) foundGroupsApart() {
	s.dev(s.old.program, "down")
	for _, node := range siteNodes {
		harness.Must(s.t, os.RemoveAll(filepath.Join(s.Dir, node)))
	}
	block := regexp.MustCompile(`(?ms)^broker ".*?^\}\n`)
	for _, one := range block.FindAllString(s.file, -1) {
		s.writeFile(block.ReplaceAllString(s.file, "") + one)
		s.dev(s.old.program, "up")
		s.dev(s.old.program, "down")
	}
	s.writeFile(s.file)
	s.dev(s.old.program, "up")
	if status := s.must(s.old.program, "cluster status"); strings.Contains(status, "CATALOG") {
		s.t.Fatalf("the cluster has a catalog:\n%s", status)
	}
}

func (s *site) storeLayout() {
	for _, node := range siteNodes {
		s.must(s.old.program, "node add "+node+" --zone zone-"+node)
	}
}

func (s *site) secure() {
	const password = "5f0c1e7a9b3d4c68"
	harness.Must(s.t, os.WriteFile(filepath.Join(s.Dir, "password"), []byte(password), 0o600))
	s.must(s.old.program, "user create admin --super --password-file password")
	s.login = []string{"ROCKETMQ_ACCESS_KEY=admin", "ROCKETMQ_SECRET_KEY=" + password}
	s.must(s.old.program, "acl on")
}

// must repeats a command until it succeeds, and returns its output.
func (s *site) must(program, line string) (output string) {
	s.t.Helper()
	logged := map[string]bool{}
	s.until(line, func() bool {
		out, err := run(s.Dir, slices.Concat([]string{"env"}, s.login, []string{program}, strings.Fields(line), []string{"--dir", s.Dir})...)
		output = string(out)
		if err != nil && !logged[err.Error()] && len(logged) < 3 {
			logged[err.Error()] = true
			s.t.Log(err)
		}
		return err == nil
	})
	return output
}

// use creates a consumer group and sends a message to each broker group. Then it looks for those of all steps.
func (s *site) use(program string) {
	s.t.Helper()
	step := fmt.Sprint("step", len(s.steps))
	s.steps = append(s.steps, step)
	s.must(program, "group create "+step)
	for g := range s.groups {
		s.must(program, fmt.Sprintf("topic produce orders --broker RaftNode%02d -m %s-%[1]d", g, step))
	}
	s.until("all consumer groups and messages are there", func() bool {
		groups, messages := s.must(program, "group list"), s.must(program, "topic consume orders --from first --timeout 1s")
		for _, step := range s.steps {
			for g := range s.groups {
				if !strings.Contains(groups, step) || !strings.Contains(messages, fmt.Sprint(step, "-", g)) {
					return false
				}
			}
		}
		return true
	})
	if _, err := run(s.Dir, program, "topic", "produce", "orders", "-m", "anonymous", "--timeout", "1s", "--dir", s.Dir); err == nil {
		s.t.Fatal("an anonymous client has sent a message")
	}
}

type memberStatus struct {
	Level uint32 `json:"feature_level"`
	PID   int
}

// status waits until the cluster is healthy.
func (s *site) status() []memberStatus {
	s.t.Helper()
	var members []memberStatus
	harness.Must(s.t, json.Unmarshal([]byte(s.must(present, "cluster status -o json")), &members))
	return members
}

func (s *site) awaitLevel(level uint32) {
	s.t.Helper()
	s.until(fmt.Sprint("all members are at level ", level), func() bool {
		members := s.status()
		return len(members) == s.groups*len(siteNodes) && !slices.ContainsFunc(members, func(m memberStatus) bool { return m.Level != level })
	})
}

func (s *site) hasIdentity() bool {
	ids := map[identity.ClusterID]bool{}
	for _, node := range siteNodes {
		text, _ := os.ReadFile(filepath.Join(s.Dir, node, layout.FileName))
		l, err := layout.Decode(text)
		if err != nil {
			return false
		}
		ids[l.Cluster] = true
	}
	return len(ids) == 1 && !ids[""]
}

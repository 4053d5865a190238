package events

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

// TestSurvivorsTellOfADeadLeader kills the leader and asks the others: one line says who follows it, why, and how long
// nobody could send.
func TestSurvivorsTellOfADeadLeader(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	c.MustClient("topic", "produce", "orders", "-m", "before")
	c.Kill("leader")
	c.MustClient("topic", "produce", "orders", "-m", "after", "--timeout", harness.Patience.String())
	line := regexp.MustCompile(`(?m)^\S+ \S+ \S+  RaftNode00  n\d took over from n\d, which crashed; no leader for \S+s$`)
	harness.Eventually(t, "the election is told", func() bool {
		out := harness.MustRun(t, "events", "--since", "10m", "--dir", c.Dir)
		return len(line.FindAllString(out, -1)) == 1 && strings.Count(out, "took over") == 1
	})
	var all []event
	out := harness.MustRun(t, "events", "--dir", c.Dir, "--limit", "3", "-o", "json")
	if err := json.Unmarshal([]byte(out), &all); err != nil || len(all) != 3 || all[0].Group != "RaftNode00" || all[2].Text == "" {
		t.Errorf("%v: %s", err, out)
	}
	if out := harness.MustRun(t, "events", "--dir", c.Dir, "--to", "2020-01-01"); strings.Count(out, "\n") != 1 {
		t.Errorf("before there was a group: %s", out)
	}
}

func TestWrongTimesOfEvents(t *testing.T) {
	for args, want := range map[string]string{
		"--since soon":                      `"soon" is not a time`,
		"--from 2026-01-02 --to 2026-01-01": "is not after the start time",
		"--limit 0":                         "from 1 to 10000",
		"--since 1h --from 1h":              "cannot be combined",
		"-o yaml":                           "table or json",
	} {
		got := harness.Run(t, append([]string{"events", "--admin", "127.0.0.1:1"}, strings.Fields(args)...)...)
		if got.Code != 2 || !strings.Contains(got.Stderr, want) {
			t.Errorf("%s: %d %s", args, got.Code, got.Stderr)
		}
	}
}

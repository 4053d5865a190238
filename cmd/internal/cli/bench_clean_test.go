package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

func TestBenchmarksLeaveNothingBehind(t *testing.T) {
	t.Parallel()
	c := commandtest.NewCluster(t, 1)
	c.MustClient("topic", "create", "raftmq-bench-results")
	c.MustClient("group", "create", "raftmq-benchmark")
	wantOnlyTheUsers := func(t *testing.T) {
		t.Helper()
		harness.Eventually(t, "only the user's topic and consumer group are left", func() bool {
			names := c.MustClient("topic", "list") + c.MustClient("group", "list")
			return strings.Count(names, "raftmq-bench") == 2 && strings.Contains(names, "-results") && strings.Contains(names, "benchmark")
		})
	}

	t.Run("clean", func(t *testing.T) {
		for _, args := range []string{"e2e", "receive", "mixed --topics 3", "produce --topic load"} { // receive has to find its endpoint
			c.MustClient(strings.Fields("bench " + args + " --messages 5 --timeout 1m")...)
		}
		for _, args := range []string{"bench clean --dry-run", "bench clean"} {
			if out := c.MustClient(strings.Fields(args)...); !strings.Contains(out, "5 topics and 4 consumer groups") {
				t.Errorf("%s: %s", args, out)
			}
		}
		if r := c.Client("bench", "clean", "--topic", "load"); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "topic load\n") {
			t.Errorf("a name of the user's needs a confirmation: %+v", r)
		}
		if out := c.MustClient("bench", "clean", "--topic", "load", "--yes"); !strings.Contains(out, "deleted 1 topic ") {
			t.Errorf("got %s", out)
		}
		wantOnlyTheUsers(t)
	})
	t.Run("names that applications use", func(t *testing.T) {
		for topic, group := range map[string]string{"orders": "shipping", "orders-large": "load-2", "other": "load-2", "orders-1KiB": "load"} {
			c.MustClient("bench", "produce", "-t", topic, "--queues", "1", "--messages", "1", "--timeout", "1m")
			c.MustClient("bench", "consume", "-t", topic, "-g", group, "--ordered", "--timeout", "1m") // which stores offsets
		}
		r := c.Client("bench", "clean", "-t", "orders", "-g", "load", "--yes")
		for _, want := range []string{
			"keeping topic orders:", "keeping topic orders-large:", "keeping consumer group load-2:", "deleted 1 topic and 1 consumer group",
		} {
			if !strings.Contains(r.Stdout+r.Stderr, want) {
				t.Errorf("got %+v, want %q", r, want)
			}
		}
	})
	t.Run("an application reads the tool's topic", func(t *testing.T) {
		c.MustClient("bench", "produce", "--queues", "1", "--messages", "1", "--timeout", "1m")
		c.MustClient("bench", "consume", "-g", "shipping", "--ordered", "--timeout", "1m")
		if r := c.Client("bench", "clean"); !strings.Contains(r.Stderr, "keeping topic raftmq-bench: consumer group shipping") {
			t.Errorf("got %+v", r)
		}
		c.MustClient("topic", "delete", "raftmq-bench", "--yes")
	})
	t.Run("an interrupted comparison", func(t *testing.T) {
		versus := harness.Start(t, harness.Command(t, "bench", "versus", c.Namesrv, c.Dir, "--duration", "1s", "--size", "24",
			"--timeout", "1m", "--out", filepath.Join(t.TempDir(), "report.html")))
		versus.AwaitOutput("msg/s")
		if versus.Stop(os.Interrupt) == nil || !strings.Contains(versus.Output(), "interrupted before") {
			t.Errorf("got %s", versus.Output())
		}
		wantOnlyTheUsers(t)
	})
}

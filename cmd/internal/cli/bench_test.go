package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/bench"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/test/harness"
)

func TestBenchUsageErrors(t *testing.T) {
	tests := []struct {
		name, args, want string
	}{
		{"invalid size", "produce --size big", "--size big: use numbers"},
		{"too small for a mark", "e2e --size 10", "size 10: use 24 to"},
		{"no rate", "produce --rate fast", "--rate fast"},
		{"negative concurrency", "produce --concurrency -4", "concurrency -4: use 1 to"},
		{"unknown output", "produce -o xml", "--output xml: use table, json, csv, rocketmq or html"},
		{"unknown ending", "consume --out report.pdf", "--out report.pdf: the extension must be"},
		{"unknown payload", "produce --payload ones", `payload "ones"`},
		{"an SLO that is none", "produce --find-max --slo fast", `SLO "fast"`},
		{"find-max of a sweep", "produce --find-max --size 1,2", "cannot be combined with lists"},
		{"a start in the past", "e2e --start-at 2020-01-01T00:00Z", "use a time in the future"},
		{"a start of several runs", "produce --start-at 2200-01-01T00:00Z --size 1,2", "--start-at starts one run"},
		{"a side that is no cluster", "versus old new", `cluster A: "old" is not a context`},
		{"no rounds", "versus old new --rounds 0", "rounds 0: use at least 1"},
		{"a report that cannot be written", "versus old new --out missing/report.html", "cannot be written"},
		{"cleaning without a name", "clean --topic=", "cannot be empty"},
		{"unknown action", "failover --action explode", "--action explode: use one of"},
		{"faults faster than healing", "failover --times 2 --every 5s", "must be longer than --heal-after 10s"},
		{"a run without its fault", "failover --duration 5s --fault-command x", "ends before the last fault at 8s"},
		{"a quote that is not closed", `failover --fault-command 'kill`, "a quote is not closed"},
		{"healing alone", "failover --heal-command x", "requires --fault-command"},
		{"unknown suite", "suite slow", "there are: quick, standard"},
		{"a condition that is none", "compare a b --fail-if p99", `condition "p99"`},
		{"RocketMQ's option that cannot be had", "produce -m true", "-m true: there is no message trace"},
		{"RocketMQ's option without a value", "produce -ri", "-ri needs a value"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if r := raftmq(t, nil, append([]string{"bench"}, strings.Fields(tt.args)...)...); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, tt.want) {
				t.Errorf("got %d %q, want 2 with %q", r.Code, r.Stderr, tt.want)
			}
		})
	}
}

func TestBenchWithoutAClusterSaysWhatItAsked(t *testing.T) {
	nobody := harness.FreeAddress(t)
	r := raftmq(t, []string{"NAMESRV_ADDR=" + nobody}, "bench", "produce", "--duration", "1s")
	if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, nobody+" (NAMESRV_ADDR)") || r.Stdout != "" {
		t.Errorf("got %+v", r)
	}
	r = raftmq(t, nil, "bench", "failover", "--dir", filepath.Join(t.TempDir(), "none"))
	if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "no dev cluster") || !strings.Contains(r.Stderr, "--fault-command") {
		t.Errorf("got %+v", r)
	}
}

// TestBenchAgainstACluster runs every kind of run against three nodes whose leader is killed.
func TestBenchAgainstACluster(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout})
	dir, namesrv := c.Dir, c.Namesrv
	// The counts below are exact only if no request times out.
	run := func(t *testing.T, kind string, args ...string) string {
		t.Helper()
		return harness.MustRun(t, append([]string{"bench", kind, "-n", namesrv, "--timeout", "1m"}, args...)...)
	}

	t.Run("sweep", func(t *testing.T) {
		lines := strings.Split(strings.TrimSpace(run(t, "produce", "--size", "100,1KiB", "-w", "1,8", "--warmup", "0s", "--duration", "200ms", "-o", "csv")), "\n")
		if len(lines) != 5 || !strings.HasPrefix(lines[4], "produce 1KiB c8,produce,acked,1024,8,") {
			t.Errorf("got %q", lines)
		}
	})
	t.Run("RocketMQ's form", func(t *testing.T) {
		out := run(t, "produce", "-o", "rocketmq", "--duration", "2m", "-t", "counted", "-w", "4", "-s", "128", "-k", "true", "-q", "300", "-ri", "1000")
		if !strings.Contains(out, "[Complete] Send Total: 300 | Send TPS: ") {
			t.Errorf("got %q", out)
		}
	})
	t.Run("consume", func(t *testing.T) {
		r := reportOf(t, run(t, "consume", "-t", "counted", "-o", "json"))
		if n := r.Runs[0].Main().Messages; n != 300 {
			t.Errorf("read %d messages of 300", n)
		}
	})
	t.Run("e2e", func(t *testing.T) {
		r := reportOf(t, run(t, "e2e", "--rate", "100", "--warmup", "0s", "--duration", "1s", "-o", "json"))
		if c := r.Runs[0].Checks; c.Acked != 100 || c.Found != 100 || c.Broken() {
			t.Errorf("checks %+v", c)
		}
		if b := r.Environment.Brokers; len(b) != 1 || b[0].Config["flushDiskType"] != "SYNC_FLUSH" || r.Environment.Cores == 0 || r.Command[1] != "bench" {
			t.Errorf("environment %+v, command %q", r.Environment, r.Command)
		}
	})
	t.Run("receive", func(t *testing.T) {
		var nodes struct{ Nodes []struct{ GRPC string } }
		if err := json.Unmarshal([]byte(harness.MustRun(t, "dev", "status", "--dir", dir, "-o", "json")), &nodes); err != nil || len(nodes.Nodes) != 3 {
			t.Fatalf("%+v, %v", nodes, err)
		}
		r := reportOf(t, run(t, "receive", "--endpoint", nodes.Nodes[1].GRPC, "-w", "8", "--warmup", "0s", "--duration", "500ms", "-o", "json")).Runs[0]
		if c := r.Checks; c.Acked == 0 || c.Found != c.Acked || c.Broken() || r.Streams[1].Messages != c.Found || r.Streams[2].Messages != c.Found {
			t.Errorf("checks %+v, streams %+v", c, r.Streams)
		}
		if r := harness.Run(t, "bench", "receive", "-n", namesrv, "--endpoint", "nowhere"); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "use HOST:PORT") {
			t.Errorf("got %+v", r)
		}
	})
	t.Run("interrupt", func(t *testing.T) { benchIsInterrupted(t, namesrv) })
	t.Run("a fault that cannot be made", func(t *testing.T) {
		r := harness.Run(t, "bench", "failover", "-n", namesrv, "--rate", "50", "--at", "100ms", "--duration", "1s", "--fault-command", "false")
		if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, `the fault "false" was not injected: exit status 1`) || !strings.Contains(r.Stdout, "lost 0") {
			t.Errorf("got %+v", r)
		}
	})
	t.Run("failover", func(t *testing.T) {
		file := filepath.Join(t.TempDir(), "report")
		out := harness.MustRun(t, "bench", "failover", "--dir", dir, "--rate", "200", "--at", "1s", "--heal-after", "2s", "--duration", "5s", "--out", file+".json", "--out", file+".html")
		b, err := os.ReadFile(file + ".json")
		if err != nil {
			t.Fatal(err)
		}
		r := reportOf(t, string(b)).Runs[0]
		// Messages stay unsent if the election lasts until the end of the run. Every message that was sent must be acknowledged.
		if c := r.Checks; c.Acked+r.Unsent != 1000 || c.Broken() || len(r.Faults) != 2 || r.Faults[0].Error+r.Faults[1].Error != "" || r.Gap.Millis == 0 {
			t.Errorf("checks %+v, unsent %d, faults %+v, gap %+v\n%s", c, r.Unsent, r.Faults, r.Gap, out)
		}
		page, err := os.ReadFile(file + ".html")
		if err != nil || !bytes.Contains(page, []byte("kill leader")) || bytes.Contains(page, []byte("<script")) {
			t.Errorf("page of %d bytes, %v", len(page), err)
		}
		if c := harness.Run(t, "bench", "compare", file+".json", file+".json", "--fail-if", "p99>+10%"); c.Code != 0 {
			t.Errorf("compared with itself: %+v", c)
		}
		if c := harness.Run(t, "bench", "compare", file+".json", file+".json", "--fail-if", "p99>1us"); c.Code != command.ExitFailed || !strings.Contains(c.Stderr, "p99>1us") {
			t.Errorf("a condition that is met: %+v", c)
		}
	})
}

func reportOf(t *testing.T, text string) *bench.Report {
	t.Helper()
	r, err := bench.ReadReport(strings.NewReader(text))
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return r
}

// benchIsInterrupted shows that an interrupt ends a run early, and that its result is printed all the same.
func benchIsInterrupted(t *testing.T, namesrv string) {
	cmd := harness.Command(t, "bench", "produce", "-n", namesrv, "--duration", "60s", "--warmup", "0s", "--step", "100ms", "--interval", "100ms", "-o", "json")
	var stdout bytes.Buffer
	cmd.Stdout = &stdout
	run := harness.Start(t, cmd)
	harness.Eventually(t, "a message is acknowledged", func() bool {
		progress := run.Output()
		return strings.Count(progress, " msg/s") > strings.Count(progress, " 0 msg/s")
	})
	harness.Must(t, run.Stop(syscall.SIGINT))
	var r bench.Report
	if err := json.Unmarshal(stdout.Bytes(), &r); err != nil || !r.Runs[0].Interrupted || r.Runs[0].Main().Messages == 0 || r.Runs[0].Main().Seconds > 30 {
		t.Errorf("%v: %s", err, stdout.String())
	}
}

package differences

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/test/harness"
)

var (
	withRocketMQ = flag.Bool("rocketmq", false, "run the comparison, which starts a RocketMQ")
	list         = flag.Bool("list", false, "print the known differences too")
	only         = flag.String("only", "", "send only the probes whose name matches this regular expression")
)

func TestMain(m *testing.M) { harness.Main(m) }

// startRocketMQ starts a NameServer and a broker with their defaults and further settings, and returns the NameServer's
// address.
func startRocketMQ(t *testing.T, settings string, environment ...string) string {
	for _, tool := range []string{"java", "mvn"} {
		if _, err := exec.LookPath(tool); err != nil {
			harness.Missing(t, err)
		}
	}
	port := harness.FreeBase(t)
	cmd := exec.Command("../../scripts/peers/rocketmq/single.sh", fmt.Sprint(port), t.TempDir())
	cmd.Env = append(os.Environ(), "HEAP=512m", "SETTINGS="+settings, "JAVA_TOOL_OPTIONS=-XX:TieredStopAtLevel=1")
	cmd.Env = append(cmd.Env, environment...)
	process := harness.Start(t, cmd)
	t.Cleanup(func() { _ = process.Stop(syscall.SIGTERM) }) // only the script can end the broker, which has a session of its own
	return fmt.Sprint("127.0.0.1:", port)
}

func startRaftMQ(t *testing.T) string {
	port := harness.FreeBase(t)
	cluster := harness.NewCluster(t, filepath.Join(harness.DataDir(t), "dev"), fmt.Sprint("127.0.0.1:", port))
	cluster.Up("--nodes", "1", "--port-base", fmt.Sprint(port))
	return cluster.Namesrv
}

func TestRaftmqAcceptsWhatRocketMQAccepts(t *testing.T) {
	if !*withRocketMQ {
		t.Skip("needs -rocketmq")
	}
	theirNameServer, ourNameServer := startRocketMQ(t, ""), startRaftMQ(t)
	rocketMQ, raftMQ := newSide(t, theirNameServer, ""), newSide(t, ourNameServer, "")
	selected := regexp.MustCompile(*only)

	sent, found := 0, 0
	explained := make([]int, len(exceptions))
	for _, probe := range probes() {
		if !selected.MatchString(probe.name) {
			continue
		}
		if sent++; sent%100 == 0 { // a consumer without heartbeats expires
			rocketMQ.must(consumerHeartbeat)
			raftMQ.must(consumerHeartbeat)
		}
		how := difference(probe, rocketMQ, raftMQ)
		if how == "" {
			continue
		}

		found++
		line := probe.name + ": " + how
		i := slices.IndexFunc(exceptions, func(e exception) bool { return e.explains(probe, how) })
		if i < 0 {
			t.Error(line)
			continue
		}
		explained[i]++
		if *list {
			t.Log(line)
		}
	}

	for i, e := range exceptions {
		t.Logf("%3d  %s", explained[i], e.row)
		if explained[i] == 0 && *only == "" {
			t.Errorf("%q is no difference any more: remove it here and from docs/compat.md", e.row)
		}
	}
	t.Logf("%d probes, %d differences", sent, found)
}

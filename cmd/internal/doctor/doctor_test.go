package doctor

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/test/harness"
)

// levels are the findings about one check in short.
func (r report) levels(check string) string {
	var all []string
	for _, f := range r {
		if f.Check == check {
			all = append(all, f.Level+": "+f.Found)
		}
	}
	return strings.Join(all, "\n")
}

// slowDisks counts the checks that failed only because fsync was slow, as it may be on a disk that other tests share.
func (r report) slowDisks() int { return strings.Count(r.levels("disk"), "wrong: fsync takes ") }

var (
	failedCheck = regexp.MustCompile(`(?m)^WRONG `)
	slowDisk    = regexp.MustCompile(`(?m)^WRONG +disk .* fsync takes `)
)

// isHealthy reports whether doctor found nothing wrong, or nothing but a slow fsync, and whether its exit code agrees.
func isHealthy(r harness.Result) bool {
	failed, slow := len(failedCheck.FindAllString(r.Stdout, -1)), len(slowDisk.FindAllString(r.Stdout, -1))
	if failed == 0 {
		return r.Code == 0
	}
	return failed == slow && r.Code == 3
}

func TestDisksAreJudgedByWhatTheyAre(t *testing.T) {
	ssd, disk, cached, virtual := volume{kind: "xfs"}, volume{kind: "ext4", rotational: true}, volume{kind: "ext4", cached: true},
		volume{kind: "ext4", virtual: true}
	for _, tt := range []struct {
		v             volume
		median, worst time.Duration
		want          string
	}{
		{ssd, 200 * time.Microsecond, 3 * time.Millisecond, "ok: fsync takes 200µs, at most 3ms"},
		{ssd, 10 * time.Microsecond, 20 * time.Microsecond, "ok: "}, // it has no cache that loses anything
		{cached, 10 * time.Microsecond, time.Millisecond, "warning: fsync takes 10µs, at most 1ms: this is too fast for a cache flush"},
		{disk, 100 * time.Microsecond, time.Millisecond, "warning: fsync takes 100µs, at most 1ms: this is too fast for a rotating disk"},
		{disk, 8 * time.Millisecond, 20 * time.Millisecond, "ok: "},
		{virtual, 100 * time.Microsecond, time.Millisecond, "ok: fsync takes 100µs, at most 1ms (virtual disk"},
		{ssd, time.Millisecond, 80 * time.Millisecond, "warning: "},
		{ssd, 60 * time.Millisecond, 80 * time.Millisecond, "wrong: "},
	} {
		var r report
		speed(&r, "d", &tt.v, []time.Duration{tt.median, tt.median, tt.worst})
		if got := r.levels("disk"); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%+v, %v to %v: %s", tt.v, tt.median, tt.worst, got)
		}
	}
	for kind, want := range map[string]string{"ext4": levelOK, "tmpfs": levelWrong, "nfs4": levelWarning, "overlay": levelWarning, "fuse.sshfs": levelWarning} {
		var r report
		(&volume{kind: kind}).judge(&r, "d")
		if r[0].Level != want {
			t.Errorf("%s: %+v", kind, r)
		}
	}
}

func TestLowSpaceIsExplainedByWhenFull(t *testing.T) {
	for whenFull, want := range map[string]string{"delete": "even unread ones", "refuse": "unread ones are kept"} {
		mem := vfs.NewMem()
		mem.SetCapacity(100 << 20)
		var r report
		(&machine{fs: mem}).space(&r, &config.Store{DiskReserve: config.MiB, DiskFreeMin: config.GiB, WhenFull: whenFull}, "/", "/")
		if got := r.levels("space"); !strings.Contains(got, want) {
			t.Errorf("%s: %s", whenFull, got)
		}
	}
}

func TestMeasuringTheDiskLeavesNothing(t *testing.T) {
	m := vfs.NewMem()
	took, err := probe(m, "/")
	if left, _ := m.List("/"); err != nil || len(took) == 0 || len(left) != 0 {
		t.Errorf("%d fsyncs, %v, left: %v", len(took), err, left)
	}
	broken := errors.New("broken")
	m.FailNth(3, func(o vfs.Op) bool { return o.Kind == vfs.OpSync }, broken)
	_, err = probe(m, "/")
	if left, _ := m.List("/"); !errors.Is(err, broken) || len(left) != 0 {
		t.Errorf("on a broken disk: %v, left: %v", err, left)
	}
	if dir := existing(m, "/a/b/c"); dir != "/" {
		t.Errorf("the first directory that there is above /a/b/c: %s", dir)
	}
}

// clusterFile writes the file of one node with free ports and returns its configuration.
func clusterFile(t *testing.T) (file string, c *config.Config) {
	t.Helper()
	dir := t.TempDir()
	file = filepath.Join(dir, "cluster.hcl")
	text := fmt.Sprintf(`namesrv {
  addrs = [%q]
}
admin {
  listen = %q
}
broker "G" {
  vip_channel = false
  peer "n0" {
    raft   = %q
    client = %q
  }
  raft {
    secret_file = "raft.secret"
  }
}
`, harness.FreeAddress(t), harness.FreeAddress(t), harness.FreeAddress(t), harness.FreeAddress(t))
	for name, b := range map[string]string{file: text, filepath.Join(dir, "raft.secret"): config.NewSecret()} {
		if err := os.WriteFile(name, []byte(b), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	loaded, err := config.Load(config.Source{File: file})
	if err != nil {
		t.Fatal(err)
	}
	return file, &loaded.Config
}

func TestAMachineBeforeItsFirstStart(t *testing.T) {
	file, c := clusterFile(t)
	m := machine{config: c, node: "n0", environ: []string{"TZ=Asia/Shangai"}, fs: vfs.OS()}
	var r report
	m.ports(&r)
	m.secrets(&r)
	m.disks(&r)
	if r.count(levelWrong) != r.slowDisks() || strings.Count(r.levels("ports"), "free") != 3 {
		t.Errorf("%+v", r)
	}

	ln, err := net.Listen("tcp", c.Brokers[0].Peers[0].Client)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	if err := os.Chmod(c.Brokers[0].Raft.SecretFile, 0o644); err != nil {
		t.Fatal(err)
	}
	r = nil
	m.examine(&r)
	for check, want := range map[string]string{
		"ports":     fmt.Sprintf("(process %d)", os.Getpid()),
		"secrets":   "wrong: other users of this machine can read or change it (-rw-r--r--)",
		"time zone": "wrong: unknown time zone",
	} {
		if got := r.levels(check); !strings.Contains(got, want) {
			t.Errorf("%s: %s", check, got)
		}
	}
	if _, err := os.Stat(c.DataDir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("%s was made: %v", c.DataDir, err)
	}
	if r := harness.Run(t, "doctor", "-c", file, "--node", "n0"); r.Code != 3 || !strings.Contains(r.Stdout, "chmod 600") || r.Stderr != "" {
		t.Errorf("%+v", r)
	}
	if r := harness.Run(t, "doctor", "-c", file, "--node", "n1"); r.Code != 2 || !strings.Contains(r.Stderr, "available: n0") {
		t.Errorf("%+v", r)
	}
}

func TestWhatMembersSayOfEachOther(t *testing.T) {
	now := time.Now()
	in := func(node, version string, off time.Duration, to ...console.Reach) peer {
		return peer{address: node, ahead: off, Process: console.Process{Version: version, Now: now, Members: []console.MemberView{{Node: node, Group: "G"}}},
			reach: map[string][]console.Reach{"G": to}}
	}
	blocked, refused, open := console.Dialed{Address: "a:1", Error: "i/o timeout"},
		console.Dialed{Address: "a:1", Error: "refused", Refused: true}, console.Dialed{Address: "a:1"}
	var r report
	cluster(&r, []peer{
		in("n0", "1", 0, console.Reach{Node: "n1", Raft: blocked, Client: open}, console.Reach{Node: "n2", Raft: refused}),
		in("n1", "2", -time.Minute, console.Reach{Node: "n0", Raft: refused}),
		{address: "n2", err: errors.New("silent")},
	}, []string{"n2"})
	for check, want := range map[string]string{
		"addresses": "wrong: timed out\nok: a:1 answers\nok: the host of a:1 answers, and n2 is not started\nwrong: nothing listens at a:1",
		"clock":     "ok: matches this machine's clock within 0s\nwarning: it is 1m0s behind this machine's clock",
		"versions":  "warning: it runs 2, while other nodes run 1",
		"members":   "wrong: silent",
	} {
		if got := r.levels(check); got != want {
			t.Errorf("%s:\n%s", check, got)
		}
	}
	r = nil
	cluster(&r, []peer{{err: errors.New("silent")}}, nil)
	if r.count(levelOK) != 1 || len(r) != 1 {
		t.Errorf("before anything is started: %+v", r)
	}
}

func TestARunningCluster(t *testing.T) {
	c := commandtest.StartCluster(t, commandtest.ClusterOptions{RaftTimeout: commandtest.StableTimeout, OnDisk: true}) // doctor rejects data in memory
	r := harness.Run(t, "doctor", "--dir", c.Dir, "--all")
	if !isHealthy(r) || strings.Count(r.Stdout, " answers\n") != 12 || !strings.Contains(r.Stdout, "n0 listens, process ") {
		t.Errorf("%+v", r)
	}
	killed := strings.Fields(harness.MustRun(t, "dev", "kill", "follower", "--signal", "STOP", "--dir", c.Dir))[0]
	if r := harness.Run(t, "doctor", "--dir", c.Dir); r.Code != 3 || !strings.Contains(r.Stdout, "if it is "+killed+", it is still starting or is stuck") {
		t.Errorf("while %s is frozen: %+v", killed, r)
	}
	harness.MustRun(t, "dev", "kill", killed, "--dir", c.Dir)
	if r := harness.Run(t, "doctor", "--dir", c.Dir); r.Code != 3 || !strings.Contains(r.Stdout, "--node "+killed+"\n") {
		t.Errorf("without %s: %+v", killed, r)
	}
}

func TestASingleNameServerMattersOnSeveralMachines(t *testing.T) {
	for second, want := range map[string]bool{"10.0.0.1:2": false, "10.0.0.2:1": true} {
		c := config.Config{Brokers: []config.Broker{{Peers: []config.Peer{{ID: "n0", Raft: "10.0.0.1:1"}, {ID: "n1", Raft: second}}}}}
		if isOnSeveralMachines(&c) != want {
			t.Errorf("with a second node at %s, the answer is not %v", second, want)
		}
	}
}

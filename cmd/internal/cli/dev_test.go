package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/test/harness"
)

// generated is a cluster that was made in dir and never started.
func generated(t *testing.T, dir string, groups, nodes, base int) *dev.Cluster {
	t.Helper()
	d, err := dev.Plan(dir, dev.NewConfig(groups, nodes, base), true)
	if err != nil {
		t.Fatal(err)
	}
	if err := d.Create(); err != nil {
		t.Fatal(err)
	}
	return d
}

func TestStatusShape(t *testing.T) {
	dir := newDeadCluster(t)
	r := raftmq(t, nil, "dev", "status", "-o", "json", "--dir", dir)
	var s struct {
		Namesrv string
		Nodes   []map[string]any
	}
	if err := json.Unmarshal([]byte(r.Stdout), &s); err != nil {
		t.Fatalf("%v: %+v", err, r)
	}
	want := []string{"id", "pid", "alive", "role", "term", "client", "raft", "admin", "dir", "applied_index", "commit_index", "broker_id", "grpc"}
	if s.Namesrv == "" || len(s.Nodes) != 3 || len(s.Nodes[0]) != len(want) {
		t.Errorf("got %+v", s)
	}
	for _, key := range want {
		if _, ok := s.Nodes[0][key]; !ok {
			t.Errorf("no %s in %v", key, s.Nodes[0])
		}
	}
	if n := s.Nodes[1]; n["alive"] != false || n["role"] != "dead" || n["dir"] != filepath.Join(dir, "n1", "RaftNode00") {
		t.Errorf("a dead node: %v", n)
	}
}

// newDeadCluster is a dev directory in which nothing runs.
func newDeadCluster(t *testing.T) string {
	t.Helper()
	return generated(t, t.TempDir(), 1, 3, harness.FreeBase(t)).Dir
}

func TestDevAnswersWithoutProcesses(t *testing.T) {
	dir := newDeadCluster(t)
	tests := []struct {
		name string
		args []string
		code int
		want string
	}{
		{"no cluster", []string{"dev", "status", "--dir", "none"}, command.ExitFailed, "raftmq dev up creates one"},
		{"kill what is dead", []string{"dev", "kill", "n1", "--dir", dir}, command.ExitFailed, "start it with: raftmq dev start n1"},
		{"kill what is not there", []string{"dev", "kill", "n9", "--dir", dir}, command.ExitUsage, "available: [namesrv n0 n1 n2]"},
		{"crash of the NameServer", []string{"dev", "crash", "namesrv", "--dir", dir}, command.ExitUsage, "has no supervisor"},
		{"signal that is none", []string{"dev", "kill", "n1", "--signal", "HUP", "--dir", dir}, command.ExitUsage, "use KILL, TERM, INT, STOP or CONT"},
		{"leader of no group", []string{"dev", "kill", "leader", "--group", "X", "--dir", dir}, command.ExitUsage, "available: [RaftNode00]"},
		{"another size", []string{"dev", "up", "--nodes", "5", "--dir", dir}, command.ExitUsage, "--nodes"},
		{"down is idempotent", []string{"dev", "down", "--dir", dir}, 0, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if r := raftmq(t, nil, tt.args...); r.Code != tt.code || !strings.Contains(r.Stderr, tt.want) {
				t.Errorf("got %+v, want %d with %q", r, tt.code, tt.want)
			}
		})
	}
}

func TestWipeLeavesWhatIsNotOurs(t *testing.T) {
	dir := newDeadCluster(t)
	if err := os.MkdirAll(filepath.Join(dir, "n0", "RaftNode00"), 0o755); err != nil {
		t.Fatal(err)
	}
	mine := filepath.Join(dir, "notes.txt")
	if err := os.WriteFile(mine, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if r := raftmq(t, nil, "dev", "down", "--wipe", "--dir", dir); r.Code != 0 {
		t.Fatalf("%+v", r)
	}
	left, err := os.ReadDir(dir)
	if err != nil || len(left) != 1 || left[0].Name() != "notes.txt" {
		t.Errorf("left %v, %v", left, err)
	}
}

// TestWipeNeedsNoClusterFile: whoever broke the file wants to begin anew.
func TestWipeNeedsNoClusterFile(t *testing.T) {
	dir := newDeadCluster(t)
	d, err := dev.Find(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{dev.Namesrv, "n0"} {
		if err := errors.Join(os.MkdirAll(d.Path("run"), 0o755), os.WriteFile(d.ParentFile(id), []byte("999999999\n"), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.MkdirAll(d.Path("n0", "RaftNode00"), 0o755), os.WriteFile(d.ConfigFile, []byte("nonsense = "), 0o600)); err != nil {
		t.Fatal(err)
	}
	if r := raftmq(t, nil, "dev", "down", "--wipe", "--dir", dir); r.Code != 0 {
		t.Errorf("%+v", r)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory is still there: %v", err)
	}
}

func TestRecoverIsForTheOwnerOfTheFiles(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	dir := newDeadCluster(t)
	member := filepath.Join(dir, "n0", "RaftNode00")
	if err := errors.Join(os.MkdirAll(member, 0o755), os.Chown(member, 54321, 54321)); err != nil {
		t.Fatal(err)
	}
	if r := raftmq(t, nil, "raft", "recover", "n0", "--yes", "--dir", dir); r.Code != command.ExitUsage || !strings.Contains(r.Stderr, "sudo -u '#54321' raftmq raft recover") {
		t.Errorf("got %+v", r)
	}
	if left, err := os.ReadDir(member); err != nil || len(left) > 0 {
		t.Errorf("root made %v, %v", left, err)
	}
}

// TestPortOfAClusterTakenMeanwhile: --port-base is refused for a cluster that is there, so it is no advice.
func TestPortOfAClusterTakenMeanwhile(t *testing.T) {
	d := generated(t, t.TempDir(), 1, 3, harness.FreeBase(t))
	dir := d.Dir
	ln, err := net.Listen("tcp", d.Namesrv())
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	r := raftmq(t, nil, "dev", "up", "--dir", dir)
	if r.Code != command.ExitFailed || strings.Contains(r.Stderr, "--port-base") || !strings.Contains(r.Stderr, "choose other ports: "+filepath.Join(dir, dev.ClusterFile)) {
		t.Errorf("got %+v", r)
	}
}

func TestUpOnTakenPortsLeavesNoCluster(t *testing.T) {
	base := fmt.Sprint(harness.FreeBase(t))
	ln, err := net.Listen("tcp", "127.0.0.1:"+base)
	if err != nil {
		t.Fatal(err)
	}
	defer ln.Close()
	dir := filepath.Join(t.TempDir(), "dev")
	r := raftmq(t, nil, "dev", "up", "--dir", dir, "--port-base", base)
	if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, "namesrv cannot use 127.0.0.1:"+base) || !strings.Contains(r.Stderr, "--port-base 30000") {
		t.Fatalf("exit code %d, %s", r.Code, r.Stderr)
	}
	if _, err := dev.Open(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory holds a cluster: another --port-base would be refused (%v)", err)
	}
}

// A directory may hold a cluster file and a secret for other machines.
func TestUpLeavesFilesAlone(t *testing.T) {
	for _, name := range []string{dev.SecretFile, dev.NamesrvSecretFile, dev.TokenFile, dev.ClusterFile} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, name), []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
		r := raftmq(t, nil, "dev", "up", "--dir", dir, "--port-base", fmt.Sprint(harness.FreeBase(t)))
		if r.Code != command.ExitFailed || !strings.Contains(r.Stderr, name+" exists") || !strings.Contains(r.Stderr, "dev up -c") {
			t.Errorf("exit code %d, %s", r.Code, r.Stderr)
		}
		left, err := os.ReadDir(dir)
		if text, _ := os.ReadFile(filepath.Join(dir, name)); err != nil || len(left) != 1 || string(text) != "mine" {
			t.Errorf("%s is %q, the directory has %v, %v", name, text, left, err)
		}
	}
}

// TestNodesKeepNothingOpenOfTheCaller: whoever runs dev up under a lock, or with a pipe open, gets them back when the command ends.
func TestNodesKeepNothingOpenOfTheCaller(t *testing.T) {
	if testing.Short() {
		t.Skip("starts processes")
	}
	dir := filepath.Join(t.TempDir(), "dev")
	read, write, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer read.Close()
	cmd := exec.Command(harness.Program(t), "dev", "up", "--nodes", "1", "--dir", dir, "--port-base", fmt.Sprint(harness.FreeBase(t)))
	cmd.ExtraFiles = []*os.File{write}
	t.Cleanup(func() { raftmq(t, nil, "dev", "down", "--dir", dir) })
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	write.Close()
	read.SetReadDeadline(time.Now().Add(harness.Patience))
	if _, err := read.Read(make([]byte, 1)); err != io.EOF {
		t.Errorf("the pipe is still open: %v", err)
	}
}

// TestDevUpWithoutAnotherNameServer: a cluster file may name NameServers that run elsewhere, or do not run.
func TestDevUpWithoutAnotherNameServer(t *testing.T) {
	c := commandtest.NewCluster(t, 1)
	harness.MustRun(t, "dev", "down", "--dir", c.Dir)
	file := filepath.Join(c.Dir, "cluster.hcl")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	other := harness.FreeAddress(t)
	one := fmt.Sprintf("addrs = [%q]", c.Namesrv)
	if !strings.Contains(string(text), one) {
		t.Fatalf("no %s in\n%s", one, text)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(string(text), one, fmt.Sprintf("addrs = [%q, %q]", c.Namesrv, other), 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	if up := harness.MustRun(t, "dev", "up", "--dir", c.Dir); !strings.Contains(up, "not registered at the NameServer "+other+": ") {
		t.Errorf("dev up printed\n%s", up)
	}
	c.MustClient("topic", "produce", "T", "-m", "hello")
}

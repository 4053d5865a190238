package v5

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
)

const (
	siteNodes  = 3
	siteGroups = 3
	siteQueues = 4 // of a topic in each broker group
	sitePorts  = 30
)

// siteBrokerBlock takes the name of a broker group and its peer blocks. See brokerBlock for the timeouts.
const siteBrokerBlock = `broker %q {
  vip_channel = false
  raft {
    heartbeat_timeout = "10s"
    election_timeout  = "10s"
    lease_timeout     = "10s"
  }
  store {
    commitlog_file_size = "16MiB"
    disk_free_min       = "64MiB"
    disk_reserve        = "16MiB"
  }
%s}
`

// site is a cluster whose broker groups share the same nodes, with nginx in front of them.
type site struct {
	dir        string
	tool       string // the program for commands
	namesrv    string
	nodes      [siteNodes]*exec.Cmd
	grpc       []string
	nginxPlain string
	nginxTLS   string
}

// startSite runs a site until the test ends. Its number chooses its ports.
func startSite(t *testing.T, number int, binary string) *site {
	dir, err := os.MkdirTemp(dataParent(), "raftmq-v5-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	first := cluster.ports + number*sitePorts
	s := &site{dir: dir, tool: binary, namesrv: loopback(first), nginxPlain: loopback(first + 1), nginxTLS: loopback(first + 2)}

	var peers [siteGroups]string
	for n := range siteNodes {
		admin := first + 3 + n*(2+2*siteGroups)
		s.grpc = append(s.grpc, loopback(admin+1))
		for g := range peers {
			peers[g] += fmt.Sprintf(peerBlock, n, admin+2+2*g, admin+3+2*g, admin, admin+1)
		}
	}
	text := fmt.Appendf(nil, "data_dir = \"data\"\nlinger = \"1s\"\n"+namesrvBlock, s.namesrv)
	for g := range peers {
		text = fmt.Appendf(text, siteBrokerBlock, brokerName(g), peers[g])
	}
	s.write(t, "cluster.hcl", text)

	s.startNginx(t)
	s.spawn(t, binary, "namesrv", "-c", "cluster.hcl")
	for n := range s.nodes {
		s.startNode(t, n, binary)
	}
	s.awaitHealth(t)
	return s
}

func (s *site) write(t *testing.T, name string, content []byte) {
	if err := os.WriteFile(filepath.Join(s.dir, name), content, 0o600); err != nil {
		t.Fatal(err)
	}
}

// spawn runs a server until the test ends, and shows the end of its log if the test has failed.
func (s *site) spawn(t *testing.T, binary string, args ...string) *exec.Cmd {
	var log bytes.Buffer
	server := exec.Command(binary, args...)
	server.Dir = s.dir
	server.Stderr = &log
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		killServer(server)
		if t.Failed() {
			t.Logf("end of the log of %q at %s:\n%s", args, s.namesrv, log.Bytes()[max(0, log.Len()-1000):])
		}
	})
	return server
}

// killServer kills a process, unless it has ended.
func killServer(server *exec.Cmd) {
	_ = server.Process.Kill()
	_ = server.Wait()
}

func (s *site) startNode(t *testing.T, n int, binary string) {
	s.nodes[n] = s.spawn(t, binary, "broker", "-c", "cluster.hcl", "--node", fmt.Sprint("n", n))
}

func (s *site) killFirstNode() { killServer(s.nodes[0]) }

func (s *site) upgradeTo(t *testing.T, binary string) {
	for n, old := range s.nodes {
		_ = old.Process.Signal(syscall.SIGTERM)
		_ = old.Wait()
		s.startNode(t, n, binary)
		s.awaitHealth(t)
	}
}

func (s *site) awaitHealth(t *testing.T) { s.repeat(t, "cluster", "status") }

// endpointsFor returns the addresses to which the client of a row may connect.
func (s *site) endpointsFor(r row) []string {
	switch {
	case r.route == direct:
		return s.grpc
	case r.client == "python" || r.client == "node": // the others use TLS by default
		return []string{s.nginxPlain}
	}
	return []string{s.nginxTLS}
}

func (s *site) command(input []byte, args ...string) ([]byte, error) {
	var complaints bytes.Buffer
	command := exec.Command(s.tool, append(args, "-c", "cluster.hcl")...)
	command.Dir = s.dir
	command.Stdin = bytes.NewReader(input)
	command.Stderr = &complaints
	out, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("raftmq %s: %w: %s%s", strings.Join(args, " "), err, &complaints, out)
	}
	return out, nil
}

// repeat runs an idempotent command until it succeeds.
func (s *site) repeat(t *testing.T, args ...string) {
	t.Helper()
	eventually(t, func() error {
		_, err := s.command(nil, args...)
		return err
	})
}

// produce sends jobs, and spreads their keys evenly over the broker groups and queues.
func (s *site) produce(t *testing.T, topic string, jobs []job) {
	const line = `{"body":%q,"broker":%q,"queue":%d,"properties":{"__SHARDINGKEY":"key-%d"}}` + "\n"
	var input []byte
	for _, j := range jobs {
		input = fmt.Appendf(input, line, j.body(), brokerName(j.key%siteGroups), j.key/siteGroups%siteQueues, j.key)
	}
	if _, err := s.command(input, "topic", "produce", topic, "--input", "json", "--keep-queue", "--timeout", settle.String()); err != nil {
		t.Fatal(err)
	}
}

// checkNoLag returns nil if a consumer group has acknowledged all its messages.
func (s *site) checkNoLag(group string) error {
	out, err := s.command(nil, "group", "lag", group, "-o", "json")
	if err != nil {
		return err
	}
	var queues []struct {
		Broker     string
		Queue, Lag int
	}
	err = json.Unmarshal(out, &queues)
	for _, q := range queues {
		if q.Lag > 0 {
			return fmt.Errorf("queue %d of %s has a lag of %d", q.Queue, q.Broker, q.Lag)
		}
	}
	return err
}

// releasedProgram returns the program of a release, which is named as for -compare.
func releasedProgram(t *testing.T, release string) string {
	if filepath.IsAbs(release) {
		return release
	}
	if release == "last" {
		script, err := os.ReadFile(projectRoot + "/scripts/lint.sh")
		last := regexp.MustCompile(`(?m)^releases=\(.* (\w+)\)$`).FindSubmatch(script)
		if last == nil {
			t.Fatalf("scripts/lint.sh lists no releases: %v", err)
		}
		release = string(last[1])
	}

	dir := t.TempDir()
	if out, err := exec.Command("sh", "-c", `git -C "$0" archive "$1" | tar -x -C "$2"`, projectRoot, release, dir).CombinedOutput(); err != nil {
		missing(t, fmt.Errorf("the source of release %s: %w: %s", release, err, out))
	}
	binary, err := compileProgram(dir, dir)
	if err != nil {
		t.Fatal(err)
	}
	return binary
}

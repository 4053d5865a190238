package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/test/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

const topic = "orders"

// connect returns a client of a NameServer.
func connect(t *testing.T, namesrv string) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{NameServers: []string{namesrv}, Timeout: harness.Patience, Insist: harness.Patience})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// load sends until it is stopped, and remembers what was acknowledged where.
type load struct {
	mu    sync.Mutex
	acked map[place]string
	stop  context.CancelFunc
	wg    sync.WaitGroup
}

type place struct {
	queue int32
	at    offset.Queue
}

func startLoad(t *testing.T, c *client.Client) *load {
	ctx, cancel := context.WithCancel(t.Context())
	l := &load{acked: map[place]string{}, stop: cancel}
	for i := range 8 {
		l.wg.Go(func() {
			p := c.NewProducer(client.ProducerOptions{})
			for n := 0; ctx.Err() == nil; n++ {
				body := fmt.Sprintf("message %d of producer %d", n, i)
				r, err := p.Send(ctx, &client.Message{Topic: topic, Body: []byte(body)})
				if err == nil {
					l.mu.Lock()
					l.acked[place{r.Queue.ID, r.QueueOffset}] = body
					l.mu.Unlock()
				}
			}
		})
	}
	t.Cleanup(l.end)
	return l
}

func (l *load) end() {
	l.stop()
	l.wg.Wait()
}

// soFar is what is acknowledged by now.
func (l *load) soFar() map[place]string {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := make(map[place]string, len(l.acked))
	for p, body := range l.acked {
		all[p] = body
	}
	return all
}

// read returns everything that the topic has.
func read(t *testing.T, c *client.Client, broker string) map[place]string {
	t.Helper()
	all := map[place]string{}
	reader := c.NewPullConsumer("reader")
	for id := range int32(4) {
		q := client.Queue{Topic: topic, Broker: broker, ID: id}
		end, err := c.MaxOffset(t.Context(), q)
		if err != nil {
			t.Fatal(err)
		}
		for at := offset.Queue(0); at < end; {
			r, err := reader.Pull(t.Context(), client.NewPullRequest(q, at))
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range r.Messages {
				all[place{id, offset.Queue(m.QueueOffset)}] = string(m.Body)
			}
			at = r.Next
		}
	}
	return all
}

// clusterFile writes the file of a cluster with other names than the first one.
func clusterFile(t *testing.T, dir string, base int) string {
	t.Helper()
	c := dev.NewConfig(1, 3, base)
	g := &c.Brokers[0]
	g.Name, g.Raft.SecretFile, g.Raft.Secret = "Restored", "", config.NewSecret()
	g.Raft.HeartbeatTimeout, g.Raft.ElectionTimeout, g.Raft.LeaseTimeout = commandtest.FailOverTimeout, commandtest.FailOverTimeout, commandtest.FailOverTimeout
	for i := range g.Peers {
		g.Peers[i].ID = fmt.Sprintf("m%d", i)
	}
	file := filepath.Join(dir, "new.hcl")
	if err := os.WriteFile(file, config.Write(c, config.Writing{Format: "hcl", OnlyChanged: true, Reveal: true}), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

// TestABackupUnderLoad: what was acknowledged before the backup began is in the new cluster, with --keep-offsets at the
// same places, and consumers go on where they were. The leader dies while the copy is made.
func TestABackupUnderLoad(t *testing.T) {
	original := commandtest.NewCluster(t, 3)
	dir := harness.DataDir(t)
	old, fresh := original.Dir, filepath.Join(dir, "new")
	original.MustClient("topic", "create", topic, "--queues", "4")
	c := connect(t, original.Namesrv)
	l := startLoad(t, c)
	harness.Eventually(t, "messages", func() bool { return len(l.soFar()) > 2000 })
	queue := client.Queue{Topic: topic, Broker: "RaftNode00", ID: 1}
	c.NewPullConsumer("workers").Pull(t.Context(), client.NewPullRequest(queue, 0)) // makes the group
	if err := c.CommitOffset(t.Context(), "workers", queue, 77); err != nil {
		t.Fatal(err)
	}

	want := l.soFar()
	file := filepath.Join(dir, "group.tar")
	var wg sync.WaitGroup
	wg.Go(func() { harness.Run(t, "dev", "kill", "leader", "--dir", old) })
	said := harness.Run(t, "backup", "create", file, "--dir", old)
	wg.Wait()
	l.end()
	if said.Code != 0 { // the leader died before anybody had sent the first byte
		t.Logf("once more after: %s", said.Stderr)
		commandtest.AwaitLeader(t, old)
		harness.MustRun(t, "backup", "create", file, "--dir", old)
	}
	var got content
	if err := json.Unmarshal([]byte(harness.MustRun(t, "backup", "verify", file, "-o", "json")), &got); err != nil ||
		got.Group != "RaftNode00" || got.ConsumerGroups == 0 {
		t.Errorf("verify: %+v, %v", got, err)
	}
	refusals(t, dir, file)

	base := harness.FreeBase(t)
	cluster := clusterFile(t, dir, base)
	harness.MustRun(t, "backup", "restore", file, "-c", cluster, "--data", fresh, "--keep-offsets")
	harness.NewCluster(t, fresh, "").Up("-c", cluster)
	restored := connect(t, fmt.Sprintf("127.0.0.1:%d", base))
	have := read(t, restored, "Restored")
	for p, body := range want {
		if have[p] != body {
			t.Fatalf("queue %d at %d: %q was acknowledged, %q is there", p.queue, p.at, body, have[p])
		}
	}
	t.Logf("%d messages were acknowledged before, %d are there", len(want), len(have))
	queue.Broker = "Restored"
	if at, found, err := restored.CommittedOffset(t.Context(), "workers", queue); err != nil || !found || at != 77 {
		t.Errorf("the group's offset: %d, %v, %v", at, found, err)
	}
	if r := harness.Run(t, "backup", "restore", file, "-c", cluster, "--data", fresh); r.Code != 2 || !strings.Contains(r.Stderr, "has data") {
		t.Errorf("over a running group: %+v", r)
	}
}

// refusals are restores that must not begin, or leave nothing.
func refusals(t *testing.T, dir, file string) {
	t.Helper()
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	write := func(name string, b []byte) string {
		name = filepath.Join(dir, name)
		if err := os.WriteFile(name, b, 0o600); err != nil {
			t.Fatal(err)
		}
		return name
	}
	cluster, data := clusterFile(t, dir, harness.FreeBase(t)), filepath.Join(dir, "refused")
	taken := filepath.Join(dir, "taken")
	if err := os.MkdirAll(filepath.Join(taken, "m1", "Restored"), 0o755); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		args []string
		code int
		want string
	}{
		{"not the first node", []string{file, "--node", "m1"}, 2, "on the machine of m0"},
		{"another group", []string{file, "--group", "Other"}, 2, "--group Restored"},
		{"no file", []string{file + "x"}, 1, "no such file"},
		{"a directory", []string{dir}, 2, "specify a backup file"},
		{"packed", []string{write("a.gz", []byte("\x1f\x8b rest"))}, 2, "gzip -dc"},
		{"something else", []string{cluster}, 3, "does not begin with manifest.json"},
		{"empty", []string{write("empty", nil)}, 3, "cut archive"},
		{"cut", []string{write("cut", whole[:len(whole)/2])}, 3, "cut archive"},
		{"a directory of another node", []string{file, "--data", taken}, 2, "m1 already has a directory"},
	} {
		r := harness.Run(t, append([]string{"backup", "restore", "-c", cluster, "--data", data}, tt.args...)...)
		if r.Code != tt.code || !strings.Contains(r.Stderr, tt.want) {
			t.Errorf("%s: %+v", tt.name, r)
		}
		if _, err := os.Stat(filepath.Join(data, "m0", "Restored")); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: a member is there: %v", tt.name, err)
		}
	}
}

//go:build linux

package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

// The leader has room, so it accepts sends until neither follower can store another entry.
func TestAGroupWithFullFollowersRecoversAfterTheUpgrade(t *testing.T) {
	fromRelease075(t, func(t *testing.T, old *release) {
		g := startOnSmallDisks(t, old, 96, 32, 32)
		g.lead("n0")
		g.until("the followers are full", func() bool {
			return g.sendUntilFailure() && g.freeBytes("n1") < segmentBytes && g.freeBytes("n2") < segmentBytes
		})
		g.recoversOnlyAfterUpgrade()
	})
}

// Sends are refused in time, but offset commits take all of the reserve.
func TestAGroupWithoutReserveRecoversAfterTheUpgrade(t *testing.T) {
	fromRelease075(t, func(t *testing.T, old *release) {
		g := startOnSmallDisks(t, old, 32)
		g.until("sends are refused", func() bool { return g.sendUntilFailure() && g.freeBytes("n0") < 3*segmentBytes })
		g.until("the reserve is used up", func() bool {
			g.commitUntilFailure()
			return g.freeBytes("n0") < segmentBytes
		})
		g.recoversOnlyAfterUpgrade()
	})
}

// fromRelease075 runs a test with the last release that a full disk could stop for good.
func fromRelease075(t *testing.T, test func(t *testing.T, old *release)) {
	old := releases[slices.IndexFunc(releases, func(r *release) bool { return r.commit == "425afff" })]
	from(t, []*release{old}, func(t *testing.T, r *release) {
		if r == old {
			test(t, r)
		}
	})
}

const (
	segmentBytes = 2 << 20
	keepAll      = `disk_free_min = "0B"`
)

// The long names make commits fill the reserve quickly.
var (
	fullQueue = client.Queue{Topic: strings.Repeat("t", 120), Broker: "RaftNode00"}
	committer = strings.Repeat("g", 120)
)

// smallGroup is a group without load, each of whose members has a file system of its own.
type smallGroup struct {
	*group
	nodes    []string
	client   *client.Client
	producer *client.Producer
	lastSent offset.Queue // the last acknowledged message
}

// startOnSmallDisks starts one member for each size in MiB. Only the calling goroutine and the processes that it starts
// see the file systems.
func startOnSmallDisks(t *testing.T, old *release, sizes ...int) *smallGroup {
	runtime.LockOSThread() // never unlocked, so that the thread and its namespace end with the test
	err := unix.Unshare(unix.CLONE_NEWNS)
	if err == nil {
		err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
	}
	if errors.Is(err, os.ErrPermission) {
		harness.Missing(t, "no permission for a mount namespace")
	}
	g, base := &smallGroup{group: newGroup(t, old, t.TempDir())}, harness.FreeBase(t)
	harness.Must(g.t, err)
	t.Cleanup(g.stop)
	g.dev(old.program, "up", "--nodes", fmt.Sprint(len(sizes)), "--port-base", fmt.Sprint(base))
	g.dev(old.program, "down")
	for i, size := range sizes {
		name := fmt.Sprint("n", i)
		harness.Must(g.t, unix.Mount("tmpfs", filepath.Join(g.Dir, name), "tmpfs", 0, fmt.Sprintf("size=%dm,mode=700", size)))
		g.nodes = append(g.nodes, name)
	}
	g.edit(`commitlog_file_size = "64MiB"`, "commitlog_file_size = \"2MiB\"\nboundary_size = \"2MiB\"\ndisk_reserve = \"4MiB\"\n"+keepAll)
	g.dev(old.program, "up")

	g.client, err = client.New(client.Options{NameServers: []string{fmt.Sprint("127.0.0.1:", base)}, Timeout: 3 * time.Second})
	harness.Must(g.t, err)
	t.Cleanup(func() { g.client.Close() })
	g.producer = g.client.NewProducer(client.ProducerOptions{Retries: -1})
	g.until("topic and consumer group exist", func() bool {
		admin := g.client.Admin()
		return admin.CreateTopic(t.Context(), "", client.TopicSpec{Name: fullQueue.Topic, ReadQueues: 1}) == nil &&
			admin.CreateGroup(t.Context(), "", protocol.SubscriptionGroupConfig{GroupName: committer, ConsumeEnable: true}) == nil
	})
	return g
}

func (g *smallGroup) stop() {
	g.Dev("down")
	for _, name := range g.nodes {
		g.t.Logf("%s has %d bytes free", name, g.freeBytes(name))
		harness.Must(g.t, unix.Unmount(filepath.Join(g.Dir, name), unix.MNT_DETACH))
	}
}

// edit replaces a text in the cluster file.
func (g *smallGroup) edit(old, replacement string) {
	file := filepath.Join(g.Dir, "cluster.hcl")
	text, err := os.ReadFile(file)
	harness.Must(g.t, err)
	harness.Must(g.t, os.WriteFile(file, []byte(strings.Replace(string(text), old, replacement, 1)), 0o600))
}

func (g *smallGroup) freeBytes(name string) int64 {
	var s unix.Statfs_t
	harness.Must(g.t, unix.Statfs(filepath.Join(g.Dir, name), &s))
	return int64(s.Bavail) * int64(s.Bsize)
}

func (g *smallGroup) send() bool {
	result, err := g.producer.SendTo(g.t.Context(), fullQueue, &client.Message{Topic: fullQueue.Topic, Body: make([]byte, 100_000)})
	if err == nil {
		g.lastSent = result.QueueOffset
	}
	return err == nil
}

// sendUntilFailure sends a few messages, and reports whether one has failed.
func (g *smallGroup) sendUntilFailure() bool {
	for range 4 {
		if !g.send() {
			return true
		}
	}
	return false
}

func (g *smallGroup) commitUntilFailure() {
	var all sync.WaitGroup
	for first := range offset.Queue(32) {
		all.Go(func() {
			for at := first; g.client.CommitOffset(g.t.Context(), committer, fullQueue, at%g.lastSent) == nil; at++ {
			}
		})
	}
	all.Wait()
}

// restart restarts the nodes one by one, as docs/upgrades.md says: without waiting for them to become ready.
func (g *smallGroup) restart(program string) {
	for _, name := range slices.Backward(g.nodes) {
		g.Kill(name)
		_, _ = run("", program, "dev", "start", name, "--dir", g.Dir, "--timeout", "1s")
	}
}

// recoversOnlyAfterUpgrade allows the removal of old log. That does not help the old release, but the present one.
func (g *smallGroup) recoversOnlyAfterUpgrade() {
	g.edit(keepAll, `retention_size = "6MiB"`+"\n"+keepAll)
	g.restart(g.old.program)
	end := time.Now().Add(5 * time.Second)
	g.until("the old release has had its chance", func() bool {
		if g.send() {
			g.t.Fatal("the broker group is not stuck")
		}
		return time.Now().After(end)
	})
	acknowledged := g.lastSent
	g.restart(present)
	g.until("sends resume", g.send)
	g.awaitPresentLevel() // so every member takes entries again
	g.insist("pull", func(ctx context.Context) error {
		result, err := g.client.NewPullConsumer(committer).Pull(ctx, client.NewPullRequest(fullQueue, acknowledged))
		if err == nil && (len(result.Messages) == 0 || g.lastSent <= acknowledged) {
			g.t.Errorf("message %d is lost: %v, and the next send got offset %d", acknowledged, result.Status, g.lastSent)
		}
		return err
	})
}

package backup

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/test/harness"
)

var lastBackupMetric = regexp.MustCompile(`(?m)^raftmq_last_backup_timestamp_seconds\{.*\} (\S+)$`)

// lastBackup is the metric's value on a node, "" if the node does not report it.
func lastBackup(d *dev.Cluster, node string) string {
	resp, err := http.Get("http://" + d.Config.DialAdmin(node) + "/metrics")
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if m := lastBackupMetric.FindSubmatch(body); m != nil {
		return string(m[1])
	}
	return ""
}

// TestRestoreOfADevClusterInPlace: only a complete backup is recorded, the record survives a restart, the restore lands
// where the dev cluster reads, and a consumer that is ahead of the backup gets the next message.
func TestRestoreOfADevClusterInPlace(t *testing.T) {
	cluster := commandtest.NewCluster(t, 3)
	dir, file := cluster.Dir, filepath.Join(t.TempDir(), "group.tar")
	cluster.MustClient("topic", "create", topic, "--queues", "1")
	d, err := dev.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	send := func(body string) (r client.SendResult) {
		c := connect(t, cluster.Namesrv)
		defer c.Close() // a node that stops waits for its clients
		harness.Eventually(t, "a send succeeds", func() bool {
			r, err = c.NewProducer(client.ProducerOptions{}).Send(t.Context(), &client.Message{Topic: topic, Body: []byte(body)})
			return err == nil
		})
		return r
	}
	send("kept")
	if r := harness.Run(t, "backup", "create", filepath.Join(dir, "missing", "x.tar"), "--dir", dir); r.Code != 1 {
		t.Errorf("a backup into a missing directory: %+v", r)
	}
	harness.MustRun(t, "backup", "create", file, "--dir", dir)
	lost := send("lost")

	harness.MustRun(t, "dev", "down", "--dir", dir)
	cluster.Up()
	for _, node := range d.Config.Nodes() {
		harness.Eventually(t, node+" reports the backup", func() bool { at := lastBackup(d, node); return at != "" && at != "0" })
	}
	if events := harness.MustRun(t, "events", "--dir", dir); strings.Count(events, "downloaded a backup") != 1 {
		t.Errorf("after one failed and one complete backup:\n%s", events)
	}

	harness.MustRun(t, "dev", "down", "--dir", dir)
	for _, node := range d.Config.Nodes() {
		if err := os.RemoveAll(d.Config.MemberDir(node, lost.Queue.Broker)); err != nil {
			t.Fatal(err)
		}
	}
	harness.MustRun(t, "backup", "restore", file, "-c", d.ConfigFile)
	cluster.Up()
	send("new")
	reader := connect(t, cluster.Namesrv)
	defer reader.Close()
	r, err := reader.NewPullConsumer("reader").Pull(t.Context(), client.NewPullRequest(lost.Queue, lost.QueueOffset+1))
	if err != nil || len(r.Messages) == 0 || string(r.Messages[0].Body) != "new" {
		t.Errorf("the pull behind the lost message: %+v, %v", r, err)
	}
	if r, err = reader.NewPullConsumer("reader").Pull(t.Context(), client.NewPullRequest(lost.Queue, 0)); err != nil ||
		len(r.Messages) == 0 || string(r.Messages[0].Body) != "kept" {
		t.Errorf("the pull at offset 0: %+v, %v", r, err)
	}
}

package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/internal/netsim"
	"github.com/raftmq/raftmq/internal/objectstore/dirstore"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/harness"
)

// bucketCluster is the cluster file of the broker groups g0 and g1 on the nodes n0 and n1, whose tier is a directory.
// Nothing runs.
type bucketCluster struct {
	t          *testing.T
	dir        string
	base       int    // of its ports
	nameServer int    // its port above base; the backups were written with 99
	objects    string // the tier's directory, with the prefix
}

func newBucketCluster(t *testing.T) *bucketCluster {
	c := &bucketCluster{t: t, dir: vfs.MemDir(t), base: harness.FreeBase(t)}
	c.objects = filepath.Join(c.dir, "tier", "DefaultCluster")
	harness.Must(c.t, os.MkdirAll(c.objects, 0o700))
	c.write("")
	return c
}

func (c *bucketCluster) address(port int) string { return fmt.Sprint("127.0.0.1:", c.base+port) }

// write writes the cluster file with another line in its tier block.
func (c *bucketCluster) write(tierLine string) {
	text := fmt.Sprintf("data_dir = %q\nnamesrv {\naddrs = [%q]\n}\ntier {\ndirectory = \"tier\"\n%s\n}\n",
		filepath.Join(c.dir, "data"), c.address(c.nameServer), tierLine)
	for g := range 2 {
		text += fmt.Sprintf("broker \"g%d\" {\nstore {\ncommitlog_file_size = \"1MiB\"\n}\n", g)
		for n := range 2 {
			port := 10 + 20*n + 10*g
			text += fmt.Sprintf("peer \"n%d\" {\nraft = %q\nclient = %q\nadmin = %q\n}\n", n, c.address(port), c.address(port+3), c.address(1+n))
		}
		text += "}\n"
	}
	harness.Must(c.t, os.WriteFile(filepath.Join(c.dir, "cluster.hcl"), []byte(text), 0o600))
}

// backUp runs a new broker group in virtual time, until it has written a backup. It also writes the tar backup
// GROUP.tar.
func (c *bucketCluster) backUp(group string) {
	synctest.Test(c.t, func(t *testing.T) {
		host := netsim.New().Host("10.0.0.1")
		o := broker.Options{
			Name: group, Node: "old", Advertise: "10.0.0.1:1", NameServers: []string{c.address(99)}, Dial: host.Dial,
			FS: vfs.NewMem(), Dir: "/data", RealDir: vfs.MemDir(t),
			Raft: raftlog.Options{Peers: []raftlog.Peer{{Name: "old", Address: c.address(98)}}, Insecure: true, Dial: host.Dial,
				SegmentBytes: 256 << 10, TailCacheBytes: 256 << 10},
			Tier: broker.TierOptions{Store: dirstore.New(vfs.OS(), filepath.ToSlash(c.objects)), Backup: true},
		}
		o.Listener, _ = host.Listen("10.0.0.1:1") // New reports a missing listener
		o.Raft.Listener, _ = host.Listen("10.0.0.1:2")
		b, err := broker.New(o)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 15*time.Second)
		defer cancel()
		var copying sync.WaitGroup
		defer copying.Wait()
		copying.Go(func() {
			<-time.After(14 * time.Second)
			if err := writeTar(ctx, b, filepath.Join(c.dir, group+".tar")); err != nil {
				t.Error(err)
			}
		})
		if err := b.Run(ctx); err != nil {
			t.Fatal(err)
		}
	})
}

func writeTar(ctx context.Context, b *broker.Broker, name string) error {
	backup, err := b.Node().Backup(ctx, 1, "test")
	if err != nil {
		return err
	}
	defer backup.Close()
	backup.Manifest.Archive = b.Status().Tier.Archive
	var file bytes.Buffer
	return errors.Join(backup.Write(&file), os.WriteFile(name, file.Bytes(), 0o600))
}

// files lists the objects whose names contain part.
func (c *bucketCluster) files(part string) (all []string) {
	harness.Must(c.t, filepath.WalkDir(c.objects, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() && strings.Contains(filepath.ToSlash(name), part) {
			all = append(all, name)
		}
		return err
	}))
	return all
}

// restore runs the command, and checks its exit code and that its output contains each of want.
func (c *bucketCluster) restore(flags string, code int, want ...string) harness.Result {
	c.t.Helper()
	r := commandtest.Family(New).Run(c.t, nil, append([]string{"backup", "restore", "-c", filepath.Join(c.dir, "cluster.hcl")}, strings.Fields(flags)...)...)
	if r.Code != code || slices.ContainsFunc(want, func(text string) bool { return !strings.Contains(r.Stdout+r.Stderr, text) }) {
		c.t.Fatalf("%s: want code %d and %q, got %+v", flags, code, want, r)
	}
	return r
}

func (c *bucketCluster) wipe() { harness.Must(c.t, os.RemoveAll(filepath.Join(c.dir, "data"))) }

func TestRestoreFromBucket(t *testing.T) {
	c := newBucketCluster(t)
	c.restore("--from-bucket x.tar", 2, "takes no file")
	c.restore("--skip-damaged x.tar", 2, "need --from-bucket")
	c.restore("--from-bucket --archive g0/x", 2, "add --group")
	c.restore("--from-bucket --node n9", 2, "--node n0|n1")
	c.restore("--from-bucket --group g0 --archive ../x", 2, "GROUP/ID")
	c.restore("--from-bucket", 1, "no backup of broker group g0", c.objects)
	c.backUp("g0")
	c.restore("--from-bucket", 1, "no backup of broker group g1")
	c.backUp("g1")
	c.restore("--from-bucket --node n1", 0, "nothing to restore on n1", "restore g0 on n0")
	if owners := c.files("/owners/"); len(owners) != 2 {
		t.Fatalf("before anything is restored: %q", owners)
	}

	// The second broker group fails, and the command is repeated.
	chunks := c.files("/log/")
	chunk := chunks[len(chunks)-1] // the newest of g1; an older one may end before the snapshot
	intact, err := os.ReadFile(chunk)
	harness.Must(c.t, err)
	harness.Must(c.t, os.WriteFile(chunk, intact[:len(intact)-1], 0o600))
	c.restore("--from-bucket", 3, "restored g0 up to 2000-01-01T00:00:", filepath.Base(chunk), "damaged", "--skip-damaged", "run the command again")
	harness.Must(c.t, os.WriteFile(chunk, intact, 0o600))
	c.restore("--from-bucket --keep-offsets", 2, "other flags")
	c.restore("--from-bucket", 0, "already restored g0", "\nrestored g1", "as owner 2", "start all nodes of g1")
	var results bucketResults
	harness.Must(c.t, json.Unmarshal([]byte(c.restore("--from-bucket -o json", 0).Stdout), &results))
	if len(results.Restored) != 2 || results.Restored[1].Owner != 2 || results.Restored[1].LastAppended.IsZero() {
		t.Fatalf("%+v", results)
	}

	// Another machine restores g1 again, under the name g0.
	c.restore("--from-bucket --group g0 --data "+filepath.Join(c.dir, "other")+" --archive "+string(results.Restored[1].Archive), 0, "as owner 3")
	c.restore("--from-bucket", 2, "another copy of the broker group owns the archive")

	c.wipe()
	c.backUp("g0")
	c.restore("--from-bucket", 2, "several archives", string(results.Restored[0].Archive), "--group g0 --archive")
}

func TestRestoreOfAFileTakesTheArchiveOverOnlyOnRequest(t *testing.T) {
	c := newBucketCluster(t)
	c.backUp("g0")
	file := filepath.Join(c.dir, "g0.tar")
	c.restore(file, 2, "would take over archive g0/", "--take-over", "rehearsal = true")
	c.restore("--from-bucket --read-only --take-over", 2, "only one of them")
	c.restore(file+" --take-over", 0, "restored g0", "fences off the original")
	c.wipe()
	c.write("rehearsal = true")
	c.restore(file+" --take-over", 2, "lacks rehearsal = true")
	c.restore(file, 0, "restored g0")
}

func TestReadOnlyRestore(t *testing.T) {
	c := newBucketCluster(t)
	c.backUp("g0")
	c.backUp("g1")
	objects := c.files("")
	c.restore("--from-bucket --read-only", 2, "rehearsal = true")
	c.write("rehearsal = true")
	c.restore("--from-bucket", 2, "add --read-only")
	c.restore("--from-bucket --read-only", 0, "restored g0", "restored g1", "read-only")
	if now := c.files(""); !slices.Equal(now, objects) {
		t.Errorf("the objects %q have become %q", objects, now)
	}
	c.write("")
	c.restore("--from-bucket", 2, "other flags")

	// The NameServer of the cluster that wrote the backup may be down only for a moment.
	c.wipe()
	c.nameServer = 99
	c.write("rehearsal = true")
	c.restore("--from-bucket --read-only", 2, "the cluster that wrote the backup uses this address")

	// What listens at the NameServer's address does not answer, so it may be that of a running cluster.
	c.nameServer = 0
	c.write("rehearsal = true")
	ln, err := net.Listen("tcp", c.address(0))
	harness.Must(c.t, err)
	var accepting sync.WaitGroup
	defer accepting.Wait()
	defer ln.Close()
	accepting.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			conn.Close()
		}
	})
	c.restore("--from-bucket --read-only", 2, "NameServers of its own")
}

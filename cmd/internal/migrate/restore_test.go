package migrate

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/commandtest"
	"github.com/raftmq/raftmq/cmd/internal/dev"
	"github.com/raftmq/raftmq/test/harness"
)

// restorable is a dev cluster of one node.
type restorable struct {
	*cluster
	dir, file string
}

func startRestorable(t *testing.T) *restorable {
	t.Helper()
	created := commandtest.CreateCluster(t, commandtest.ClusterOptions{Nodes: 1})
	c := &restorable{&cluster{t: t, namesrv: created.Namesrv}, created.Dir, filepath.Join(t.TempDir(), "group.tar")}
	c.up()
	t.Cleanup(func() { c.Close() })
	return c
}

func (c *restorable) up() {
	c.t.Helper()
	harness.MustRun(c.t, "dev", "up", "--dir", c.dir)
	var err error
	if c.Client, err = client.New(client.Options{NameServers: []string{c.namesrv}, Timeout: patience, Insist: patience}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *restorable) backup() { harness.MustRun(c.t, "backup", "create", c.file, "--dir", c.dir) }

func (c *restorable) restore() {
	c.t.Helper()
	c.Close()
	harness.MustRun(c.t, "dev", "down", "--dir", c.dir)
	d, err := dev.Open(c.dir)
	if err == nil {
		err = os.RemoveAll(d.Config.MemberDir(d.Config.Nodes()[0], "RaftNode00"))
	}
	if err != nil {
		c.t.Fatal(err)
	}
	harness.MustRun(c.t, "backup", "restore", c.file, "-c", d.ConfigFile)
	c.up()
}

// A mirror that is started again after a restore of either cluster lets no group skip a message.
func TestRestoresBetweenTwoRuns(t *testing.T) {
	for _, restored := range []string{"new", "old"} {
		t.Run(restored, func(t *testing.T) {
			other, c := startOne(t), startRestorable(t)
			old, new := other, c.cluster
			if restored == "old" {
				old, new = new, old
			}
			old.create("orders", "billing")
			old.send("orders", "1", "2")
			old.reads("billing", "orders", 1)
			once(t, old.Client, new.Client)
			if restored == "new" {
				c.backup()
			}
			old.send("orders", "3", "4")
			once(t, old.Client, new.Client)
			if restored == "old" {
				c.backup()
			}
			c.restore()

			once(t, old.Client, new.Client)
			if got := bodies(new.unread("billing", "orders")); !slices.Equal(got[max(0, len(got)-3):], []string{"2", "3", "4"}) {
				t.Errorf("billing has %q to read, want 2, 3 and 4 last", got)
			}
			if r := dryRun(t, old.Client, new.Client, Options{}); !givesSign(r) {
				t.Errorf("all is copied: %s", r.line())
			}
		})
	}
}

package backup

import (
	"io"
	"net"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/nodes/nodefile"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/test/harness"
)

func TestARestoreTakesOverOnlyInThePlaceOfAStoppedOriginal(t *testing.T) {
	cluster := newBucketCluster(t)
	ln, err := net.Listen("tcp", harness.FreeAddress(t))
	harness.Must(t, err)
	defer ln.Close()
	o := &restoreCommand{}
	o.settings.File = cluster.dir + "/cluster.hcl"
	c, err := o.cluster()
	harness.Must(t, err)
	harness.Must(t, nodefile.Write(vfs.OS(), c.NodeDir("n0"), nodefile.Identity{Cluster: "own"}))
	cmd, g := &cobra.Command{}, &c.Brokers[0]
	cmd.SetContext(t.Context())
	cmd.SetErr(io.Discard)

	shared, other := c.Namesrv.Addrs[0], cluster.address(99)
	stopped, running, moved := "n0="+cluster.address(98), "n0="+ln.Addr().String(), "n1="+g.Peers[1].Raft+" n3="+cluster.address(98)
	const copies, takesOver = "it is a copy", "it takes over"
	for _, tt := range []struct {
		name, group, cluster, nameServers, members string
		flag                                       bool
		want                                       string
	}{
		{"elsewhere", "g0", "other", other, running, false, copies},
		{"elsewhere, on request", "g0", "other", other, running, true, takesOver},
		{"on a node of its cluster", "g0", "own", other, stopped, false, takesOver},
		{"at its NameServer", "g0", "other", other + " " + shared, stopped, false, takesOver},
		{"at its NameServer, without an id", "g0", "", shared, stopped, false, takesOver},
		{"at its NameServer, under another name", "old", "other", shared, running, false, copies},
		{"while it runs", "g0", "own", other, running, false, "member n0 accepts connections"},
		{"on a node that it has left", "g0", "own", shared, moved, false, "g0 ran on n1, n3"},
		{"the same on request", "g0", "own", shared, moved, true, takesOver},
		{"from an older release, on empty machines", "g0", "", "", "", false, copies},
	} {
		b := &raftlog.BackupReader{Manifest: raftlog.BackupManifest{Group: tt.group, Cluster: tt.cluster, NameServers: tt.nameServers, Members: tt.members}}
		o.takeOver = tt.flag
		got := takesOver
		if err := o.decide(cmd, c, restoration{backup: b, group: g}); err != nil {
			got = err.Error()
		} else if b.Copy {
			got = copies
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %q", tt.name, got, tt.want)
		}
	}

	g.Peers = []config.Peer{{ID: "n0", Raft: "192.0.2.1:1"}}
	if (original{name: g.Name, nameServers: c.Namesrv.Addrs}).sharesNameServer(c, g) {
		t.Error("the loopback addresses of two machines are taken for one NameServer")
	}
}

package catalog

import (
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/simcluster"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestTheYoungerClusterServesOnlyWhileTheOlderIsAway(t *testing.T) {
	simcluster.Run(t, simcluster.Options{Layout: simcluster.Separate(1, 1), NameServers: 1}, func(c *simcluster.Cluster) {
		older, younger := c.Groups[0], c.Groups[1]
		younger.Name = older.Name
		c.Configure = func(o *broker.Options) { o.Catalog.Addresses = []string{o.Raft.Peers[0].Address} }
		m := younger.Members[0]
		request := func() error {
			_, err := c.Client.Invoke(c.Ctx, m.Address, protocol.CodeGetMaxOffset, &protocol.MaxOffsetHeader{Topic: older.Name}, nil)
			return err
		}
		c.Start(older)
		older.Crash()
		c.Pass(time.Second)
		c.Start(younger)
		c.Must(request())

		c.Start(older)
		c.Pass(5 * time.Second)
		c.Refused(request(), identity.ErrOutranked.Error())
		winner := older.Leader().Broker().Status().Catalog.Cluster
		if s := m.Broker().Status(); s.Serving || winner == "" || !strings.Contains(s.NameServers[c.NameServers[0]], winner) {
			c.T.Errorf("against cluster %q, the loser has Serving = %v and the NameServers %v", winner, s.Serving, s.NameServers)
		}

		older.Crash()
		c.Start(younger)
		c.Must(request())
	})
}

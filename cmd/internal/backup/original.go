package backup

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/machine"
	"github.com/raftmq/raftmq/internal/nodes/nodefile"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// original is what a backup says of the broker group that it was taken from. A file from before 0.8 has only the name.
type original struct {
	name        string
	cluster     identity.ClusterID
	nameServers []string
	members     map[string]string // Raft addresses by node
}

func originalOf(m *raftlog.BackupManifest) original {
	from := original{m.Group, identity.ClusterID(m.Cluster), strings.Fields(m.NameServers), map[string]string{}}
	for member := range strings.FieldsSeq(m.Members) {
		node, address, _ := strings.Cut(member, "=")
		from.members[node] = address
	}
	return from
}

// takesOver reports whether a file that is restored as g replaces the original. Otherwise it is a copy (design D47).
func (o *restoreCommand) takesOver(ctx context.Context, c *config.Config, g *config.Broker, from original) (bool, error) {
	if o.takeOver || c.Tier.Rehearsal {
		return o.takeOver, nil
	}
	node, err := nodefile.Read(vfs.OS(), c.NodeDir(g.Peers[0].ID))
	if err != nil {
		return false, err
	}
	isSameCluster := from.cluster != "" && node.Cluster == from.cluster
	inPlace := isSameCluster || from.sharesNameServer(c, g) || (len(from.members) == 0 && o.hasCluster(ctx, c, g))
	if !inPlace || g.Name != from.name { // under another name it can run beside the original
		return inPlace, nil
	}
	return true, o.checkEnded(ctx, c, g, from, "for a copy, use other NameServers and an empty data directory")
}

// sharesNameServer reports whether g would claim the original's name at one of its NameServers. A loopback address
// means another NameServer on every machine, and counts only in a cluster that no other machine can reach.
func (from original) sharesNameServer(c *config.Config, g *config.Broker) bool {
	return g.Name == from.name && slices.ContainsFunc(c.Namesrv.Addrs, func(address string) bool {
		return slices.Contains(from.nameServers, address) && (!isLoopback(address) || isLoopback(c.Brokers[0].Peers[0].Raft))
	})
}

func isLoopback(address string) bool {
	at, _ := netip.ParseAddrPort(address)
	return at.Addr().IsLoopback() || strings.HasPrefix(address, "localhost:")
}

// hasCluster reports whether g is restored into what is left of a cluster. That decides for a backup that does not say
// where it is from.
func (o *restoreCommand) hasCluster(ctx context.Context, c *config.Config, g *config.Broker) bool {
	for _, other := range c.Brokers {
		if lineage, _ := raftlog.StoredLineage(vfs.OS(), c.MemberDir(g.Peers[0].ID, other.Name)); lineage != "" {
			return c.Layout() != nil || identity.ParseLineage(lineage).Origin() != identity.Copied
		}
	}
	return c.Layout() != nil || o.signOfLife(ctx, c.Brokers[0].Name, c.Namesrv.Addrs, nil) != ""
}

// checkEnded returns nil unless a NameServer or a member shows that the original is running. The peers of g are left to
// vacant, because they may be running empty.
func (o *restoreCommand) checkEnded(ctx context.Context, c *config.Config, g *config.Broker, from original, alternative string) error {
	members := maps.Clone(from.members)
	maps.DeleteFunc(members, func(_, address string) bool {
		return slices.ContainsFunc(g.Peers, func(p config.Peer) bool { return p.Raft == address })
	})
	nameServers := slices.Compact(slices.Sorted(slices.Values(slices.Concat(from.nameServers, c.Namesrv.Addrs))))
	if sign := o.signOfLife(ctx, from.name, nameServers, members); sign != "" {
		return stillRuns(from.name, sign, alternative)
	}
	return nil
}

const writesToBucket = "it has just written to the bucket"

func stillRuns(group, sign, alternative string) error {
	return command.Usagef("the restore would replace broker group %s, which is running: %s. Nothing was changed\n%s",
		command.Plain(group), command.Readable(sign), remedy.Advise(alternative, remedy.ReplaceOriginal.For("or after you stop the original")))
}

// signOfLife asks NameServers and members at the same time, and returns what shows that a broker group runs, or "".
func (o *restoreCommand) signOfLife(ctx context.Context, group string, nameServers []string, members map[string]string) string {
	ctx, cancel := command.WithTimeout(ctx, command.LookTimeout)
	defer cancel()
	signs := make([]string, len(nameServers)+len(members))
	var wg sync.WaitGroup
	for i, address := range nameServers {
		wg.Go(func() {
			registered, _, _ := o.registeredAt(ctx, address) // after a disaster nothing answers
			if slices.ContainsFunc(registered, func(b client.ClusterBroker) bool { return b.Name == group }) {
				signs[i] = "it is registered at the NameServer " + address
			}
		})
	}
	for i, node := range slices.Sorted(maps.Keys(members)) {
		wg.Go(func() {
			if conn, err := machine.Dial(ctx, members[node]); err == nil {
				conn.Close()
				signs[len(nameServers)+i] = fmt.Sprintf("the Raft port %s of its member %s accepts connections", members[node], node)
			}
		})
	}
	wg.Wait()
	return cmp.Or(signs...)
}

package process

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting"
)

// brokerOptions are the settings of the member that node is of group g, without listeners, metrics and logger.
func brokerOptions(c *config.Config, g *config.Broker, node string) (broker.Options, error) {
	raft, err := raftOptions(g, node)
	if err != nil {
		return broker.Options{}, err
	}
	catalog := catalogOptions(c)
	if c.Tier.Rehearsal {
		raft.Secret = rehearsalSecret(raft.Secret)
	}
	deleteAt := make([]time.Duration, len(g.Store.DeleteAt))
	for i, at := range g.Store.DeleteAt {
		if deleteAt[i], err = config.ParseTimeOfDay(at); err != nil {
			return broker.Options{}, err
		}
	}
	secret, err := c.Namesrv.LoadSecret()
	if err != nil {
		return broker.Options{}, err
	}
	advertised, views := map[string]string{}, map[string]map[string]string{}
	for _, p := range g.Peers {
		advertised[p.ID], views[p.ID] = p.Client, maps.Collect(p.Views.All())
	}
	hosts, _ := brokerHosts(c)
	return broker.Options{
		Cluster:           c.Cluster,
		Name:              g.Name,
		Node:              node,
		Advertise:         g.Peer(node).Client,
		Advertised:        advertised,
		ClientViews:       views,
		UseTLS:            c.TLS.BetweenNodes,
		AdminAddress:      c.DialAdmin(node),
		GRPCAddress:       c.DialGRPC(node),
		Limits:            limits(g.Limits),
		NameServers:       c.Namesrv.Addrs,
		RegisterSecret:    secret,
		RegisterInterval:  c.Namesrv.RegisterInterval,
		HeartbeatInterval: c.Namesrv.HeartbeatInterval,
		FS:                vfs.OS(),
		Dir:               c.MemberDir(node, g.Name),
		Raft:              raft,
		Catalog:           catalog,
		Tier:              tierOptions(c, node),
		AutoCreateTopic:   g.Topic.AutoCreate,
		DedupWindow:       g.Topic.DedupWindow,
		DedupEntriesMax:   g.Limits.DedupEntries,
		LightQueuesMax:    g.Limits.LightQueues,
		LightQueueIdle:    g.Topic.LightQueueIdle,
		AutoCreateGroup:   g.Group.AutoCreate,
		DefaultQueues:     int32(g.Topic.DefaultQueues),
		DelayLevels:       g.Delay.Levels,
		DelayMax:          g.Delay.Max,
		Transactions:      broker.TransactionTiming{After: g.Transaction.CheckAfter, Every: g.Transaction.CheckInterval, Most: g.Transaction.CheckMax},
		MessageBytesMax:   int(g.Limits.MessageSize),
		ForwardBudget:     g.Limits.ForwardBudget,
		FollowerReads:     g.Read.FromFollowers,
		HotBytes:          int64(g.Read.HotWindow),
		OffsetInterval:    g.Group.OffsetCommitInterval,
		PullsParkedMax:    g.Limits.ParkedPulls,
		AdminAllow:        c.Admin.Allow,
		AdminLogin:        c.Admin.RequireLogin,
		NodeSettings:      nodeSettings(c),
		BrokerHosts:       hosts,
		BoundaryBytes:     int64(g.Store.BoundarySize),
		Retention:         g.Store.KeepFor(),
		DeleteAt:          deleteAt,
		FeatureLevelMax:   uint32(c.FeatureLevelMax),
		RetentionUndo:     g.Store.RetentionUndo,
		RetentionBytes:    int64(g.Store.KeepBytes()),
		DiskFreeMin:       int64(g.Store.DiskFreeMin),
		KeepUnread:        g.Store.WhenFull == "refuse",
	}, nil
}

// brokerHosts returns the Raft hosts of all members, divided into IP addresses and names. A client address does not
// count, because it may be that of a load balancer.
func brokerHosts(c *config.Config) (addresses []netip.Addr, names []string) {
	seen := map[string]bool{}
	for i := range c.Brokers {
		for _, p := range c.Brokers[i].Peers {
			host, _, err := config.SplitAddress(p.Raft)
			if err != nil || seen[host] {
				continue
			}
			seen[host] = true
			if ip, err := netip.ParseAddr(host); err == nil {
				addresses = append(addresses, ip)
			} else {
				names = append(names, host)
			}
		}
	}
	return addresses, names
}

// followBrokerHosts keeps p.namedHosts up to date with DNS and with the node layout.
func (p *process) followBrokerHosts(ctx context.Context) error {
	p.namedHosts.Follow(ctx, func() []string {
		_, names := brokerHosts(&p.current().Config)
		return names
	})
	return nil
}

// nodeSettings are the reloadable keys that decide who may connect or create a cluster, and that no broker applies.
func nodeSettings(c *config.Config) map[string]string {
	return map[string]string{
		"admin.anonymous_clients": fmt.Sprint(c.Admin.AnonymousClients),
		"bootstrap":               fmt.Sprint(c.Bootstrap),
		"tls.plain_clients":       fmt.Sprint(c.TLS.PlainClients),
	}
}

// catalogOptions name the first broker group of the cluster file, which holds the catalog. A machine without a member of that group may lack its secret.
// That must not keep the node from starting; a broker group that needs the catalog reports that the secrets differ.
func catalogOptions(c *config.Config) broker.CatalogOptions {
	first := &c.Brokers[0]
	o := broker.CatalogOptions{Group: first.Name, StaleUsersMax: c.Admin.StaleUsersMax}
	if o.Secret, _ = first.Raft.LoadSecret(); c.Tier.Rehearsal {
		o.Secret = rehearsalSecret(o.Secret)
	}
	o.Addresses = c.RaftAddresses(first.Name)
	if admin := c.Admin; admin.User != "" {
		o.FirstUser = func() (string, string, error) {
			password, err := config.ReadPassword(admin.PasswordFile)
			return admin.User, password, err
		}
	}
	l := c.Layout()
	if l != nil {
		o.ClusterID, o.AccessControl = string(l.Cluster), l.AccessControl
	}
	for _, g := range c.Brokers {
		if l == nil || l.Group(g.Name) == nil || !l.Group(g.Name).Retired {
			o.Groups = append(o.Groups, g.Name)
		}
	}
	return o
}

func raftOptions(g *config.Broker, node string) (raftlog.Options, error) {
	secret, err := g.Raft.LoadSecret()
	if err != nil {
		return raftlog.Options{}, err
	}
	peers := make([]raftlog.Peer, len(g.Peers))
	for i, p := range g.Peers {
		peers[i] = raftlog.Peer{Name: p.ID, Address: p.Raft}
	}
	flush := commitlog.FlushSync
	if g.Store.Flush == "async" {
		flush = commitlog.FlushAsync
	}
	return raftlog.Options{
		Group:              g.Name,
		Name:               node,
		Peers:              peers,
		Secret:             secret,
		Insecure:           g.Raft.Insecure,
		HeartbeatTimeout:   g.Raft.HeartbeatTimeout,
		ElectionTimeout:    g.Raft.ElectionTimeout,
		LeaderLeaseTimeout: g.Raft.LeaseTimeout,
		SegmentBytes:       int64(g.Store.CommitlogFileSize),
		Flush:              flush,
		FlushInterval:      g.Store.FlushInterval,
		TailCacheBytes:     int64(g.Store.TailCache),
		ReserveBytes:       int64(g.Store.DiskReserve),
		ScrubRate:          int64(g.Store.ScrubRate),
		EntryBytesMax:      int(g.Raft.EntrySize),
		EntriesInFlight:    g.Raft.EntriesInFlight,
		QueueBytesMax:      int64(g.Raft.QueueSize),
	}, nil
}

func limits(l config.Limits) remoting.Limits {
	return remoting.Limits{
		Connections:        l.Connections,
		ConnectionsPerHost: l.PerHost,
		InFlight:           l.InflightRequests,
		InFlightSize:       int64(l.InflightSize),
		IdleTimeout:        l.IdleTimeout,
	}
}

func namesrvOptions(c *config.Config, ln net.Listener, logger hclog.Logger) (namesrv.Options, error) {
	secret, err := c.Namesrv.LoadSecret()
	if err != nil {
		return namesrv.Options{}, err
	}
	groups := make([]string, len(c.Brokers))
	for i, g := range c.Brokers {
		groups[i] = g.Name
	}
	readyAfter := c.Namesrv.ReadyAfter
	if readyAfter == 0 {
		readyAfter = -1 // zero would be the default
	}
	doors := c.Namesrv.Doors
	if doors == 0 {
		doors = -1 // as above
	}
	return namesrv.Options{
		Doors:         doors,
		Listener:      ln,
		Secret:        secret,
		BrokerTimeout: c.Namesrv.BrokerTimeout,
		ScanInterval:  c.Namesrv.ExpireScan,
		ReadyAfter:    readyAfter,
		Cluster:       c.Cluster,
		Groups:        groups,
		AdminAllow:    c.Admin.Allow,
		Logger:        logger,
		Limits:        remoting.Limits{Connections: c.Namesrv.ConnectionsMax},
		Caps: namesrv.Caps{
			Groups:         c.Namesrv.GroupsMax,
			Members:        c.Namesrv.MembersMax,
			Topics:         c.Namesrv.TopicsMax,
			TopicsPerGroup: c.Namesrv.GroupTopicsMax,
			KVEntries:      c.Namesrv.KVEntriesMax,
			KVBytes:        int(c.Namesrv.KVEntrySizeMax),
		},
	}, nil
}

// setsCheckMax reports whether the operator has chosen the transaction.check_max of a broker group.
func setsCheckMax(c *config.Loaded, group string) bool {
	listed := c.WithLayout(nil)
	g := groupOf(listed, group)
	if g == nil { // it was added later, with the settings of the first
		g = &listed.Brokers[0]
	}
	isChanged := g.Transaction.CheckMax != config.DefaultBroker().Transaction.CheckMax // a broker.conf leaves no origin
	return isChanged || c.Origin("broker."+g.Name+".transaction.check_max") != "default"
}

package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// BrokerGroupState says how much a NameServer has of a broker group.
type BrokerGroupState uint8

const (
	// BrokerGroupRouted means that the routes have its queues.
	BrokerGroupRouted BrokerGroupState = iota
	// BrokerGroupUnrouted means that only followers have registered. They serve requests, but do not register topics.
	BrokerGroupUnrouted
	// BrokerGroupAbsent means that no member is registered.
	BrokerGroupAbsent
	// BrokerGroupCreating means that it has never served. It will get the users and consumer groups from the catalog.
	BrokerGroupCreating
)

// BrokerGroup is a broker group that belongs to a cluster, whether or not it runs.
type BrokerGroup struct {
	Cluster, Name string
	State         BrokerGroupState
}

// BrokerGroups lists the broker groups of a cluster, or of all for "", by name.
//
// The list is that of the cluster catalog. Every member passes it on to the NameServers, so it needs neither a login
// nor a running catalog group. It also has the broker groups that are registered, that a NameServer remembers or has in
// its cluster file, and that are in Options.ExpectedGroups. Without a catalog, and before release 0.9, those are all.
func (a *Admin) BrokerGroups(ctx context.Context, cluster string) ([]BrokerGroup, error) {
	resp, err := a.client.InvokeNameServer(ctx, protocol.CodeGetBrokerClusterInfo, nil, nil)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}
	registered, err := decodeCluster(resp.Body)
	if err != nil {
		return nil, fmt.Errorf("cluster: %w", err)
	}

	listed := func(field, separator string, state BrokerGroupState) (groups []BrokerGroup) {
		text, _ := resp.Ext.Get(field)
		for entry := range strings.SplitSeq(text, separator) {
			if of, name, ok := strings.Cut(entry, "/"); ok {
				groups = append(groups, BrokerGroup{of, name, state})
			}
		}
		return groups
	}
	// Of several entries for one name, the first counts.
	all := append(listed(protocol.AbsentGroupsField, ";", BrokerGroupAbsent), listed(protocol.UnroutedGroupsField, ";", BrokerGroupUnrouted)...)
	for _, b := range registered {
		all = append(all, BrokerGroup{b.Cluster, b.Name, BrokerGroupRouted})
	}
	all = append(all, listed(protocol.CreatingGroupsField, ";", BrokerGroupCreating)...)
	retired := listed(topicattr.RetiredField, ",", BrokerGroupAbsent)

	for of, expected := range a.client.opts.ExpectedGroups {
		for _, name := range expected {
			isRegistered := slices.ContainsFunc(registered, func(b ClusterBroker) bool { return b.Name == name })
			if g := (BrokerGroup{of, name, BrokerGroupAbsent}); !isRegistered && !slices.Contains(retired, g) {
				all = append(all, g)
			}
		}
	}

	all = slices.DeleteFunc(all, func(g BrokerGroup) bool { return !a.means(cluster, g.Cluster, g.Name) })
	slices.SortStableFunc(all, func(x, y BrokerGroup) int { return cmp.Compare(x.Name, y.Name) })
	return slices.CompactFunc(all, func(x, y BrokerGroup) bool { return x.Name == y.Name }), nil
}

// Absent returns those of [Admin.BrokerGroups] that should serve or are in Options.ExpectedGroups, and of which no
// member is registered.
func (a *Admin) Absent(ctx context.Context, cluster string) (names []string, err error) {
	return a.brokerGroupsIn(ctx, cluster, BrokerGroupAbsent)
}

// Unrouted returns the broker groups whose queues may be missing from routes: those that are [Admin.Absent], and those
// of which only followers have registered.
func (a *Admin) Unrouted(ctx context.Context, cluster string) (names []string, err error) {
	return a.brokerGroupsIn(ctx, cluster, BrokerGroupAbsent, BrokerGroupUnrouted)
}

func (a *Admin) brokerGroupsIn(ctx context.Context, cluster string, states ...BrokerGroupState) (names []string, _ error) {
	all, err := a.BrokerGroups(ctx, cluster)
	for _, g := range all {
		isOverdue := g.State == BrokerGroupCreating && slices.Contains(a.client.opts.ExpectedGroups[g.Cluster], g.Name)
		if isOverdue || slices.Contains(states, g.State) {
			names = append(names, g.Name)
		}
	}
	return names, err
}

package access

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// clusterPattern returns the pattern of a resource such as Cluster:main or Cluster:prod*. ok is false for Cluster:*
// and for other kinds.
func clusterPattern(resource string) (p access.Pattern, ok bool) {
	p, err := access.ParsePattern(resource)
	return p, err == nil && p.Kind == access.Cluster && p.Name != ""
}

// namesCluster reports whether a rule of the account depends on the cluster's name.
func (a account) namesCluster() bool {
	for _, p := range a.policies {
		for _, e := range p.Entries {
			if _, ok := clusterPattern(e.Resource); ok {
				return true
			}
		}
	}
	return false
}

// policiesFor returns the account's rules for a cluster with another name. Those that have matched the old cluster
// match the new one. Those for other clusters had no effect, and are left out so that they get none.
func (a account) policiesFor(cluster string) (policies []protocol.PolicyInfo, leftOut []string) {
	for _, p := range a.policies {
		var entries []protocol.PolicyEntryInfo
		for _, e := range p.Entries {
			pattern, namesCluster := clusterPattern(e.Resource)
			if namesCluster && pattern.CheckCluster(a.cluster) != nil {
				leftOut = append(leftOut, e.Resource)
				continue
			}
			if namesCluster && pattern.CheckCluster(cluster) != nil {
				e.Resource = access.Resource{Kind: access.Cluster, Name: cluster}.String()
			}
			entries = append(entries, e)
		}
		policies = append(policies, protocol.PolicyInfo{PolicyType: p.PolicyType, Entries: entries})
	}
	return policies, leftOut
}

// clusterOfBroker asks a broker of RocketMQ for the name of its cluster.
func clusterOfBroker(ctx context.Context, c *client.Client, addr string) (string, error) {
	config, err := c.Admin().BrokerConfig(ctx, addr)
	if err == nil && config["brokerClusterName"] == "" {
		err = errors.New("the broker does not tell it")
	}
	if err != nil {
		return "", fmt.Errorf("the cluster's name, which some rules have: %w", err)
	}
	return config["brokerClusterName"], nil
}

// clusterName returns the name that the NameServers have for the cluster, or "" if they have several.
func (l *leaders) clusterName(ctx context.Context) (string, error) {
	groups, err := l.client.Admin().Cluster(ctx, l.cluster)
	if err != nil || len(groups) == 0 || slices.ContainsFunc(groups, func(b client.ClusterBroker) bool { return b.Cluster != groups[0].Cluster }) {
		return "", err
	}
	return groups[0].Cluster, nil
}

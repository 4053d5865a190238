package broker

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func newRocketMQCollector(m *member, sources stats.Sources) prometheus.Collector {
	return stats.NewRocketMQCollector(m.metrics, stats.RocketMQSources{
		Sources:      sources,
		Started:      m.started,
		Permission:   m.settings.Permission,
		Clients:      func() map[stats.ClientKind]int { return clientsByKind(m) },
		HalfMessages: (&ingest.TopicCounter{Pending: m.halfMessages}).Count,
		Scheduled:    (&ingest.TopicCounter{Pending: m.scheduled}).Count,
	})
}

// clientsByKind counts a client once in each of its groups, however many members it is connected to.
func clientsByKind(m *member) map[stats.ClientKind]int {
	counts := map[stats.ClientKind]int{}
	add := func(kind stats.ClientKind, connections []clients.Client) {
		seen := map[string]bool{}
		for i := range connections {
			if c := &connections[i]; !seen[c.ClientID] {
				seen[c.ClientID] = true
				kind.Language, kind.Version = c.Language.String(), protocol.VersionName(c.Version)
				counts[kind]++
			}
		}
	}
	for _, connections := range m.clients.Producers.Groups() {
		add(stats.ClientKind{}, connections)
	}
	groups, _ := m.State.Groups()
	for _, g := range groups {
		view, _ := m.clients.Consumers.Group(g.Name)
		add(stats.ClientKind{Group: g.Name, ConsumeType: view.ConsumeType}, view.Clients)
	}
	return counts
}

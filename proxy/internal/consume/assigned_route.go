package consume

import (
	"context"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// AssignedRoute returns the route from which a push consumer's assignments are made.
//
// A NameServer lacks broker groups just after a partition or a restart, which is also when answers get lost. A client
// that drops an assignment never repeats its last attempt, so ordered messages would wait for their leases. It
// therefore keeps all broker groups of a fixed layout. This is limited to the client for Java, whose receives do not
// wait for each other while a broker group is down.
func (s *consumer) AssignedRoute(ctx context.Context, group string, route *client.Route) *client.Route {
	if route.FixedLayout == "" || s.Language != protocol.Java || s.readsLiteTopics(ctx, group) {
		return route
	}

	all := slices.Clone(route.Brokers)
	layout, _ := topicattr.ParseLayout(route.FixedLayout) // the NameServer has validated it
	for name, queues := range layout {
		if slices.ContainsFunc(route.Brokers, func(b client.RouteBroker) bool { return b.Name == name }) {
			continue
		}
		all = append(all, client.RouteBroker{
			Name:        name,
			ReadQueues:  queues,
			WriteQueues: queues,
			Perm:        protocol.PermRead | protocol.PermWrite,
		})
	}
	slices.SortFunc(all, func(a, b client.RouteBroker) int { return strings.Compare(a.Name, b.Name) })
	return &client.Route{Topic: route.Topic, Brokers: all}
}

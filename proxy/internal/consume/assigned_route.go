package consume

import (
	"context"
	"slices"
	"strings"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// AbsenceMax is how long a broker group stays assigned while the route lacks it. After that it is taken to be down, or
// to have lost the topic.
const AbsenceMax = 3 * brokers.RouteAge

// partialRoutes remembers since when the route of each topic lacks a broker group. It is safe for concurrent use.
type partialRoutes struct{ since *lru.Cache[string, time.Time] }

func newPartialRoutes() partialRoutes {
	since, _ := lru.New[string, time.Time](brokers.SettingsMax)
	return partialRoutes{since}
}

// note records the state of a topic's route, and reports whether it has become partial within AbsenceMax.
func (p partialRoutes) note(topic string, isPartial bool) (isRecent bool) {
	if !isPartial {
		p.since.Remove(topic)
		return false
	}
	since, isKnown, _ := p.since.PeekOrAdd(topic, time.Now())
	return !isKnown || time.Since(since) < AbsenceMax
}

// AssignedRoute returns the route from which a push consumer's assignments are made.
//
// A NameServer lacks broker groups just after a partition or a restart, which is also when answers get lost. A client
// that drops an assignment never repeats its last attempt, so ordered messages would wait for their leases. It
// therefore keeps all broker groups of a fixed layout for AbsenceMax. This is limited to the client for Java, whose
// receives do not wait for each other while a broker group is down.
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
	if !s.service.partial.note(route.Topic, len(all) > len(route.Brokers)) {
		return route
	}

	slices.SortFunc(all, func(a, b client.RouteBroker) int { return strings.Compare(a.Name, b.Name) })
	return &client.Route{Topic: route.Topic, Brokers: all}
}

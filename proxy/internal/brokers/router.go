package brokers

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// AnyQueue is the id that stands for all queues of a broker.
const AnyQueue = -1

// Router looks up and caches the routes of topics.
type Router struct {
	Client *client.Client
}

// RouteFor validates a route request, and returns the route of its topic. It checks a cached route that is older than
// RouteAge.
func (rt *Router) RouteFor(ctx context.Context, topic *pb.Resource, endpoints *pb.Endpoints) (*client.Route, error) {
	if err := convert.CheckTopic(topic); err != nil {
		return nil, err
	}
	if len(endpoints.GetAddresses()) == 0 {
		return nil, convert.Refuse(pb.Code_ILLEGAL_ACCESS_POINT, "the request does not say which address the client was given")
	}
	route, err := rt.Route(ctx, topic.GetName())
	isFresh := err == nil && time.Since(route.Fetched) < RouteAge
	hasFailed := err != nil && !errors.Is(err, client.ErrNoRoute)
	if isFresh || hasFailed {
		return route, err
	}
	rt.refreshRoutes(ctx, topic.GetName(), message.AutoCreateKey)
	return rt.Route(ctx, topic.GetName())
}

const (
	// RouteAge is the age at which a cached route is checked before a client gets it. Clients ask every 30 s, so they
	// learn of a deleted topic.
	RouteAge = 10 * time.Second
	// RefreshMax bounds that check. While no NameServer answers, the cached route is used.
	RefreshMax = 500 * time.Millisecond
)

// refreshRoutes asks for routes now, and forgets those of topics that no longer exist, which the cache would keep for
// ever.
func (rt *Router) refreshRoutes(ctx context.Context, topics ...string) {
	ctx, cancel := context.WithTimeout(ctx, RefreshMax)
	defer cancel()
	for _, topic := range topics {
		if _, err := rt.Client.RefreshRoute(ctx, topic); errors.Is(err, client.ErrNoRoute) && rt.wasDeleted(ctx, topic) {
			rt.Client.ForgetRoute(topic)
		}
	}
}

// wasDeleted reports whether a topic with a cached route, which the NameServer does not know, is gone. That is certain
// only if the NameServer knows a leader of each broker group in the route. Otherwise the topic may still exist, and a
// send would create it a second time in another group.
func (rt *Router) wasDeleted(ctx context.Context, topic string) bool {
	cached, err := rt.Client.Route(ctx, topic)
	if err != nil {
		return false
	}
	registered, err := rt.Client.Admin().Cluster(ctx, "")
	if err != nil {
		return false
	}
	for i := range cached.Brokers {
		if !slices.ContainsFunc(registered, func(b client.ClusterBroker) bool { return b.Name == cached.Brokers[i].Name && b.Leader() != "" }) {
			return false
		}
	}
	return true
}

// readyWait is how long a request for a route waits for a NameServer that has just started: its brokers come within
// some hundred milliseconds. Then the request fails, and the client repeats it.
const readyWait = 2 * time.Second

// Route returns the topic's route, or the one that automatic creation would give it.
func (rt *Router) Route(ctx context.Context, topic string) (route *client.Route, err error) {
	began := time.Now()
	if route, err = rt.Client.SendRoute(ctx, topic, TopicQueuesMax); !HasRemark(err, protocol.RemarkNotReady) {
		return route, err // nearly always from the cache, so no timer is set
	}
	patience, cancel := context.WithDeadline(ctx, began.Add(readyWait))
	defer cancel()
	_ = wait.Until(patience, func() bool {
		route, err = rt.Client.SendRoute(ctx, topic, TopicQueuesMax)
		return !HasRemark(err, protocol.RemarkNotReady)
	})
	return route, err
}

// HasRemark reports whether err is a server's refusal with this remark.
func HasRemark(err error, remark string) bool {
	answer, ok := errors.AsType[*client.ResponseError](err)
	return ok && answer.Remark == remark
}

// TopicQueuesMax limits the queues of an automatically created topic, as with stock producers of RocketMQ 4.
const TopicQueuesMax = 4

// BrokersOf returns the sorted names of the broker groups that have one of the topics.
func (rt *Router) BrokersOf(ctx context.Context, topics []string) []string {
	brokers := map[string]bool{}
	for _, topic := range topics {
		route, err := rt.Route(ctx, topic)
		if err != nil {
			continue
		}
		for i := range route.Brokers {
			brokers[route.Brokers[i].Name] = true
		}
	}
	return slices.Sorted(maps.Keys(brokers))
}

// Readable returns the broker groups from which a topic can be read, at least one.
func (rt *Router) Readable(ctx context.Context, topic string) ([]string, error) {
	route, err := rt.Route(ctx, topic)
	if err != nil {
		return nil, err
	}
	return ReadableIn(route, "")
}

// ReadableIn is Readable for a given route. The named broker group comes first if it is readable: clients make names up
// when theirs has gone.
func ReadableIn(route *client.Route, named string) ([]string, error) {
	var brokers []string
	for i := range route.Brokers {
		if b := &route.Brokers[i]; b.Perm&protocol.PermRead != 0 && b.ReadQueues > 0 {
			brokers = append(brokers, b.Name)
		}
	}
	if len(brokers) == 0 {
		return nil, convert.Refuse(pb.Code_FORBIDDEN, "topic %s has no readable queue", route.Topic)
	}
	first := max(slices.Index(brokers, named), 0)
	return slices.Concat(brokers[first:], brokers[:first]), nil
}

// HomeOf returns the broker group that gets the messages of a lite topic, or "" if the parent topic has no write queue.
func HomeOf(route *client.Route, liteTopic string) string {
	home, _ := route.QueueOf(client.Key{LiteTopic: liteTopic})
	return home.Broker
}

package bench

import (
	"context"
	"slices"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// path is one way to a queue: through the leader of its broker group, or through a follower alias.
type path struct {
	queue  int // index in links.queues
	broker int // index in streams.brokers
}

// masters maps the broker names of a topic's route to their addresses with broker id 0.
type masters map[string]string

// fetchMasters returns the masters of the topic's route. With Settings.Aliases they include the follower aliases, which
// package client leaves out. Otherwise the route may come from the client's cache, unless fresh is set.
func (s *streams) fetchMasters(ctx context.Context, fresh bool) (masters, error) {
	c, found := s.links.clients[0], masters{}
	if s.settings.Aliases {
		resp, err := s.links.routes.InvokeNameServer(ctx, protocol.CodeGetRouteInfoByTopic,
			&protocol.RouteHeader{Topic: s.settings.Topic, AcceptStandardJSONOnly: true}, nil)
		if err != nil {
			return nil, routeError(err)
		}
		var route protocol.TopicRouteData
		if err := route.Decode(resp.Body); err != nil {
			return nil, err
		}
		for _, b := range route.BrokerDatas {
			if addr, ok := b.BrokerAddrs[0]; ok {
				found[b.BrokerName] = addr
			}
		}
		return found, nil
	}

	ask := c.Route
	if fresh {
		ask = c.RefreshRoute
	}
	route, err := ask(ctx, s.settings.Topic)
	if err != nil {
		return nil, routeError(err)
	}

	for _, name := range s.brokers {
		if addr, ok := route.Leader(name); ok {
			found[name] = addr
		}
	}
	return found, nil
}

// addPaths adds the paths through one broker name to the queues of its broker group.
func (s *streams) addPaths(name string) {
	for i, q := range s.links.queues {
		if q.Broker != protocol.GroupOf(name) {
			continue
		}
		if !slices.Contains(s.brokers, name) {
			s.brokers = append(s.brokers, name)
		}
		s.paths = append(s.paths, path{queue: i, broker: len(s.brokers) - 1})
	}
}

// findPaths lists the paths in the order in which a stock producer takes them: by broker name, then by queue.
func (s *streams) findPaths(ctx context.Context) error {
	var names []string
	for _, q := range s.links.queues {
		names = append(names, q.Broker)
	}
	if s.settings.Aliases {
		all, err := s.fetchMasters(ctx, true)
		if err != nil {
			return err
		}
		for name := range all {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		s.addPaths(name)
	}
	return nil
}

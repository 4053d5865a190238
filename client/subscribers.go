package client

import (
	"context"
	"fmt"
	"slices"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// subscribers returns the body of a request that extends a topic to another broker group: the consumer groups that
// subscribe to the topic anywhere. Without them, a consumer group that is stopped would count as new there, and start
// at the end of the queues. The body is nil if the plan extends nothing, or if there are no subscribers.
func subscribers(ctx context.Context, c *Client, topic string, plan []TopicChanged) ([]byte, error) {
	var sources []string
	for i := range plan {
		if plan[i].Was != nil {
			sources = append(sources, plan[i].Addr)
		}
	}
	if len(sources) == len(plan) {
		return nil, nil
	}

	// The plan may cover only some broker groups. A caller that names brokers by address need not have a NameServer.
	if resp, err := c.InvokeNameServer(ctx, protocol.CodeGetRouteInfoByTopic, routeRequest(topic), nil); err == nil {
		route, err := decodeRoute(topic, resp.Body)
		if err != nil {
			return nil, err
		}
		for _, b := range route.Brokers {
			if addr := b.Addrs[leaderID]; addr != "" && !slices.ContainsFunc(plan, func(t TopicChanged) bool { return t.Addr == addr }) {
				c.noteLeader(b.Name, addr)
				sources = append(sources, addr)
			}
		}
	}

	var all []string
	for _, addr := range sources {
		var part protocol.GroupList
		resp, err := c.Invoke(ctx, addr, protocol.CodeQueryTopicConsumeByWho, withSubscribers{&protocol.TopicHeader{Topic: topic}}, nil)
		if err == nil {
			err = part.Decode(resp.Body)
		}
		if err != nil && !IsCode(err, protocol.TopicNotExist) {
			return nil, fmt.Errorf("consumer groups of topic %s at %s: %w", topic, addr, err)
		}
		all = append(all, part.GroupList...)
	}
	if len(all) == 0 {
		return nil, nil
	}

	slices.Sort(all)
	return protocol.GroupList{GroupList: slices.Compact(all)}.Encode(), nil
}

// withSubscribers adds protocol.SubscribersField to a header. RocketMQ and older releases ignore it: they list all
// consumer groups that have offsets or are connected, and record none.
type withSubscribers struct{ protocol.Header }

func (h withSubscribers) AppendFields(dst protocol.Fields) protocol.Fields {
	return h.Header.AppendFields(dst).Set(protocol.SubscribersField, "true")
}

package mqadmin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/lightadmin"
	"github.com/raftmq/raftmq/remoting/message"
)

// source reads the queues of the topic -t in one broker group.
type source struct {
	admin.QueueIndex
	pull func(context.Context, client.PullRequest) (client.PullResult, error)
}

// topicSource reads a topic that has a route.
func (c *call) topicSource(group string) source {
	consumer := c.client.NewPullConsumer(group)
	return source{c.client, func(ctx context.Context, r client.PullRequest) (client.PullResult, error) {
		return pullStored(ctx, consumer, r)
	}}
}

// sourceOf reads q. If routeTopic is another topic, q is a light queue, which has no route of its own.
func (c *call) sourceOf(ctx context.Context, q client.Queue, routeTopic string) (source, error) {
	if routeTopic == q.Topic {
		return c.topicSource(message.ToolsConsumerGroup), nil
	}
	route, err := c.client.Route(ctx, routeTopic)
	if err != nil {
		return source{}, err
	}
	addr, ok := route.Replica(q.Broker, 0)
	if !ok || q.ID != 0 {
		return source{}, fmt.Errorf("light queue %s of topic %s has no queue %d on %s", q.Topic, routeTopic, q.ID, q.Broker)
	}
	reader := lightadmin.Reader{Leader: admin.LeaderAt(c.client, addr)}
	return source{reader, func(ctx context.Context, r client.PullRequest) (got client.PullResult, err error) {
		got.Messages, got.Next, err = reader.Pull(ctx, q.Topic, r.Offset)
		got.Messages = slices.DeleteFunc(got.Messages, func(m *message.Message) bool { return !hasTag(m, r.Tags) })
		for _, m := range got.Messages {
			_ = client.Decompress(m) // the body then stays as it is stored
		}
		return got, err
	}}, nil
}

// hasTag reports whether a message passes an expression such as "a || b".
func hasTag(m *message.Message, expression string) bool {
	tag, _ := message.Property(m.Properties, message.PropertyTags)
	return expression == "" || expression == "*" ||
		slices.ContainsFunc(strings.Split(expression, "||"), func(wanted string) bool { return strings.TrimSpace(wanted) == tag })
}

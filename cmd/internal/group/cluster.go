package group

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// atOnce is how many requests are under way at a time.
const atOnce = 16

// cluster answers questions about consumer groups.
type cluster struct {
	client *client.Client
	admin  *client.Admin
	reader *client.PullConsumer
}

func newCluster(c *client.Client) *cluster {
	return &cluster{client: c, admin: c.Admin(), reader: c.NewPullConsumer(message.ToolsConsumerGroup)}
}

// runningWait is how long a consumer may take to send its running info. Some clients never do.
const runningWait = 2 * time.Second

// running returns the running info of a consumer group's clients, by client id. Those that do not answer are left out.
func (c *cluster) running(ctx context.Context, group string, clients []protocol.Connection) map[string]client.Running {
	ctx, cancel := command.WithTimeout(ctx, runningWait)
	defer cancel()
	var mu sync.Mutex
	said := map[string]client.Running{}
	var g errgroup.Group
	g.SetLimit(atOnce)
	for _, connected := range clients {
		g.Go(func() error {
			r, err := c.admin.Running(ctx, group, connected.ClientID)
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				said[connected.ClientID] = r
			}
			return nil
		})
	}
	g.Wait()
	return said
}

// held returns the number of messages in a topic, or 0 if the topic does not exist.
func (c *cluster) held(ctx context.Context, topic string) (n int64, err error) {
	stats, err := c.admin.TopicStats(ctx, topic)
	if client.IsCode(err, protocol.TopicNotExist) {
		return 0, nil
	}
	for _, q := range stats {
		n += int64(q.Bounds.Max - q.Bounds.Min)
	}
	return n, err
}

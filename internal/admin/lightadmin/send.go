package lightadmin

import (
	"context"
	"fmt"
	"strconv"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/admin/placement"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// HomeQueue returns the queue of a parent topic to which the gRPC proxy sends the messages of a lite topic. Like the
// proxy, it first gives the parent topic a fixed layout if it has none.
func HomeQueue(ctx context.Context, c *client.Client, parent, liteTopic string) (home client.Queue, err error) {
	if _, err := c.Route(ctx, parent); err != nil {
		return home, err
	}

	attempt := 0
	err = client.Insist(ctx, func() error {
		route, err := c.RefreshRoute(ctx, parent)
		if err != nil {
			return err
		}
		if route.FixedLayout != "" {
			home, _ = route.QueueOf(client.Key{LiteTopic: liteTopic})
			return nil
		}

		attempt++
		if len(route.Brokers) > 0 {
			leader := admin.RegisteredLeader(c, "", route.Brokers[attempt%len(route.Brokers)].Name)
			header := admin.WithField{
				Header: &protocol.TopicHeader{Topic: parent},
				Key:    placement.FieldBrokerGroups,
				Value:  strconv.Itoa(len(route.Brokers)),
			}
			if _, err := leader.Invoke(ctx, placement.CodeFixLayout, header, nil); err != nil {
				return err
			}
		}
		return fmt.Errorf("topic %s has no fixed layout yet, which lite topics need; it may be being resized", parent)
	})
	return home, err
}

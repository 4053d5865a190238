package bench

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// lockEvery is how often a queue is locked again; stock clients do it as often.
const lockEvery = 20 * time.Second

// order has the locks of the queues that are read in order. All are one client's, whichever worker reads.
type order struct {
	client *client.Client
	group  string

	mu   sync.Mutex
	held map[client.Queue]time.Time // when it was locked last
}

func newOrder(r *running) *order {
	return &order{client: r.links.clients[0], group: r.settings.Group, held: map[client.Queue]time.Time{}}
}

// hold locks a queue, unless it was locked lately.
func (o *order) hold(ctx context.Context, q client.Queue) error {
	o.mu.Lock()
	since, held := o.held[q]
	o.mu.Unlock()
	if held && time.Since(since) < lockEvery {
		return nil
	}
	asked := time.Now()
	body, err := o.ask(ctx, protocol.CodeLockBatchMQ, q)
	if err != nil {
		return err
	}
	var got protocol.LockBatchResponse
	if err := got.Decode(body); err != nil {
		return err
	}
	if len(got.LockOKMQSet) == 0 {
		return fmt.Errorf("another client of group %s has locked queue %d", o.group, q.ID)
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.held[q] = asked
	return nil
}

// done stores how far the group is. Pulls have stored all but the last step.
func (o *order) done(ctx context.Context, q client.Queue, at offset.Queue) {
	o.client.CommitOffset(ctx, o.group, q, at)
}

// release frees all queues, for the next client of the group.
func (o *order) release(ctx context.Context) {
	for q := range o.held {
		o.ask(ctx, protocol.CodeUnlockBatchMQ, q) // if it fails, the lease ends by itself
	}
}

func (o *order) ask(ctx context.Context, code int32, q client.Queue) ([]byte, error) {
	route, err := o.client.Route(ctx, q.Topic)
	if err != nil {
		return nil, err
	}
	addr, ok := route.Leader(q.Broker)
	if !ok {
		o.client.ForgetRoute(q.Topic)
		return nil, fmt.Errorf("%w: broker %s has no leader", client.ErrNoRoute, q.Broker)
	}
	request := protocol.LockBatchRequest{
		ClientID:      o.client.ID(),
		ConsumerGroup: o.group,
		MQSet:         []protocol.MessageQueue{{Topic: q.Topic, BrokerName: q.Broker, QueueID: q.ID}},
	}
	resp, err := o.client.Invoke(ctx, addr, code, nil, request.Encode())
	if err != nil {
		o.client.ForgetRoute(q.Topic)
		return nil, err
	}
	return resp.Body, nil
}

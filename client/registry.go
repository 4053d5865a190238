package client

import (
	"fmt"
	"sync"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// consumerRegistry has the running push consumers of a client, so that a broker's notification reaches the consumer of
// its consumer group.
type consumerRegistry struct {
	mu        sync.Mutex
	rebalance map[string]func() // by consumer group; starts a rebalance at once
}

func (c *consumerRegistry) add(group string, rebalance func()) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rebalance[group] != nil {
		return fmt.Errorf("this client already consumes for consumer group %s", group)
	}
	c.rebalance[group] = rebalance
	return nil
}

func (c *consumerRegistry) remove(group string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.rebalance, group)
}

// serve answers requests that brokers send us. Code 40 makes a group's consumer rebalance at once.
func (c *consumerRegistry) serve(r *remoting.Request) {
	if r.Code != protocol.CodeNotifyConsumerIDsChanged {
		r.ReplyCode(protocol.RequestCodeNotSupported, fmt.Sprintf(" request type %d not supported", r.Code))
		return
	}
	group, _ := r.Ext.Get("consumerGroup")
	c.mu.Lock()
	rebalance := c.rebalance[group]
	c.mu.Unlock()
	if rebalance != nil {
		rebalance()
	}
	r.ReplyCode(protocol.Success, "")
}

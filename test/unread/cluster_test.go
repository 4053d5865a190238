package unread

import (
	"slices"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	topic     = "orders"
	consumers = "billing"
)

// cluster has a topic with four queues, to which consumers has subscribed. Its broker group g lacks the catalog.
type cluster struct {
	*simcluster.Cluster
	g        *simcluster.Group
	last     client.Queue
	producer *client.Producer
}

func simulate(t *testing.T, test func(c *cluster)) {
	if testing.Short() {
		t.Skip("starts a cluster")
	}
	simcluster.Run(t, simcluster.Options{Layout: simcluster.Separate(1, 3), NameServers: 1}, func(sim *simcluster.Cluster) {
		sim.Start()
		c := &cluster{Cluster: sim, g: sim.Groups[1], producer: sim.Client.NewProducer(client.ProducerOptions{Retries: -1})}
		c.last = client.Queue{Topic: topic, Broker: c.g.Name, ID: 3}
		c.createTopic(client.TopicSpec{Name: topic, ReadQueues: 4})
		c.subscribe(consumers, c.last)
		test(c)
	})
}

func (c *cluster) createTopic(t client.TopicSpec) {
	c.Retry(func() error { return c.Client.Admin().CreateTopicAt(c.Ctx, c.g.Leader().Address, t) })
}

func (c *cluster) subscribe(group string, q client.Queue) {
	c.Retry(func() error {
		return c.Client.Admin().CreateGroup(c.Ctx, simcluster.Name, protocol.SubscriptionGroupConfig{GroupName: group, ConsumeEnable: true})
	})
	c.Retry(func() error { return c.Client.CommitOffset(c.Ctx, group, q, 0) })
}

func (c *cluster) send() error {
	_, err := c.producer.SendTo(c.Ctx, c.last, &client.Message{Topic: topic, Body: []byte("order")})
	return err
}

// fields is a header with any extFields.
type fields map[string]string

func (f fields) Decode(protocol.Fields) error { return nil }

func (f fields) AppendFields(dst protocol.Fields) protocol.Fields {
	for key, value := range f {
		dst = dst.Set(key, value)
	}
	return dst
}

func (c *cluster) ask(m *simcluster.Member, code int32, header fields, body string) error {
	_, err := c.Client.Invoke(c.Ctx, m.Address, code, header, []byte(body))
	return err
}

func (c *cluster) events(kind string) []*state.Event {
	c.Pass(2 * time.Second)
	return slices.DeleteFunc(slices.Clone(c.g.State().Events(0)), func(e *state.Event) bool { return e.Kind != kind })
}

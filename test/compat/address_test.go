package compat

import (
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// balancer is a TCP balancer: each connection goes to the next member that takes it.
type balancer struct {
	ln   net.Listener
	to   []string // set before the first connection comes
	next int
}

func newBalancer(t *testing.T, addr string) *balancer {
	t.Helper()
	ln, err := net.Listen("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { ln.Close() })
	return &balancer{ln: ln}
}

func (b *balancer) addr() string { return b.ln.Addr().String() }

// run takes connections until the listener is closed.
func (b *balancer) run() {
	for {
		client, err := b.ln.Accept()
		if err != nil {
			return
		}
		member := b.dial()
		if member == nil {
			client.Close()
			continue
		}
		for _, way := range [][2]net.Conn{{client, member}, {member, client}} {
			go func() {
				io.Copy(way[0], way[1])
				way[0].Close()
				way[1].Close()
			}()
		}
	}
}

func (b *balancer) dial() net.Conn {
	for range b.to {
		b.next = (b.next + 1) % len(b.to)
		if conn, err := net.DialTimeout("tcp", b.to[b.next], settle); err == nil {
			return conn
		}
	}
	return nil
}

// TestOneAddressForTheGroup kills the leader of a group whose members are all behind one balancer, and leaves it dead:
// no send fails, nothing is lost, and consumers keep their queues. Those whose connection broke are not waited for: a
// pull of the Go client notices that after 30 s (docs/failover.md).
func TestOneAddressForTheGroup(t *testing.T) {
	t.Parallel()
	c := newOwnCluster(t, clusterOptions{balanced: true, raftTimeout: failOverTimeout})
	topic, group, p := c.newTopic(t, 8), unique(t, "g"), c.newProducer(t)
	consumers := []*sink{{}, {}, {}}
	members := make([]atomic.Int64, len(consumers)) // the size of the consumer group in each consumer's latest rebalance
	for i, s := range consumers {
		allocate := func(group, self string, queues []*primitive.MessageQueue, clients []string) []*primitive.MessageQueue {
			if len(queues) > 0 && queues[0].Topic == topic {
				members[i].Store(int64(len(clients)))
			}
			return consumer.AllocateByAveragely(group, self, queues, clients)
		}
		c.startConsumer(t, group, topic, "*", s, fromFirst(), consumer.WithStrategy(allocate))
	}
	eventually(t, catchUp, func() error { // until then two consumers may read one queue
		for i := range members {
			if n := members[i].Load(); n != int64(len(consumers)) {
				return fmt.Errorf("consumer %d shares the queues among %d consumers", i, n)
			}
		}
		return nil
	})
	// owners are the consumers that got messages of a queue.
	owners := func() map[primitive.MessageQueue][]int {
		all := map[primitive.MessageQueue][]int{}
		for i, s := range consumers {
			for queue := range s.queues() {
				all[queue] = append(all[queue], i)
			}
		}
		return all
	}
	divided := func() error {
		now := owners()
		for queue, by := range now {
			if len(by) > 1 {
				return fmt.Errorf("queue %d belongs to consumers %v", queue.QueueId, by)
			}
		}
		for _, s := range consumers {
			if n := len(s.queues()); n < 2 || len(now) != 8 {
				return fmt.Errorf("queues are shared as %v", now)
			}
		}
		return nil
	}
	c.probe(t, topic, divided, func() {
		for _, s := range consumers {
			s.forget()
		}
	})

	var acked []string
	failed := 0
	for n := range 300 {
		if n == 80 {
			c.kill(c.node(0))
		}
		body := fmt.Sprint("m", len(acked)+failed)
		if _, err := p.SendSync(t.Context(), primitive.NewMessage(topic, []byte(body))); err != nil {
			failed++
			continue
		}
		acked = append(acked, body)
		<-time.After(10 * time.Millisecond)
	}
	if failed > 0 {
		t.Errorf("%d of %d sends failed", failed, len(acked)+failed)
	}
	for queue, by := range owners() {
		if len(by) > 1 {
			t.Errorf("queue %d went from hand to hand: consumers %v", queue.QueueId, by)
		}
	}
	late := &sink{}
	c.startConsumer(t, unique(t, "late"), topic, "*", late, fromFirst())
	eventually(t, catchUp, func() error {
		got := map[string]bool{}
		for _, d := range late.deliveries() {
			got[d.body] = true
		}
		for _, body := range acked {
			if !got[body] {
				return fmt.Errorf("%s was acknowledged and is not delivered", body)
			}
		}
		return nil
	})
}

package fulldisk

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

const (
	mib       = 1 << 20
	reserve   = mib
	freeMin   = 3 * mib
	interval  = 512 << 10
	bodyBytes = 32 << 10
	topic     = "orders"
	consumers = "billing"
)

// cluster has one queue of topic in each broker group, to which consumers has subscribed.
type cluster struct {
	*simcluster.Cluster
	producer *client.Producer
	acked    map[*simcluster.Group][]offset.Queue
	// sendPause slows fill down. Without it, a disk may be full before the leader's first check has ended an interval.
	sendPause time.Duration

	// The configuration at the next start or reload.
	keepUnread     bool
	freeMin        int64
	retentionBytes int64
}

func simulate(t *testing.T, o simcluster.Options, test func(c *cluster)) {
	if testing.Short() {
		t.Skip("fills disks for virtual minutes")
	}
	race.SkipSlow(t)
	o.NameServers = 1
	simcluster.Run(t, o, func(sim *simcluster.Cluster) {
		c := &cluster{Cluster: sim, acked: map[*simcluster.Group][]offset.Queue{}, keepUnread: true, freeMin: freeMin}
		c.Configure = func(o *broker.Options) {
			o.KeepUnread = c.keepUnread
			o.DiskFreeMin, o.RetentionBytes, o.BoundaryBytes, o.Raft.ReserveBytes = c.freeMin, c.retentionBytes, interval, reserve
		}
		test(c)
	})
}

// start starts the nodes on disks of the given sizes in MiB, with authentication on. Node i leads broker group i.
func (c *cluster) start(sizes ...int64) {
	for i, size := range sizes {
		c.Nodes[i].SetDiskBytes(size * mib)
	}
	c.Start()
	c.EnableAuthentication("admin", "a long password")
	c.producer = c.Client.NewProducer(client.ProducerOptions{Retries: -1})
	c.Retry(func() error {
		return c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, client.TopicSpec{Name: topic, ReadQueues: 1})
	})
	c.createGroup(consumers)
	for i, g := range c.Groups {
		g.TransferLeadership(g.Members[i%len(g.Members)])
		c.Retry(func() error { return c.Client.CommitOffset(c.Ctx, consumers, queueOf(g), 0) })
	}
}

// asEarlierRelease makes the nodes write long intervals and segments, and set no room aside for unread messages. The
// result restarts them as they were configured before.
func (c *cluster) asEarlierRelease() (upgrade func()) {
	present := c.Configure
	c.configure(func(o *broker.Options) {
		o.DiskFreeMin, o.BoundaryBytes, o.Raft.SegmentBytes = 0, max(o.BoundaryBytes, 2*interval), mib
	})
	return func() {
		c.T.Log("the nodes are upgraded")
		c.Configure = present
		for _, n := range c.Nodes {
			n.Crash()
			n.Boot()
			c.Pass(10 * time.Second)
		}
	}
}

func (c *cluster) createGroup(name string) {
	c.Retry(func() error {
		return c.Client.Admin().CreateGroup(c.Ctx, simcluster.Name, protocol.SubscriptionGroupConfig{GroupName: name, ConsumeEnable: true})
	})
}

func queueOf(g *simcluster.Group) client.Queue { return client.Queue{Topic: topic, Broker: g.Name} }

func isDiskFull(err error) bool { return err != nil && strings.Contains(err.Error(), "disk full") }

func (c *cluster) send(g *simcluster.Group, delayLevel int) error {
	result, err := c.producer.SendTo(c.Ctx, queueOf(g), &client.Message{Topic: topic, Body: make([]byte, bodyBytes), DelayLevel: delayLevel})
	if err == nil {
		c.acked[g] = append(c.acked[g], result.QueueOffset)
	}
	return err
}

// sendBytes sends about size bytes to a broker group.
func (c *cluster) sendBytes(g *simcluster.Group, size int) {
	for range size / bodyBytes {
		c.Retry(func() error { return c.send(g, 0) })
	}
}

// sendIntervals sends one interval a second, so that each ends in a snapshot point.
func (c *cluster) sendIntervals(g *simcluster.Group, count int) {
	for range count {
		c.sendBytes(g, interval)
		c.Pass(time.Second)
	}
}

// fill sends until no broker group has accepted a message for 20 s, and returns the last error of each.
func (c *cluster) fill(delayLevel int) []error {
	last := make([]error, len(c.Groups))
	for accepted := time.Now(); time.Since(accepted) < 20*time.Second; {
		pause := time.Second
		for i, g := range c.Groups {
			if last[i] = c.send(g, delayLevel); last[i] == nil {
				accepted, pause = time.Now(), c.sendPause
			}
			if len(c.acked[g]) > 100*mib/bodyBytes {
				c.T.Fatalf("%s accepts more than any disk holds", g.Name)
			}
		}
		c.Pass(pause)
	}
	return last
}

// busyConsumers has a long name, so that its commits fill the reserve quickly.
var busyConsumers = strings.Repeat("g", 120)

// floodCommits commits the end of each queue for busyConsumers until that fails, and returns the last error.
func (c *cluster) floodCommits() error {
	var last atomic.Pointer[error]
	var all sync.WaitGroup
	for _, g := range c.Groups {
		end := offset.Queue(len(c.acked[g]))
		for n := range 64 {
			all.Go(func() {
				for i := n; ; i++ {
					if err := c.Client.CommitOffset(c.Ctx, busyConsumers, queueOf(g), end-offset.Queue(i%2)); err != nil {
						last.Store(&err)
						return
					}
				}
			})
		}
	}
	all.Wait()
	return *last.Load()
}

// read fails the test unless every acknowledged message can be read. With commit, consumers commits as it reads.
func (c *cluster) read(g *simcluster.Group, commit bool) {
	c.T.Helper()
	puller, next := c.Client.NewPullConsumer(consumers), offset.Queue(0)
	for acked := c.acked[g]; len(acked) > 0 && next <= acked[len(acked)-1]; {
		var result client.PullResult
		c.Retry(func() (err error) {
			request := client.NewPullRequest(queueOf(g), next)
			request.LeaderOnly = true
			if result, err = puller.Pull(c.Ctx, request); err == nil && (len(result.Messages) == 0 || result.Messages[0].QueueOffset != next) {
				return fmt.Errorf("message %d of %s is missing: %v, %v", next, g.Name, result.Status, result.Bounds)
			}
			return err
		})
		next = result.Next
		if commit {
			c.Retry(func() error { return c.Client.CommitOffset(c.Ctx, consumers, queueOf(g), next) })
		}
	}
}

// awaitRecovery waits until every broker group accepts a send, and all its members have that.
func (c *cluster) awaitRecovery() {
	c.T.Helper()
	for _, g := range c.Groups {
		c.Retry(func() error { return c.send(g, 0) })
		applied := g.State().Applied()
		for _, m := range g.Members {
			c.Until(func() string {
				s := m.Broker().Status().Raft
				return simcluster.Unless(s.AppliedIndex >= applied, "%s has applied %d of %d; %d bytes are free", m, s.AppliedIndex, applied, m.Node.FreeBytes())
			})
		}
	}
}

// removedBytes returns how much log each broker group has removed.
func (c *cluster) removedBytes() (each []int64, total int64) {
	for _, g := range c.Groups {
		first := int64(g.Leader().Broker().Status().Raft.FirstPosition)
		each, total = append(each, first), total+first
	}
	return each, total
}

// leaveFree shrinks a node's disk, as if other files had grown.
func (c *cluster) leaveFree(n *simcluster.Node, size int64) {
	total, free, err := n.Disk.Usage(simcluster.DataDir)
	c.Must(err)
	n.SetDiskBytes(total - free + size)
}

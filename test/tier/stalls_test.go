package tier

import (
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A message that cannot be read must neither stall nor falsify the reads of others.

// threeArchivedIntervals returns a queue that has two messages in each of three intervals, which are only in the
// archive.
func (g *group) threeArchivedIntervals() client.Queue {
	g.start()
	q := queue("orders", 0)
	g.putTopic(q.Topic, 1, "")
	for range 3 {
		g.archiveAll()
		g.send(q, 2, 100)
	}
	g.evictAll()
	return q
}

// deleteIndex deletes the index of the i-th archived interval, and returns its name.
func (g *group) deleteIndex(i int) string {
	archive := g.state().Archive()
	name := archive.Name.IndexName(archive.Intervals[i].Upload)
	g.must(g.store.Delete(g.ctx, name))
	return name
}

// Every search for an offset begins at the interval in the middle. Java clients pause for 3 s after an error, by when
// the cache has forgotten the damage.
func TestLostIndexDoesNotHideTheOtherIntervals(t *testing.T) {
	simulate(t, 1, func(g *group) {
		q := g.threeArchivedIntervals()
		name := g.deleteIndex(1)
		for _, at := range []offset.Queue{0, 4, 0, 4, 0} {
			if resp := g.leader().ask(protocol.CodePullMessage, pullHeader(q, at, "*")); resp.Code != protocol.Success || g.nextOffset(resp) != at+2 {
				g.t.Fatalf("pull at %d: %d %s", at, resp.Code, resp.Remark)
			}
			g.run(3 * time.Second)
		}
		_, err := g.pull(q, 2)
		g.refused(err, name)
	})
}

// A client that uses a follower alias, or one address for all members, reaches the same follower whatever broker id it
// is sent to.
func TestFollowerPassesOverMessagesThatWereGivenUp(t *testing.T) {
	simulate(t, 3, func(g *group) {
		g.configure = func(o *broker.Options) { o.FollowerReads = true }
		q := g.threeArchivedIntervals()
		g.must(g.tierAdmin().Skip(g.ctx, g.deleteIndex(1)))
		g.checkMessages(q, append(g.sent[q][:2:2], g.sent[q][4:]...))
		g.run(time.Second) // the follower learns of the consumer group
		if resp := g.follower().ask(protocol.CodePullMessage, pullHeader(q, 2, "*")); resp.Code != protocol.PullRetryImmediately || g.nextOffset(resp) != 4 {
			g.t.Fatalf("got %d %q, next offset %d", resp.Code, resp.Remark, g.nextOffset(resp))
		}
	})
}

func TestUnreadableRedeliveryDoesNotStallNewMessages(t *testing.T) {
	for name, fault := range outages {
		for _, cacheBytes := range []int64{0, 1} {
			t.Run(fmt.Sprint(name, ", cache ", cacheBytes), func(t *testing.T) {
				simulate(t, 1, func(g *group) {
					g.configure = func(o *broker.Options) { o.Tier.CacheBytes = cacheBytes }
					g.start()
					q := queue("orders", 0)
					g.putTopic(q.Topic, 1, "")
					g.send(q, 2, 100)
					h := protocol.PopMessageHeader{ConsumerGroup: "poppers", Topic: q.Topic, MaxMsgNums: 1, InvisibleTime: 1000, PollTime: 1000}
					g.popAll(h, g.sent[q], 0)
					g.evictAll()
					g.failReads(fault)
					h.InvisibleTime = 3600_000
					g.send(q, 1, 100)
					g.popAll(h, g.sent[q][2:], 0)

					// The redeliveries get their turn although every pop finds a new message.
					g.store.SetFaults(nil)
					g.until(func() string {
						g.send(q, 1, 100)
						popped := g.decodeAll(g.leader().ask(protocol.CodePopMessage, &h).Body)
						return unless(len(popped) == 1 && popped[0].QueueOffset == 0, "popped %+v", popped)
					})
				})
			})
		}
	}
}

func TestOutageDoesNotMakeOlderMessagesPassForTheNewest(t *testing.T) {
	simulate(t, 1, func(g *group) {
		g.start()
		q := queue("orders", 0)
		g.putTopic(q.Topic, 1, "")
		for range 2 {
			g.archiveAll()
			g.must(g.trySend(q, client.Message{Body: []byte("body"), Keys: []string{"shared"}}))
		}
		g.evictAll()
		newest := fmt.Sprintf("/%020d/", g.state().Archive().Intervals[1].Upload.Boundary)
		g.store.SetFaults(func(r memstore.Request) memstore.Fault {
			if strings.Contains(r.Name, newest) {
				return memstore.Fault{Err: errOutage}
			}
			return memstore.Fault{}
		})
		query := &protocol.QueryMessageHeader{Topic: q.Topic, Key: "shared", MaxNum: 1, EndTimestamp: math.MaxInt64}
		if resp := g.leader().ask(protocol.CodeQueryMessage, query); resp.Code != protocol.ServiceNotAvailable {
			g.t.Fatalf("got %d %q with %d bytes", resp.Code, resp.Remark, len(resp.Body))
		}
	})
}

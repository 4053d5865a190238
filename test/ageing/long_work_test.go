package ageing

import (
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"path"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// runYoung runs a test on a cluster with small segments that has lived for some periods.
func runYoung(t *testing.T, layout simcluster.Layout, periods int, retention time.Duration, test func(c *cluster)) {
	simcluster.Run(t, simcluster.Options{Layout: layout, NameServers: 1}, func(sim *simcluster.Cluster) {
		c := &cluster{Cluster: sim}
		c.Configure = func(o *broker.Options) {
			o.Retention, o.BoundaryBytes, o.Raft.SegmentBytes, o.Raft.TailCacheBytes = retention, 32<<10, 32<<10, 16<<10
		}
		c.found()
		for period := range periods {
			c.live(young + period)
		}
		test(c)
	})
}

// slowReads makes each read of the files below dir take a second, as all reads of a long log together might.
func slowReads(n *simcluster.Node, dir string, reads *atomic.Int64) (remove func()) {
	return n.Disk.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpRead && strings.Contains(op.Path, dir) {
			reads.Add(1)
			time.Sleep(time.Second)
		}
		return nil
	})
}

// Each kind of request that searches the key index comes in a burst that exceeds the workers and their queue. The
// consumer shares a follower with its sender, and so the stream to the leader.
func TestSearchesDelayNoConsumer(t *testing.T) {
	const burst = 400
	runYoung(t, simcluster.Shared(1, 3), 1, time.Hour, func(c *cluster) {
		g := c.Groups[0]
		for _, n := range c.Nodes { // which writes the key index to a file
			n.Stop()
			n.Boot()
			c.Until(g.NotReady)
		}
		leader, follower := g.Leader(), g.Follower()
		handle := base64.URLEncoding.EncodeToString(fmt.Appendf(nil, "v1 orders %s 0 unknown", g.Name))
		cancel := message.SetProperties("", message.KeyValue{Name: message.PropertyTimerDelaySec, Value: "600"},
			message.KeyValue{Name: message.PropertyTimerDeleteKey, Value: "unknown"})
		for _, search := range []struct {
			name   string
			code   int32
			header protocol.Header
		}{
			{"query", protocol.CodeQueryMessage, &protocol.QueryMessageHeader{Topic: "orders", Key: "unknown", MaxNum: 1, EndTimestamp: math.MaxInt64}},
			{"recall", protocol.CodeRecallMessage, &protocol.RecallMessageHeader{Topic: "orders", Handle: handle}},
			{"cancellation", protocol.CodeSendMessage, &protocol.SendMessageHeader{ProducerGroup: "shop", Topic: "orders", Properties: cancel}},
			{"send-back", protocol.CodeConsumerSendMsgBack, &protocol.SendBackHeader{Group: billing, Offset: 1, OriginTopic: "table", OriginMsgID: "unknown"}},
		} {
			var reads, answers atomic.Int64
			restore, searcher := slowReads(leader.Node, "keyindex", &reads), c.NewClient("", "")
			for range burst {
				c.Go(func() {
					_, _ = searcher.Invoke(c.Ctx, follower.Address, search.code, search.header, []byte("x")) // nothing is found
					answers.Add(1)
				})
			}
			c.Pass(200 * time.Millisecond)
			synctest.Wait()
			began := time.Now()
			for code, h := range map[int32]protocol.Header{
				protocol.CodePopMessage:              &protocol.PopMessageHeader{ConsumerGroup: billing, Topic: "jobs", MaxMsgNums: 1, InvisibleTime: 5000},
				protocol.CodeUpdateConsumerOffset:    &protocol.UpdateConsumerOffsetHeader{ConsumerGroup: billing, Topic: "orders", CommitOffset: 1},
				protocol.CodeSearchOffsetByTimestamp: &protocol.SearchOffsetHeader{Topic: "orders"},
			} {
				_, err := c.Client.Invoke(c.Ctx, follower.Address, code, h, nil, protocol.Success, protocol.PollingTimeout, protocol.PullNotFound)
				c.Must(err)
			}
			if took := time.Since(began); took > 200*time.Millisecond || reads.Load() == 0 || answers.Load() > 0 {
				c.T.Errorf("%s: the consumer took %v, with %d searches under way and %d answered", search.name, took, reads.Load(), answers.Load())
			}
			restore()
			c.Until(func() string {
				return simcluster.Unless(answers.Load() == burst, "%d searches are answered", answers.Load())
			})
		}
	})
}

func TestABurstOfQueriesIsAnsweredInFull(t *testing.T) {
	const burst = 400
	runYoung(t, simcluster.Shared(1, 1), 1, time.Hour, func(c *cluster) {
		g, n := c.Groups[0], c.Nodes[0]
		n.Stop() // which writes the key index to a file
		n.Boot()
		c.Until(g.NotReady)
		var reads, answers atomic.Int64
		restore, address := slowReads(n, "keyindex", &reads), g.Leader().Address
		query := &protocol.QueryMessageHeader{Topic: "orders", Key: "unknown", MaxNum: 1, EndTimestamp: math.MaxInt64}
		for range burst {
			c.Go(func() {
				if _, err := c.Client.Invoke(c.Ctx, address, protocol.CodeQueryMessage, query, nil, protocol.QueryNotFound); err == nil {
					answers.Add(1)
				}
			})
		}
		c.Pass(3 * time.Second) // longer than other requests wait for a worker
		restore()
		c.Until(func() string {
			return simcluster.Unless(answers.Load() == burst && reads.Load() > 0, "%d queries are answered", answers.Load())
		})
	})
}

func TestOtherBrokerGroupsServeDuringARebuild(t *testing.T) {
	runYoung(t, simcluster.Shared(2, 1), 2, time.Hour, func(c *cluster) {
		n, catalog, other := c.Nodes[0], c.Groups[0], c.Groups[1]
		dir := path.Join(simcluster.DataDir, catalog.Name)
		n.Stop()
		mark, err := n.Disk.Create(path.Join(dir, "consumequeue.damaged"))
		c.Must(err)
		c.Must(mark.Close())
		progress := func() string { return catalog.Members[0].Broker().Status().Rebuilding }
		restore := slowReads(n, path.Join(dir, "commitlog"), new(atomic.Int64))
		n.Boot()
		c.Until(func() string { return simcluster.Unless(progress() != "", "no rebuild has begun") })
		before := progress()
		c.Until(other.NotReady)
		c.invoke(c.Ctx, c.Client, other, protocol.CodeSendMessage, &protocol.SendMessageHeader{ProducerGroup: "shop", Topic: "jobs"}, 'x')
		c.pop(c.Client, other, billing)
		c.Pass(20 * time.Second)
		if now := progress(); now == "" || now == before {
			c.T.Errorf("the rebuild was at %q, and is at %q", before, now)
		}
		restore()
		c.Until(catalog.NotReady)
	})
}

// A verification that continues at any snapshot gives the report of a whole one, and reads no log before that snapshot.
func TestAVerificationContinuesAtEverySnapshot(t *testing.T) {
	for _, retention := range []time.Duration{time.Hour, 2 * time.Minute} { // without and with the removal of old log
		runYoung(t, simcluster.Shared(1, 1), 8, retention, func(c *cluster) {
			n := c.Nodes[0]
			n.Stop()
			o := n.Members[0].Options()
			var points []state.VerifyPoint
			run := func(v state.Verification) (state.Report, error) { return v.Run(n.Disk, o.Dir, o.RealDir) }
			whole, err := run(state.Verification{Reached: func(p state.VerifyPoint) error { points = append(points, p); return nil }})
			c.Must(err)
			if len(points) < 3 || (whole.Base > 0) != (retention < time.Hour) {
				c.T.Fatalf("%d points in %+v", len(points), whole)
			}
			for _, p := range points {
				var entries int64
				got, err := run(state.Verification{From: p, Progress: func(_, _ int64) error { entries++; return nil }})
				if err != nil || !reflect.DeepEqual(got, whole) || entries != whole.Log.Records-p.Records {
					c.T.Errorf("from snapshot %d, %d entries give\n%+v, %v; want\n%+v", p.Snapshot, entries, got, err, whole)
				}
			}
			stop := errors.New("interrupted")
			if _, err := run(state.Verification{Progress: func(_, _ int64) error { return stop }}); err != stop {
				c.T.Errorf("an interrupted verification returns %v", err)
			}

			n.Boot()
			c.Until(c.Groups[0].NotReady)
			n.Stop()
			_, err = run(state.Verification{From: points[1], Resumed: func() { c.T.Error("a verification continues although the member has run since") }})
			c.Must(err)

			segments, err := n.Disk.List(path.Join(o.Dir, "commitlog"))
			c.Must(err)
			c.Must(n.Disk.FlipBit(path.Join(o.Dir, "commitlog", strings.TrimSuffix(segments[4], ".index")), 8*10_000))
			var last state.VerifyPoint
			_, first := run(state.Verification{Reached: func(p state.VerifyPoint) error { last = p; return nil }})
			if _, again := run(state.Verification{From: last}); first == nil || again == nil || again.Error() != first.Error() {
				c.T.Errorf("damage gives %v, and after an interruption %v", first, again)
			}
		})
	}
}

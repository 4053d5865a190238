package ageing

import (
	"context"
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"runtime"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/historylimit"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

var periods = flag.Int("periods", 100, "number of retention periods")

const (
	retention      = time.Minute
	young          = 10 // periods
	longWait       = 3 * retention
	billing        = "billing" // consumes orders for ever
	ordersOfPeriod = 60
	// historyRecords and historyAge replace the limits on events and on the records of deletions, so that the cluster has
	// reached them while it is young.
	historyRecords = 5
	historyAge     = 3 * retention
)

// size is what the cluster holds at one time.
type size struct {
	heap, newestSnapshots, databaseBytes, fileBytes, files, goroutines int64
}

type cluster struct {
	*simcluster.Cluster
	open []func() // end the transactions that wait long, oldest first
}

// Messages of every kind pass, while clients, topics and consumer groups come and go under ever new names.
func TestNothingGrowsWithAge(t *testing.T) {
	if testing.Short() {
		t.Skip("runs for virtual hours")
	}
	race.SkipSlow(t)
	defer historylimit.Lower(historyRecords, historyAge)()
	o := simcluster.Options{Layout: simcluster.Shared(2, 3), NameServers: 1, RealFiles: true, Deadline: time.Duration(*periods) * 2 * retention}
	simcluster.Run(t, o, func(sim *simcluster.Cluster) {
		c := &cluster{Cluster: sim}
		c.Configure = func(o *broker.Options) {
			o.Retention, o.Raft.SegmentBytes, o.Raft.TailCacheBytes = retention, 32<<10, 16<<10
			o.FS, o.Dir, o.Raft.FS, o.Raft.Dir = vfs.OS(), o.RealDir, vfs.OS(), o.RealDir // a simulated disk would count as heap
		}
		c.found()
		var early size
		for period := 1; period <= *periods; period++ {
			end := time.Now().Add(retention)
			c.live(period)
			c.Pass(time.Until(end))
			if period == young {
				early = c.measure()
			}
		}
		late := c.measure()
		t.Logf("after %d periods: %+v\nafter %d periods: %+v", young, early, *periods, late)
		for name, at := range map[string][2]int64{
			"bytes of heap":                 {early.heap, late.heap},
			"bytes of the newest snapshots": {early.newestSnapshots, late.newestSnapshots},
			"bytes of databases":            {early.databaseBytes, late.databaseBytes},
			"bytes of other files":          {early.fileBytes, late.fileBytes},
			"files":                         {early.files, late.files},
			"goroutines":                    {early.goroutines, late.goroutines},
		} {
			if at[1] > at[0]+at[0]/10 {
				t.Errorf("%d %s have become %d", at[0], name, at[1])
			}
		}
	})
}

// found starts the cluster, and creates what lasts.
func (c *cluster) found() {
	c.Start()
	for name, attributes := range map[string]string{"orders": "", "jobs": "", "table": "+cleanup.policy=COMPACTION"} {
		c.createTopic(name, attributes)
	}
	c.createGroup(billing)
}

func (c *cluster) createTopic(name, attributes string) {
	c.Retry(func() error {
		return c.Client.Admin().CreateTopic(c.Ctx, simcluster.Name, client.TopicSpec{Name: name, ReadQueues: 1, Attributes: attributes})
	})
}

func (c *cluster) createGroup(name string) {
	c.Retry(func() error {
		return c.Client.Admin().CreateGroup(c.Ctx, simcluster.Name, protocol.SubscriptionGroupConfig{GroupName: name, ConsumeEnable: true, RetryQueueNums: 1})
	})
}

// live is the work of one period, by a new client.
func (c *cluster) live(period int) {
	topic, group := fmt.Sprintf("daily-%04d", period), fmt.Sprintf("pod-%04d", period)
	app, err := client.New(client.Options{NameServers: c.NameServers, Dial: c.Net.Host(simcluster.ClientHost).Dial})
	c.Must(err)
	defer app.Close()
	c.createTopic(topic, "")
	c.createGroup(group)
	rounds := 1
	if period == 1 { // a queue gets its directory with its first 50 messages, which the rare kinds would take as many periods for
		rounds = 50
	}
	for _, g := range c.Groups {
		for range rounds {
			c.sendEveryKind(app, g, topic, group, max(ordersOfPeriod/rounds, 1))
			for _, reader := range []string{billing, group} {
				for _, name := range []string{"orders", topic} {
					c.consume(app, client.Queue{Topic: name, Broker: g.Name}, reader)
				}
			}
		}
		c.pop(app, g, group)
	}
	for len(c.open) > len(c.Groups)*int(longWait/retention) {
		c.open[0]()
		c.open = c.open[1:]
	}
	c.Pass(retention / 2)
	c.Retry(func() error { return c.Client.Admin().DeleteTopic(c.Ctx, simcluster.Name, topic) })
	c.Retry(func() error { return admin.ChangeAll(c.Ctx, c.Client, "", admin.DeleteGroup(group, admin.Keep{})) })
}

func (c *cluster) sendEveryKind(app *client.Client, g *simcluster.Group, topic, group string, orders int) {
	producer := app.NewProducer(client.ProducerOptions{Group: group})
	send := func(topic string, m client.Message) (result client.SendResult) {
		m.Topic, m.Body = topic, make([]byte, 500)
		c.Retry(func() (err error) {
			result, err = producer.SendTo(c.Ctx, client.Queue{Topic: topic, Broker: g.Name}, &m)
			return err
		})
		return result
	}
	for i := range orders {
		send("orders", client.Message{Tags: "paid", Keys: []string{fmt.Sprint(group, i)}})
	}
	send(topic, client.Message{})
	send("jobs", client.Message{})
	send("table", client.Message{Keys: []string{"key"}})
	send("orders", client.Message{Properties: map[string]string{message.PropertyMultiDispatch: "%LMQ%device"}})
	for _, level := range []int{1, 7} { // a second, and longWait
		send("orders", client.Message{DelayLevel: level})
	}
	for _, delay := range []time.Duration{time.Second, longWait} {
		send("orders", client.Message{Properties: map[string]string{message.PropertyTimerDelaySec: fmt.Sprint(delay.Seconds())}})
	}
	half := func(outcome int32) (end func()) {
		sent := send("orders", client.Message{Properties: map[string]string{message.PropertyTransaction: "true", message.PropertyProducerGroup: group}})
		_, position, err := message.ParseOffsetID(sent.OffsetID)
		c.Must(err)
		h := protocol.EndTransactionHeader{ProducerGroup: group, HalfOffset: int64(sent.QueueOffset), Position: int64(position),
			Outcome: outcome, MsgID: sent.UniqueID}
		return func() { c.invoke(c.Ctx, c.Client, g, protocol.CodeEndTransaction, &h) }
	}
	half(message.FlagRollback)()
	c.open = append(c.open, half(message.FlagCommit))
}

func (c *cluster) invoke(ctx context.Context, app *client.Client, g *simcluster.Group, code int32, h protocol.Header, body ...byte) {
	c.T.Helper()
	_, err := app.Invoke(ctx, g.Leader().Address, code, h, body)
	c.Must(err)
}

// pop takes a message and never acknowledges it.
func (c *cluster) pop(app *client.Client, g *simcluster.Group, group string) {
	c.invoke(c.Ctx, app, g, protocol.CodePopMessage, &protocol.PopMessageHeader{ConsumerGroup: group, Topic: "jobs", MaxMsgNums: 1, InvisibleTime: 5000})
}

// consume pulls a message, sends it back as a retry and as a dead letter, and commits the end of the queue.
func (c *cluster) consume(app *client.Client, q client.Queue, group string) {
	end, err := app.MaxOffset(c.Ctx, q)
	c.Must(err)
	result, err := app.NewPullConsumer(group).Pull(c.Ctx, client.NewPullRequest(q, end-1))
	c.Must(err)
	if len(result.Messages) == 0 {
		c.T.Fatalf("no message in %v: %v", q, result.Status)
	}
	for _, level := range []int32{1, -1} {
		c.Retry(func() error { return app.SendBack(c.Ctx, group, q, result.Messages[0], level, 16) })
	}
	c.Retry(func() error { return app.CommitOffset(c.Ctx, group, q, end) })
}

func (c *cluster) measure() (s size) {
	synctest.Wait()
	for _, n := range c.Nodes {
		c.Must(filepath.Walk(n.RealDir, func(name string, info fs.FileInfo, err error) error {
			switch s.files++; {
			case err != nil || info.IsDir():
			case filepath.Ext(name) == ".db": // mostly reserved space, which would hide the others
				s.databaseBytes += info.Size()
			default:
				s.fileBytes += info.Size()
			}
			return err
		}))
	}
	for _, g := range c.Groups {
		s.newestSnapshots += g.Leader().Broker().Node().SnapshotBytes()
	}
	var memory runtime.MemStats
	runtime.GC()
	runtime.GC() // empties the pools
	runtime.ReadMemStats(&memory)
	s.heap, s.goroutines = int64(memory.HeapAlloc), int64(runtime.NumGoroutine())
	return s
}

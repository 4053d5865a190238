package compat

import (
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/consumer"
	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// load sends messages of 1 KiB without a pause worth mentioning, and remembers the acknowledged ones.
type load struct {
	mu    sync.Mutex
	acked map[string]acknowledgement // by body
}

type acknowledgement struct {
	at     time.Time
	queue  primitive.MessageQueue
	offset int64
}

func (l *load) run(ctx context.Context, p rocketmq.Producer, topic string) {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for n := 0; ctx.Err() == nil; n++ {
		body := fmt.Sprintf("%-1024d", n)
		if result, err := p.SendSync(ctx, primitive.NewMessage(topic, []byte(body))); err == nil && result.Status == primitive.SendOK {
			l.mu.Lock()
			l.acked[body] = acknowledgement{time.Now(), *result.MessageQueue, result.QueueOffset}
			l.mu.Unlock()
		}
		<-tick.C
	}
}

func (l *load) acknowledged() map[string]acknowledgement {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.acked)
}

// await waits until count more messages are acknowledged.
func (l *load) await(t *testing.T, count int) {
	t.Helper()
	want := len(l.acknowledged()) + count
	eventually(t, catchUp, func() error {
		if n := len(l.acknowledged()); n < want {
			return fmt.Errorf("%d of %d messages are acknowledged", n, want)
		}
		return nil
	})
}

// undelivered returns the messages of sent that s has not received.
func undelivered(s *sink, sent map[string]acknowledgement) map[string]acknowledgement {
	missing := maps.Clone(sent)
	for _, d := range s.deliveries() {
		delete(missing, d.body)
	}
	return missing
}

func awaitDelivery(t *testing.T, who string, s *sink, sent map[string]acknowledgement) {
	t.Helper()
	eventually(t, catchUp, func() error {
		if missing := undelivered(s, sent); len(missing) > 0 {
			return fmt.Errorf("%s lacks %d of %d messages", who, len(missing), len(sent))
		}
		return nil
	})
}

// TestRestoreFromTheBucket destroys all nodes of a cluster under load, and restores it from the bucket. It logs how
// much was lost and how long that took. COMPAT_TIER has the lines of a tier block that name an empty bucket;
// TestStockClientsThroughARestore in test/s3 starts a server and sets it.
func TestRestoreFromTheBucket(t *testing.T) {
	bucket := os.Getenv("COMPAT_TIER")
	if bucket == "" {
		t.Skip("needs COMPAT_TIER")
	}
	o := clusterOptions{sharedGroups: 2, credentials: true, top: fmt.Sprintf("tier {\n%s\nbackup = true\ninterval = \"25s\"\n}", bucket)}
	c := newOwnCluster(t, o)
	topic := c.newTopic(t, 2)
	fromFirst, running := consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset), &sink{}
	c.startConsumer(t, unique(t, "running"), topic, "*", running, fromFirst)
	l, producer := &load{acked: map[string]acknowledgement{}}, c.newProducer(t)
	ctx, stopLoad := context.WithCancel(t.Context())
	var loading sync.WaitGroup
	defer loading.Wait()
	defer stopLoad()
	loading.Go(func() { l.run(ctx, producer, topic) })
	l.await(t, 8000)
	c.rehearse(t, o, topic)
	l.await(t, 1000)
	awaitDelivery(t, "the running consumer", running, l.acknowledged())

	var killing sync.WaitGroup
	for _, node := range []string{"n0", "n1", "n2"} {
		killing.Go(func() {
			if _, err := runRaftmqAs(ctx, c.operator, "dev", "kill", node, "--dir", c.dir); err != nil {
				t.Error(err)
			}
		})
	}
	killing.Wait()
	destroyed := time.Now()
	for _, node := range []string{"n0", "n1", "n2"} {
		if err := os.RemoveAll(filepath.Join(c.dir, node)); err != nil {
			t.Fatal(err)
		}
	}
	before := l.acknowledged()
	t.Log(c.raftmq("backup", "restore", "--from-bucket", "-c", c.file, "--data", c.dir))
	restored := time.Since(destroyed)
	if err := c.up(); err != nil {
		t.Fatal(err)
	}
	serving := time.Since(destroyed)
	l.await(t, 2000)
	stopLoad()
	loading.Wait()
	after := l.acknowledged()
	maps.DeleteFunc(after, func(_ string, a acknowledgement) bool { return a.offset < destroyed.UnixMicro() }) // only the restored queues have such offsets
	awaitDelivery(t, "the running consumer", running, after)

	// A new consumer group shows what the restored cluster has. Its queues are in order, so it has all old messages once
	// it has the new ones.
	replay := &sink{}
	c.startConsumer(t, unique(t, "replay"), topic, "*", replay, fromFirst, consumer.WithConsumerOrder(true))
	awaitDelivery(t, "a new consumer", replay, after)
	lost := undelivered(replay, before)
	oldestLost, newest := destroyed, time.Time{}
	queues := map[primitive.MessageQueue]bool{}
	for _, a := range after {
		queues[a.queue] = true
	}
	for body, a := range before {
		if a.at.After(newest) {
			newest = a.at
		}
		if _, isLost := lost[body]; isLost && a.at.Before(oldestLost) {
			oldestLost = a.at
		} else if !isLost {
			for _, b := range lost {
				if b.queue == a.queue && b.offset < a.offset {
					t.Fatalf("%v has lost offset %d, but has %d", a.queue, b.offset, a.offset)
				}
			}
		}
	}
	if len(lost) > len(before)/2 || len(queues) < 6 {
		t.Errorf("%d of %d messages are lost; %d queues got new messages", len(lost), len(before), len(queues))
	}
	t.Logf("lost %d of %d acknowledged messages, those of the last %v; the command took %v, and the cluster served after %v; the running consumer got all %d later messages",
		len(lost), len(before), max(newest.Sub(oldestLost), 0).Round(time.Millisecond), restored.Round(time.Millisecond), serving.Round(time.Millisecond), len(after))

	c.raftmq("cluster", "adopt", "-c", c.file)
	c.newTopic(t, 1)
	if out := c.raftmq("backup", "create", t.TempDir(), "--dir", c.dir); strings.Count(out, "holds only the local log") != 3 {
		t.Errorf("the tar backups do not name their archives:\n%s", out)
	}
}

// rehearse restores the bucket read-only into a second cluster while c runs, and reads the first messages of a topic
// there.
func (c *ownCluster) rehearse(t *testing.T, o clusterOptions, topic string) {
	t.Helper()
	base := <-freePortRanges
	defer func() { freePortRanges <- base }()
	o.top = strings.Replace(o.top, "backup = true", "backup = true\nrehearsal = true", 1)
	dev, err := newDevCluster(o.file(base, nil))
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if t.Failed() {
			t.Log(dev.logTails())
		}
		if err := dev.remove(); err != nil {
			t.Error(err)
		}
	}()
	restore := []string{"backup", "restore", "--from-bucket", "--read-only", "-c", dev.file, "--data", dev.dir}
	own, shared := fmt.Sprintf("addrs = [%q]", o.address(base)), fmt.Sprintf("addrs = [%q]", c.namesrv[0])
	if err := dev.editFile(own, shared); err != nil {
		t.Fatal(err)
	}
	if out, err := runRaftmq(t.Context(), restore...); err == nil || !strings.Contains(out, "is registered at the NameServer") {
		t.Fatalf("a rehearsal with the running cluster's NameServer: %s", out)
	}
	if err := dev.editFile(shared, own); err != nil {
		t.Fatal(err)
	}
	t.Log(c.raftmq(restore...))
	if err := dev.up(); err != nil {
		t.Fatal(err)
	}
	rehearsal, got := &cluster{namesrv: []string{o.address(base)}, users: c.users}, &sink{}
	reader := rehearsal.startConsumer(t, unique(t, "rehearsal"), topic, "*", got, consumer.WithConsumeFromWhere(consumer.ConsumeFromFirstOffset))
	if _, err := runRaftmq(t.Context(), "user", "list", "-n", rehearsal.namesrvList()); err == nil {
		t.Error("the restored cluster serves anonymous clients")
	}
	awaitDelivery(t, "the rehearsal's consumer", got, map[string]acknowledgement{fmt.Sprintf("%-1024d", 0): {}, fmt.Sprintf("%-1024d", 1): {}})
	leave(t, reader)
}

package fulldisk

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/simcluster"
)

// waiting has delay-level messages and open transactions for the quiet topic.
type waiting struct {
	*unread
	open []client.SendResult
	due  map[string]time.Time // by body, of all that is to be delivered
}

func (c *cluster) startWaiting() *waiting {
	return &waiting{unread: c.startWithQuietTopic(), due: map[string]time.Time{}}
}

func (w *waiting) sendWaiting(m *client.Message) (result client.SendResult) {
	m.Topic = quiet
	w.Retry(func() (err error) { result, err = w.producer.SendTo(w.Ctx, w.queue(quiet), m); return err })
	return result
}

func (w *waiting) delay() {
	body := fmt.Sprint("delayed ", len(w.due))
	w.due[body] = time.Now().Add(reminderDelay)
	w.sendWaiting(&client.Message{Body: []byte(body), DelayLevel: reminderLevel})
}

func (w *waiting) begin(body []byte) client.SendResult {
	return w.sendWaiting(&client.Message{Body: body, Properties: message.ParseProperties(halfProperties)})
}

// add leaves a delay-level message and an open transaction, followed by half a disk of transactions that have ended.
func (w *waiting) add() {
	w.delay()
	body := fmt.Sprint("committed ", len(w.due))
	w.open, w.due[body] = append(w.open, w.begin([]byte(body))), time.Time{}
	for range diskMiB * mib / 2 / bodyBytes {
		w.Must(w.end(w.g, w.begin(make([]byte, bodyBytes)), message.FlagRollback))
		w.Pass(time.Second * bodyBytes / interval)
	}
}

// finish commits the transactions twice, and checks that each message is delivered once and on time.
func (w *waiting) finish() {
	for _, half := range slices.Concat(w.open, w.open) {
		w.Retry(func() error { return w.end(w.g, half, message.FlagCommit) })
	}
	for _, due := range w.due {
		w.Pass(max(time.Until(due.Add(5*time.Second)), 0))
	}
	all, err := w.pullAll(w.queue(quiet))
	w.Must(err)
	for _, m := range all {
		due, ok := w.due[string(m.Body)]
		delete(w.due, string(m.Body))
		if !ok || m.StoreTimestamp < due.UnixMilli() {
			w.T.Errorf("%.20q is delivered again, after a rollback, or before %v", m.Body, due)
		}
	}
	if len(w.due) > 0 {
		w.T.Errorf("not delivered: %v", w.due)
	}
}

func TestDelayLevelsAndOpenTransactionsAreCarried(t *testing.T) {
	var hasTier atomic.Bool
	for name, tt := range map[string]struct {
		options simcluster.Options
		event   func(w *waiting)
	}{
		"a rebuilt member leads": {oneGroup, func(w *waiting) {
			m := w.g.Follower()
			m.Node.Wipe()
			m.Node.Boot()
			m.Rejoin()
			w.g.TransferLeadership(m)
		}},
		"a crash": {oneMember, func(w *waiting) { w.g.Crash(); w.g.Boot() }},
		"a restore": {oneMember, func(w *waiting) {
			file := w.g.Backup()
			w.g.Wipe()
			w.g.Restore(file)
			w.g.Boot()
		}},
		"a tier begins": {simcluster.Options{Layout: oneMember.Layout, Tier: true}, func(w *waiting) {
			hasTier.Store(true)
			w.Nodes[0].Restart()
			w.g.AwaitTier()
		}},
	} {
		t.Run(name, func(t *testing.T) {
			hasTier.Store(false)
			simulate(t, tt.options, func(c *cluster) {
				c.configure(func(o *broker.Options) {
					if !hasTier.Load() {
						o.Tier = broker.TierOptions{}
					}
				})
				w := c.startWaiting()
				w.add()
				w.add()
				w.add()
				tt.event(w)
				c.Pass(35 * time.Second)
				w.add()
				c.Must(w.traffic(diskMiB * mib))
				w.finish()
			})
		})
	}
}

// The age of a copy is that of its original: it decides when a transaction without producers is discarded.
func TestACarriedTransactionKeepsItsAge(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		c.configure(func(o *broker.Options) { // fewer timers make the two hours cheaper
			o.HeartbeatInterval, o.Raft.HeartbeatTimeout, o.Raft.ElectionTimeout, o.Raft.LeaderLeaseTimeout = 3*time.Second, 5*time.Second, 5*time.Second, 3*time.Second
		})
		w := c.startWaiting()
		half := w.begin([]byte("abandoned"))
		c.Pass(110 * time.Minute)
		c.Must(w.traffic(2 * diskMiB * mib))
		for _, want := range []bool{true, false} {
			c.Pass(6 * time.Minute)
			if _, open := w.g.State().Waits(state.HalfMessages, half.QueueOffset); open != want {
				t.Fatalf("open is %v", open)
			}
		}
		if s := w.g.State(); s.Range(consumequeue.Key{Topic: s.Topic(message.CheckMaxTimeTopic).ID}).Max != 1 {
			t.Fatal("the half message was not kept for the operator")
		}
		w.checkResumedOnce(half)
	})
}

// onlyMessage returns the one message that a topic has.
func (w *waiting) onlyMessage(topic string) *message.Message {
	var all []*message.Message
	w.Must(w.g.Leader().Broker().Inspector().Before(topic, -1, time.Time{}, 2, func(m *message.Message) { all = append(all, m) }))
	if len(all) != 1 {
		w.T.Fatalf("%d messages of %s are listed", len(all), topic)
	}
	return all[0]
}

// checkResumedOnce resumes and commits a discarded transaction, and tries again when that has left the log.
func (w *waiting) checkResumedOnce(half client.SendResult) {
	w.Must(w.traffic(diskMiB * mib))
	discarded := w.onlyMessage(message.CheckMaxTimeTopic)
	resume := func() error {
		h := protocol.ResumeCheckHeader{Topic: quiet, MsgID: message.OffsetID(discarded.StoreHost, discarded.PhysicalOffset)}
		_, err := w.Client.Invoke(w.Ctx, w.g.Leader().Address, protocol.CodeResumeCheckHalfMessage, &h, nil)
		return err
	}
	w.Must(resume())
	again := w.onlyMessage(message.HalfTopic)
	half.QueueOffset, half.OffsetID = again.QueueOffset, message.OffsetID(again.StoreHost, again.PhysicalOffset)
	w.Must(w.end(w.g, half, message.FlagCommit))
	w.Must(w.traffic(diskMiB * mib))
	w.Nodes[0].Restart()
	w.Pass(35 * time.Second)
	w.Refused(resume(), "resumed already")
}

// The ended transactions behind a carried one are holes, which neither count nor hide it.
func TestACarriedTransactionIsListed(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		w := c.startWaiting()
		w.add()
		c.Must(w.traffic(diskMiB * mib))
		if m := w.onlyMessage(message.HalfTopic); m.QueueOffset != w.open[0].QueueOffset {
			t.Errorf("half message %d is listed", m.QueueOffset)
		}
		pending, err := w.g.Leader().Broker().Inspector().Waiting(10)
		c.Must(err)
		if len(pending.First) != 2 {
			t.Errorf("pending are %+v", pending)
		}
	})
}

// The first messages of a level are carried behind later ones, and then that level fills the disk.
func TestADelayLevelThatWasCarriedInPartLeavesAFullDisk(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		u := c.startWithQuietTopic()
		u.sendDeadLetter()
		for range 2 * diskMiB * mib / interval {
			c.Must(c.send(u.g, twoMinutes))
			c.Must(u.traffic(interval))
		}
		c.sendPause = 50 * time.Millisecond
		c.fill(twoMinutes)
		c.Pass(time.Minute)
		k := consumequeue.Key{Topic: u.g.State().Topic(topic).ID}
		for deadline := time.Now().Add(5 * time.Minute); ; c.Pass(time.Second) {
			end := u.g.State().Range(k).Max
			_ = c.Client.CommitOffset(c.Ctx, consumers, queueOf(u.g), end) // repeated if it fails
			if int(end) == len(c.acked[u.g]) {
				break
			}
			if time.Now().After(deadline) {
				t.Fatalf("%d of %d messages were delivered", end, len(c.acked[u.g]))
			}
		}
		c.awaitRecovery()
	})
}

// Members of release 0.9 would take the copies for new messages, and lose those before a hole.
func TestPendingMessagesAreNotCarriedBeforeTheFeatureLevel(t *testing.T) {
	simulate(t, oneMember, func(c *cluster) {
		level := uint32(state.LevelHardening)
		c.configure(func(o *broker.Options) { o.Raft.Level = level })
		w := c.startWaiting()
		w.add()
		c.Refused(w.traffic(diskMiB*mib), "disk full")
		level = state.LevelProgress
		c.Nodes[0].Restart()
		c.Pass(35 * time.Second)
		c.Must(w.traffic(diskMiB * mib))
		w.finish()
	})
}

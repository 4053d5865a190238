package lease

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// A message is exhausted when it has been delivered as often as its consumer group allows. When its last lease expires,
// the leader moves it to the dead-letter queue, even if no consumer is popping.

const (
	// exhaustedCheckInterval is how often the leader checks for exhausted messages.
	exhaustedCheckInterval = time.Second
	// scanPauseFactor times the duration of a scan of the light queues passes before the next one.
	scanPauseFactor = 50
	// deadLettersInFlightMax is how many dead letters are proposed at once. The next ones follow when these have been
	// applied or have failed.
	deadLettersInFlightMax = 256
	// archiveWaitMax is how long one check waits for the object store. A message that cannot be read keeps its lease until
	// a later check.
	archiveWaitMax = 2 * time.Second
)

// Lead moves exhausted messages to the dead-letter queues until ctx ends. The next check makes up for a failed move.
func (m *Manager) Lead(ctx context.Context) {
	var nextScan time.Time
	bell := wait.NewBell()
	m.exhausted.Store(&bell)
	wait.Repeat(ctx, bell, func(ctx context.Context) time.Duration {
		reading, cancel := context.WithTimeout(ctx, archiveWaitMax)
		defer cancel()
		m.moveExhaustedInTopics(ctx, m.State.Blocking(reading))
		if began := time.Now(); !began.Before(nextScan) {
			exhausted := m.exhaustedInLightQueues()
			m.forgetDeletedConsumers()
			nextScan = time.Now().Add(scanPauseFactor * time.Since(began))
			m.moveAll(ctx, m.State.Blocking(reading), exhausted, rpc.Payer.Deferrable)
		}
		return wait.UntilTick(time.Now(), exhaustedCheckInterval)
	})
}

// noteEnded hurries the dead letter of an exhausted message whose holder has ended its lease, because its message group
// waits for that.
func (m *Manager) noteEnded(p Popped) {
	deliveries, _ := p.queue.lookup(m.State, p.Message)
	if bell := m.exhausted.Load(); bell != nil && IsExhausted(m.State.Group(p.queue.ConsumerGroup()), deliveries) {
		bell.Ring()
	}
}

func (m *Manager) moveExhaustedInTopics(ctx context.Context, messages state.MessageReader) {
	for _, q := range topicQueues(m.State, m.GroupTime()) {
		g := m.State.Group(q.ConsumerGroup())
		for next, _, _ := m.State.ConsumerOffset(q.Group, q.Topic, q.Queue); g != nil && next >= 0 && ctx.Err() == nil; {
			var leases []state.Lease
			leases, next = m.State.WornLeases(q.GroupQueue, m.GroupTime(), retryLimit(g), next)
			m.moveAll(ctx, messages, q.allPopped(leases), rpc.Payer.Deferrable)
		}
	}
}

func (m *Manager) exhaustedInLightQueues() (all []Popped) {
	now := m.GroupTime()
	for p := range m.State.Light().AllConsumers(light.ConsumerFilter{Leased: true}) {
		for _, l := range p.Consumer.Leases {
			if l.End <= now && !l.Suspended && IsExhausted(m.State.Group(p.Consumer.Group), int(l.Deliveries)) {
				all = append(all, InLightQueue(p.Queue, p.Consumer.Group).Popped(l))
			}
		}
	}
	return all
}

// NoteConsumer makes the user of the pop r pay for the dead letters of a consumer group from a topic or its light
// queues.
func (m *Manager) NoteConsumer(r *rpc.Request, g *state.Group, topicID uint32) {
	if user := r.Account.UserName(); user != "" && user != m.consumerOf(g.Name, topicID) && m.State.Group(g.Name) != nil {
		m.consumers.Store(stats.GroupTopic{Group: g.Name, Topic: topicID}, user)
	}
}

func (m *Manager) consumerOf(group string, topicID uint32) string {
	value, _ := m.consumers.Load(stats.GroupTopic{Group: group, Topic: topicID})
	user, _ := value.(string)
	return user
}

func (m *Manager) forgetDeletedConsumers() {
	for key := range m.consumers.Range {
		if k := key.(stats.GroupTopic); m.State.Group(k.Group) == nil || m.State.TopicByID(k.Topic) == nil {
			m.consumers.Delete(key)
		}
	}
}

// moveAll moves messages to their dead-letter queues, waits for the outcome and returns those that were moved. One
// failure does not hold up the other messages, except those of a user who is over quota.
func (m *Manager) moveAll(ctx context.Context, messages state.MessageReader, all []Popped, urgency func(rpc.Payer) rpc.Payer) (moved []Popped) {
	overQuota := map[string]bool{}
	for chunk := range slices.Chunk(all, deadLettersInFlightMax) {
		outcomes := make([]rpc.OutcomeChan, len(chunk))
		for i, p := range chunk {
			if user := m.consumerOf(p.queue.ConsumerGroup(), p.queue.topicID); !overQuota[user] && ctx.Err() == nil {
				var err error
				outcomes[i], err = m.startMove(ctx, urgency(m.ChargedToUser(user)), messages, p)
				overQuota[user] = errors.Is(err, rpc.ErrOverQuota)
			}
		}
		for i, p := range chunk {
			if outcomes[i] == nil {
				continue
			}
			if o := <-outcomes[i]; o.Err == nil && o.Results[0].Code == state.OK {
				moved = append(moved, p)
				if !p.queue.isLight {
					m.Scanner.Settled(p.queue.GroupQueue, p.Lease)
				}
			}
		}
	}
	return moved
}

// MoveNow moves an exhausted message of a light queue for a pop that it blocks, and waits for the outcome.
func (m *Manager) MoveNow(ctx context.Context, payer rpc.Payer, messages state.MessageReader, p Popped) error {
	done, err := m.startMove(ctx, payer, messages, p)
	if err != nil {
		return err
	}
	select {
	case o := <-done:
		return o.Err
	case <-ctx.Done():
		return raftlog.ErrUnknown
	}
}

// startMove is move, after the creation of a missing dead-letter topic. Neither the limit on the number of topics nor a
// full disk prevents that.
func (m *Manager) startMove(ctx context.Context, payer rpc.Payer, messages state.MessageReader, p Popped) (rpc.OutcomeChan, error) {
	if group := p.queue.ConsumerGroup(); m.State.Group(group) != nil && m.State.Topic(message.DLQTopic(group)) == nil {
		if _, err := rpc.ProposeAndWait(ctx, payer.Unavoidable().ProposeReserved, state.AppendPutTopic(nil, topics.DeadLetter(group), true), 1); err != nil {
			return nil, err
		}
	}
	done := make(rpc.OutcomeChan, 1)
	if err := m.move(payer, messages, p, done); err != nil {
		return nil, err
	}
	return done, nil
}

// move settles a message and stores a copy in the dead-letter topic (invariant 2). A message that no member can read
// any more is only settled. On a full disk the copy uses the disk reserve, because the message blocks others and
// retention.
func (m *Manager) move(payer rpc.Payer, messages state.MessageReader, p Popped, done raftlog.Completion) error {
	q := p.queue
	stored, err := p.read(messages)
	lost := errors.Is(err, commitlog.ErrCorrupt) && m.Self.IsAlone() // otherwise this member leaves, and the next leader has an intact copy
	if lost {
		m.Logger.Error("dead letter lost: the message cannot be read, and no other member has a copy",
			"group", q.ConsumerGroup(), "topic", q.Topic, "queueId", q.Queue, "queueOffset", int64(p.Message), "error", err)
	}

	target := m.State.Topic(message.DLQTopic(q.ConsumerGroup()))
	switch {
	case err != nil && !lost:
		return err
	case lost, len(stored) == 0, target == nil && q.isLight && m.State.Group(q.ConsumerGroup()) == nil:
		return payer.ProposeReserved(p.settle(false), 1, done)
	case target == nil:
		return rpc.Refuse(rpc.ErrUnavailable, "the dead-letter topic of consumer group %s has just been deleted, try again", q.ConsumerGroup())
	}

	copied, _, err := message.DecodeStored(stored)
	if err != nil {
		return err
	}
	if strings.HasPrefix(q.Topic, topicattr.LiteQueuePrefix) { // another property names the lite topic
		copied.Properties = message.RemoveProperty(message.RemoveProperty(copied.Properties, message.PropertyMultiDispatch), state.PropertyLightOffset)
	} else if !q.isLight { // its producer has set it, and a resend would take it for the mark of a light queue
		copied.Properties = message.RemoveProperty(copied.Properties, state.PropertyLightOffset)
	}
	ingest.ToDeadLetter(&copied, target, m.Host(), p.Deliveries)
	letter := ingest.NewRecord(target, copied)
	letter.Command = p.settle(true)

	moved := m.Metrics.RocketMQ.DeadLetters(m.State.Topic(msginfo.OriginTopic(&copied)), strings.TrimPrefix(target.Name, message.DLQPrefix))
	return m.Writer.PutCopyFor(payer, letter, rpc.OutcomeFunc(func(o raftlog.Outcome) {
		if o.Err == nil && o.Results[0].Code == state.OK {
			moved.Observe(1, 0)
			m.Metrics.Traffic.In.For(target.ID).Add(1, len(copied.Body))
		}
		done.Done(o)
	}))
}

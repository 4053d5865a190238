package broker

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/search"
	"github.com/raftmq/raftmq/broker/internal/selector"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/admin/msgsearch"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Message returns the message at a physical offset of the commit log, or commitlog.ErrNotFound if there is none.
func (i *Inspector) Message(at offset.Physical) (*message.Message, error) {
	messages, done := waitingReader(context.Background(), i.state, rpc.ArchiveWaitMax)
	defer done()
	m, err := msginfo.Read(messages, at)
	if err != nil {
		return nil, err
	}
	return &m, nil
}

// ByKey calls visit, newest first, for up to limit messages of the topic that have the given key or producer-assigned
// message ID (UNIQ_KEY). Messages are passed one at a time because their bodies together may not fit in memory. Only
// the newest 4,096 entries of the key index with the key's hash are examined. A negative limit counts as 0.
//
// If it cannot search the whole archive, it returns an error unless it has found a message.
func (i *Inspector) ByKey(topic, key string, limit int, visit func(*message.Message)) error {
	if limit <= 0 {
		return nil
	}
	messages, done := waitingReader(context.Background(), i.state, rpc.ArchiveWaitMax)
	defer done()
	return forEachWithHash(messages, []uint32{msginfo.KeyHash(topic, key)}, 0, func(m *message.Message) (found, more bool) {
		if m.Topic != topic || !msginfo.HasKey(m.Properties, key) {
			return false, true
		}
		visit(m)
		limit--
		return true, limit > 0
	})
}

// forEachWithHash calls visit, newest first and while it asks for more, for the messages with one of the key hashes
// that were stored at or after since (ms). Once visit has found a message, an outage of the object store and the limit
// of a search are no errors.
func forEachWithHash(messages state.MessageReader, hashes []uint32, since int64, visit func(*message.Message) (found, more bool)) error {
	last, foundAny := offset.Physical(-1), false
	for at, err := range messages.ByKeys(hashes, since, math.MaxInt64, msginfo.KeyLookupMax) {
		if err == nil && at == last { // a message is listed once for each of its keys with these hashes
			continue
		}
		var m message.Message
		last = at
		if err == nil {
			m, err = msginfo.Read(messages, at)
		}
		switch {
		case errors.Is(err, commitlog.ErrNotFound):
			continue
		case foundAny && (errors.Is(err, tier.ErrUnavailable) || errors.Is(err, state.ErrSearchLimit)):
			return nil
		case err != nil:
			return err
		}
		found, more := visit(&m)
		foundAny = foundAny || found
		if !more {
			break
		}
	}
	return nil
}

// ByID returns the message with the given producer-assigned ID (UNIQ_KEY) from any topic, or nil if there is none. A
// copy in a system, retry or dead-letter topic is returned only if no ordinary topic has the message.
func (i *Inspector) ByID(ctx context.Context, id string) (found *message.Message, err error) {
	return i.ByIDAmong(ctx, id, func(*message.Message) bool { return true })
}

// ByIDAmong is like ByID, but considers only the messages for which visible returns true. Producers choose the IDs, so
// another user's message may have the same one.
func (i *Inspector) ByIDAmong(ctx context.Context, id string, visible func(*message.Message) bool) (found *message.Message, err error) {
	return findByID(ctx, i.state, id, 0, visible)
}

// findByID returns the oldest message of any topic that has the given producer-assigned ID, was stored at or after
// since (ms) and is accepted. It prefers ordinary topics to copies. Searching the archive is slow, so it returns the
// first message of an ordinary topic that it finds there.
func findByID(ctx context.Context, s *state.State, id string, since int64, accept func(*message.Message) bool) (best *message.Message, err error) {
	topics, _ := s.Topics()
	hashes := make([]uint32, len(topics))
	for n, t := range topics {
		hashes[n] = msginfo.KeyHash(t.Name, id)
	}
	slices.Sort(hashes)
	visit := func(m *message.Message) (found, more bool) {
		unique, _ := message.Property(m.Properties, message.PropertyUniqueKey)
		matches := unique == id && accept(m)
		if matches && (best == nil || !isCopy(m) || isCopy(best)) {
			best = m
		}
		return best != nil, ctx.Err() == nil
	}
	if err = forEachWithHash(s.NonBlocking(), hashes, since, visit); !tier.IsMiss(err) {
		return best, cmp.Or(err, ctx.Err())
	}
	if best != nil && !isCopy(best) {
		return best, nil
	}
	messages, done := waitingReader(ctx, s, rpc.ArchiveWaitMax)
	defer done()
	err = forEachWithHash(messages, hashes, since, func(m *message.Message) (found, more bool) {
		found, more = visit(m)
		return found, more && (best == nil || isCopy(best))
	})
	return best, cmp.Or(err, ctx.Err())
}

// isCopy reports whether m is in a system, retry or dead-letter topic.
func isCopy(m *message.Message) bool {
	return message.IsSystemTopic(m.Topic) || message.IsRetryTopic(m.Topic) || message.IsDLQTopic(m.Topic)
}

// Before calls visit, newest first, for the newest limit messages of the topic that were stored at or before until. A
// zero until means no upper bound. A queue of -1 selects all queues. A negative limit counts as 0. A topic that does
// not exist has no messages.
func (i *Inspector) Before(topic string, queue int32, until time.Time, limit int, visit func(*message.Message)) error {
	return i.Search(topic, queue, until, limit, func(m *message.Message) bool {
		visit(m)
		return true
	})
}

// Search is like Before, but stops early when visit returns false.
func (i *Inspector) Search(topic string, queue int32, until time.Time, limit int, visit func(*message.Message) bool) (err error) {
	t := i.state.Topic(topic)
	if t == nil || limit <= 0 {
		return nil
	}
	messages, done := waitingReader(context.Background(), i.state, rpc.ArchiveWaitMax)
	defer done()

	var units []consumequeue.Unit
	for q := range t.Queues() {
		if queue >= 0 && q != queue {
			continue
		}
		if units, err = appendNewestUnits(i.state, messages, units, consumequeue.Key{Topic: t.ID, Queue: q}, until, limit); err != nil {
			return err
		}
	}

	slices.SortFunc(units, func(a, b consumequeue.Unit) int { return cmp.Compare(b.Position, a.Position) })
	for _, u := range units[:min(limit, len(units))] {
		m, err := msginfo.Read(messages, u.Position)
		if errors.Is(err, commitlog.ErrNotFound) {
			continue
		}
		if err != nil {
			return err
		}
		if !visit(&m) {
			break
		}
	}
	return nil
}

// appendNewestUnits appends to dst the last limit units of queue k whose messages were stored at or before until. A
// zero until means no upper bound.
func appendNewestUnits(s *state.State, messages state.MessageReader, dst []consumequeue.Unit, k consumequeue.Key,
	until time.Time, limit int) ([]consumequeue.Unit, error) {
	bounds := s.Range(k)
	end := bounds.Max
	if !until.IsZero() {
		after, err := messages.OffsetByTime(k, until.UnixMilli()+1, false)
		if err != nil {
			return dst, err
		}
		end = min(end, after)
	}
	for from := search.NewestFrom(s, k, offset.Range{Min: bounds.Min, Max: end}, limit); from < end; {
		before := len(dst)
		var err error
		dst, err = messages.Units(dst, k, from, int(end-from))
		from += offset.Queue(len(dst) - before)
		if givenUp, ok := errors.AsType[*state.GivenUpError](err); ok {
			from = givenUp.Next
		} else if err != nil || len(dst) == before {
			return dst, err
		}
	}
	return dst, nil
}

// SearchStep returns the next page of a search of a whole topic, with only the visible messages. found is false if the
// topic does not exist.
func (i *Inspector) SearchStep(ctx context.Context, topic string, q msgsearch.Query,
	visible func(*message.Message) bool) (page msgsearch.Page, found bool, err error) {
	t := i.state.Topic(topic)
	if t == nil {
		return page, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, rpc.ArchiveWaitMax)
	defer cancel()
	page, err = i.searcher.Step(ctx, t, q, visible)
	return page, true, err
}

// Delivery statuses of a message in a consumer group, the values of Fate.Fate.
const (
	FateWaits      = "waits"      // the consumer group has not reached the message yet
	FateUnattended = "unattended" // like FateWaits, and no client of the consumer group is connected
	FateDisabled   = "disabled"   // like FateWaits, and consumption is disabled for the consumer group
	FateFiltered   = "filtered"   // the subscription's filter excludes the message
	FateSkipped    = "skipped"    // an instance whose filter excludes the message has passed it, although another subscribed to it
	FateTaken      = "taken"      // a consumer has popped the message and not acknowledged it
	FateRetry      = "retry"      // consumption failed, and the message awaits redelivery
	FateDead       = "dead"       // consumption failed too often, and the message is a dead letter
	FatePassed     = "passed"     // the message was consumed, or skipped by an offset reset
	FateBroadcast  = "broadcast"  // unknown: in broadcasting mode each client keeps its own offsets
)

// Fate is the delivery status of a message in one consumer group. Fields that do not apply to the status are zero.
type Fate struct {
	Group      string    `json:"group"`
	Fate       string    `json:"fate"`                 // one of the Fate constants
	Clients    int       `json:"clients"`              // number of connected clients of the consumer group
	Before     int64     `json:"before,omitempty"`     // unconsumed messages ahead of this one in its queue
	Client     string    `json:"client,omitempty"`     // ID of the client that holds the queue lock
	Filter     string    `json:"filter,omitempty"`     // filter expression of the consumer group's subscription
	Deliveries int       `json:"deliveries,omitempty"` // deliveries so far, if the message was popped or retried
	Due        time.Time `json:"due,omitzero"`         // earliest time of the next delivery
}

// Fates returns the delivery status of m in each consumer group that consumes its topic, sorted by group name.
func (i *Inspector) Fates(m *message.Message) []Fate {
	all := []Fate{}
	t := i.state.Topic(m.Topic)
	if t == nil {
		return all
	}

	messages, done := waitingReader(context.Background(), i.state, rpc.ArchiveWaitMax)
	defer done()

	groups, _ := i.state.Groups()
	for _, g := range groups {
		sub, isLite := i.backlog.Subscription(g.Name, m.Topic), topics.LiteParent(g) == t.Name
		reads := sub.Status == subscription.Active || sub.Broadcast || i.state.HasOffset(g.Name, m.Topic, m.QueueID) || i.state.Subscribed(g.Name, m.Topic)
		if !isLite && (!reads || sub.Status == subscription.Deleted) {
			continue
		}
		f := Fate{Group: g.Name}
		f.Clients, _ = i.clients.Consumers.Count(g.Name)
		if isLite {
			deliveryTracer{i, messages}.setLiteStatus(&f, g, t, m)
			all = append(all, f)
			continue
		}
		deliveryTracer{i, messages}.setStatus(&f, g, sub, t, m)
		if (f.Fate == FateWaits || f.Fate == FateUnattended) && i.backlog.HasLeft(g.Name, m.Topic) {
			continue // the clients have unsubscribed from the topic, so the message is not waiting for them
		}
		all = append(all, f)
	}

	slices.SortFunc(all, func(a, b Fate) int { return cmp.Compare(a.Group, b.Group) })
	return all
}

// deliveryTracer follows one message through the retries of a consumer group.
type deliveryTracer struct {
	*Inspector
	messages state.MessageReader
}

// setStatus fills in the delivery status of m, a message of topic t, in consumer group g.
func (i deliveryTracer) setStatus(f *Fate, g *state.Group, sub subscription.Record, t *state.Topic, m *message.Message) {
	q := state.GroupQueue{Group: g.Name, Topic: t.Name, Queue: m.QueueID}
	standing, lease := i.state.Standing(q, m.QueueOffset)
	next, known := backlog.Next(i.state, g.Name, t.Name, m.QueueID)
	passed := standing == state.Done || (known && m.QueueOffset < next)

	var excluded bool
	f.Filter, excluded = decisiveFilter(i.backlog.Filters(g.Name, t.Name, m.QueueID, m.QueueOffset, passed), m)

	switch {
	case sub.Broadcast && !excluded, topicattr.Broadcasts(g.Attributes):
		f.Fate = FateBroadcast
	case standing == state.Taken:
		f.Fate = i.leaseStatus(q, lease)
		f.Deliveries = lease.Deliveries
		f.Due = i.leaseEnd(lease.Until)
	case i.setRetryStatus(f, m):
	case passed && i.wasSkipped(q, sub, t, m):
		f.Fate = FateSkipped
	case excluded && (passed || sub.Status != subscription.Abandoned):
		f.Fate = FateFiltered
	case passed:
		f.Fate = FatePassed
	default:
		f.Fate, f.Before = FateWaits, int64(m.QueueOffset-next)
		f.Client, _ = i.state.LockHolder(g.Name, t.Name, m.QueueID, i.groupClock.Now())
		if !g.ConsumeEnable {
			f.Fate = FateDisabled
		} else if f.Clients == 0 {
			f.Fate = FateUnattended
		}
	}
}

// wasSkipped reports whether m lies among the counted skips of its queue, and the instances disagreed about it.
func (i deliveryTracer) wasSkipped(q state.GroupQueue, sub subscription.Record, t *state.Topic, m *message.Message) bool {
	skips, k := i.state.Instances(q).Skips, consumequeue.Key{Topic: t.ID, Queue: q.Queue}
	if skips.Count == 0 || m.QueueOffset < i.state.Translate(k, skips.First) || m.QueueOffset > i.state.Translate(k, skips.Last) {
		return false
	}
	excludes := func(f subscription.Filter) bool {
		_, excluded := decisiveFilter([]subscription.Filter{f}, m)
		return excluded
	}
	isWanted := slices.ContainsFunc(sub.Filters, func(u subscription.Use) bool { return !excludes(u.Filter) })
	return isWanted && slices.ContainsFunc(i.backlog.Filters(q.Group, q.Topic, q.Queue, m.QueueOffset, true), excludes)
}

// decisiveFilter returns the first of the filters that may select m, or else the last, and whether all exclude m.
func decisiveFilter(filters []subscription.Filter, m *message.Message) (expression string, excluded bool) {
	for _, f := range filters {
		if s, err := selector.Parse(f.Type, f.Expression); f == subscription.Unknown || (err == nil && s.Selects(m.Properties)) {
			return f.Expression, false
		}
		expression, excluded = f.Expression, true
	}
	return expression, excluded
}

func (i deliveryTracer) leaseStatus(q state.GroupQueue, l state.Lease) string {
	if i.backlog.Failed(q, offset.Range{Min: l.Message, Max: l.Message + 1}) > 0 {
		return FateRetry
	}
	return FateTaken
}

// leaseEnd converts the end of a lease from group time, by the two clocks of the newest log entry.
func (i deliveryTracer) leaseEnd(groupTime int64) time.Time {
	return time.UnixMilli(i.state.WallTime() + groupTime - i.state.GroupTime())
}

// setRetryStatus looks for copies of m that the consumer group sent back for a retry, that became dead letters, or that
// were resent from the dead-letter topic. If there are any, it fills in f from the newest copy and returns true.
func (i deliveryTracer) setRetryStatus(f *Fate, m *message.Message) bool {
	id, _ := message.Property(m.Properties, message.PropertyUniqueKey)
	if id == "" {
		return false
	}

	retry := message.RetryTopic(f.Group)
	dead := i.newestCopy(message.DLQTopic(f.Group), id, "", m)
	delayed := i.newestCopy(message.ScheduleTopic, id, retry, m)
	retried := i.newestCopy(retry, id, "", m)
	if dead != nil {
		f.Deliveries = int(dead.ReconsumeTimes)
	}

	switch newest := max(physicalOffsetOf(dead), physicalOffsetOf(delayed), physicalOffsetOf(retried)); newest {
	case physicalOffsetOf(nil):
		return false
	case physicalOffsetOf(dead):
		f.Fate = FateDead
	case physicalOffsetOf(delayed):
		f.Fate, f.Due = FateRetry, time.UnixMilli(delayed.StoreTimestamp+i.delayLevels.Delay(delayed.QueueID+1))
		f.Deliveries += int(delayed.ReconsumeTimes)
	default:
		f.Deliveries += int(retried.ReconsumeTimes)
		q := state.GroupQueue{Group: f.Group, Topic: retry, Queue: retried.QueueID}
		switch standing, lease := i.state.Standing(q, retried.QueueOffset); standing {
		case state.Done:
			f.Fate = FatePassed
			f.Deliveries++
		case state.Taken:
			f.Fate, f.Due = i.leaseStatus(q, lease), i.leaseEnd(lease.Until)
			f.Deliveries += lease.Deliveries
		default:
			f.Fate, f.Due = FateRetry, time.UnixMilli(retried.StoreTimestamp)
		}
	}
	return true
}

// physicalOffsetOf returns the physical offset of m, or -1 if m is nil.
func physicalOffsetOf(m *message.Message) offset.Physical {
	if m == nil {
		return -1
	}
	return m.PhysicalOffset
}

// newestCopy returns the newest message of the topic with the given ID, or nil. A message older than original is
// ignored: it is a copy of an earlier send with the same ID. If realTopic is not empty, only messages with that
// destination topic (REAL_TOPIC) count.
func (i deliveryTracer) newestCopy(topic, id, realTopic string, original *message.Message) *message.Message {
	var last *message.Message
	if i.state.Topic(topic) == nil {
		return nil
	}
	examined := 0
	err := forEachWithHash(i.messages, []uint32{msginfo.KeyHash(topic, id)}, original.StoreTimestamp, func(m *message.Message) (found, more bool) {
		if m.Topic != topic || !msginfo.HasKey(m.Properties, id) {
			return false, true
		}
		if target, _ := message.Property(m.Properties, message.PropertyRealTopic); realTopic == "" || target == realTopic {
			last = m
		}
		examined++
		return last != nil, last == nil && examined < copiesExaminedMax
	})
	if err != nil || physicalOffsetOf(last) < original.PhysicalOffset {
		return nil
	}
	return last
}

// copiesExaminedMax is how many copies of a message newestCopy examines in one topic.
const copiesExaminedMax = 64

package broker

import (
	"bytes"
	"errors"
	"hash/crc32"
	"maps"
	"math"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// copiesMax bounds how many messages with a key of one hash are looked at.
	copiesMax = 64
	// copiesAge is how long before the first in doubt a further copy shows that the application sends one message again and again.
	copiesAge = time.Minute
	// delayNoise is what may pass between the moment at which an application computes a time and the one at which its client sends the message.
	delayNoise = time.Second
)

// firsts finds what a send that comes again was stored as before.
type firsts struct {
	replicated
	open    *unanswered
	wall    func() time.Time
	answers func(id uint32) // see member.answers
	workers *workers
	logger  hclog.Logger
	byID    [64]wait.Lock // held while a send that came again looks for the first and is proposed: another attempt may have come with it
}

func newFirsts(m *member) *firsts {
	f := &firsts{replicated: m.replicated, open: m.open, wall: m.wall.now, answers: m.answers, workers: m.workers, logger: m.logger}
	for i := range f.byID {
		f.byID[i] = wait.NewLock()
	}
	return f
}

// doubt reports whether r, which would store a message with this id, may be a retry: of a message that was stored at since (ms) or later. It reports waits
// while that cannot be told yet; then serve is called again.
func (f *firsts) doubt(r *request, id uint32, serve func(*request) error) (since int64, doubt, waits bool, err error) {
	if !f.open.some.Load() && r.retryOf == 0 && r.delay == 0 || r.once {
		return 0, false, false, nil
	}
	now := f.wall()
	if since = r.retryOf; since != 0 {
		r.retryOf = 0
		came := now.Add(-time.Since(r.Received)).UnixMilli()
		if r.delay > 0 {
			came = 0
		}
		if !f.open.answers(id, since, came, r.content(id), r.served) { // unless it is noted again
			return 0, false, true, f.settle(r, id, since, serve)
		}
		f.answers(id)
		connectionOf(r.Conn).sent(id, now.UnixMilli())
		return since, true, false, nil
	}
	if r.delay > 0 { // its client has sent it again, or will
		f.open.add(id, now.Add(-time.Since(r.Received)-r.delay).UnixMilli())
	}
	if since, doubt = f.open.since(id); !doubt {
		return 0, false, false, nil
	}
	return 0, false, true, f.settle(r, id, since, serve)
}

// settle has r served again when everything that was proposed before is applied: the first may still be under way. serve runs among the workers, as the
// first has to be read. The next leader learns from the same entry that r was answered.
func (f *firsts) settle(r *request, id uint32, since int64, serve func(*request) error) error {
	note := state.AppendCommitOffsets(nil, nil) // changes nothing
	if f.state.FeatureLevel() >= state.LevelSends {
		note = state.AppendNoteSends(nil, r.delay == 0, state.NotedSend{ID: id, Since: since})
	}
	r.served = f.open.forgets(id)
	return f.proposer.ProposeReserved(note, 1, settled{f, r, id, since, serve})
}

// settled is the completion of that entry.
type settled struct {
	firsts *firsts
	r      *request
	id     uint32
	since  int64 // see request.retryOf
	serve  func(*request) error
}

func (s settled) Done(o raftlog.Outcome) {
	defer s.r.Recover()
	gate := s.firsts.gate
	if o.Err != nil { // whatever became of the entry, r was not stored
		gate.park(s.r, errNoLeader)
		return
	}
	again := func() {
		one := s.firsts.byID[s.id%uint32(len(s.firsts.byID))]
		one.Lock()
		defer one.Unlock()
		s.r.retryOf = s.since
		content := s.r.content(s.id)
		err := s.serve(s.r)
		s.firsts.open.looked(s.id, content)
		if err != nil {
			gate.settle(s.r, err)
		}
	}
	if !s.firsts.workers.take(s.r, again) {
		gate.retry(s.r)
	}
}

// content is a hash of what attempts to send one message with this id have in common.
func (r *request) content(id uint32) uint32 { return id ^ crc32.ChecksumIEEE(r.Body) }

// find returns the message that m was stored as at since (ms) or later. If there are several, the application means each of them, and m as well.
func (f *firsts) find(id uint32, m *message.Message, since int64) (first message.Message, found bool) {
	places, err := f.state.FindByKey(id, since-copiesAge.Milliseconds(), math.MaxInt64, copiesMax)
	if err != nil {
		f.logger.Warn("a retry may be stored twice", "error", err)
		return first, false
	}
	for i, p := range places {
		if i > 0 && p == places[i-1] {
			continue
		}
		stored, err := f.state.MessageAt(p)
		if errors.Is(err, commitlog.ErrNotFound) {
			continue
		}
		var is message.Message
		if err == nil {
			is, _, err = message.DecodeStored(stored)
		}
		if err != nil {
			f.logger.Warn("a retry may be stored twice", "position", uint64(p), "error", err)
			return first, false
		}
		if !sameMessage(&is, m) {
			continue
		}
		if found {
			f.open.found(id)
			return first, false
		}
		first, found = is, true
	}
	return first, found && first.StoreTimestamp >= since
}

// behind returns the places of count messages that lie one behind the other from first on, if each is the one that m makes.
func (f *firsts) behind(topic uint32, first *message.Message, count int, m func(i int) *message.Message) ([]raftlog.Result, bool) {
	places := make([]raftlog.Result, 0, count)
	k := consumequeue.Key{Topic: topic, Queue: first.QueueID}
	for len(places) < count {
		at := first.QueueOffset + offset.Queue(len(places))
		units, err := f.state.Units(nil, k, at, count-len(places))
		if err != nil || len(units) == 0 {
			return nil, false
		}
		stored, n, err := f.state.AppendMessages(nil, k, at, units, releaseBytes)
		if err != nil {
			return nil, false
		}
		messages, err := decodeAll(stored, n)
		if err != nil {
			return nil, false
		}
		for i := range messages {
			if !sameMessage(&messages[i], m(len(places))) {
				return nil, false
			}
			places = append(places, raftlog.Result{Queue: messages[i].QueueOffset, Position: messages[i].PhysicalOffset})
		}
	}
	return places, true
}

// sameMessage reports whether a client that sends a again may have made b of it: another queue, another address, and the properties in another order.
func sameMessage(a, b *message.Message) bool {
	const hosts = message.FlagBornHostV6 | message.FlagStoreHostV6
	return a.Topic == b.Topic && a.Flag == b.Flag && (a.SysFlag^b.SysFlag)&^hosts == 0 && a.ReconsumeTimes == b.ReconsumeTimes &&
		bytes.Equal(a.Body, b.Body) && maps.Equal(clientProperties(a), clientProperties(b)) && sameDelay(a, b)
}

// sameDelay reports whether both are to be delivered at one time, or equally long after they were sent: an application that sends again after an error may set
// the time anew.
func sameDelay(a, b *message.Message) bool {
	at, timed := message.Property(a.Properties, message.PropertyTimerDeliverMillis)
	bt, again := message.Property(b.Properties, message.PropertyTimerDeliverMillis)
	if timed != again || at == bt {
		return timed == again
	}
	first, err := strconv.ParseInt(at, 10, 64)
	second, err2 := strconv.ParseInt(bt, 10, 64)
	differs := time.Duration((second-b.BornTimestamp)-(first-a.BornTimestamp)) * time.Millisecond
	return err == nil && err2 == nil && differs.Abs() < delayNoise
}

// clientProperties are those that the broker did not add.
func clientProperties(m *message.Message) map[string]string {
	p := message.ParseProperties(m.Properties)
	for _, name := range []string{message.PropertyCluster, message.PropertyRegion, message.PropertyTraceOn, message.PropertyRealQueueID, message.PropertyTimerOutMillis, message.PropertyTimerDeliverMillis} {
		delete(p, name)
	}
	return p
}

// retried answers d if it is a retry of what is stored already. It reports done, too, while that is not known.
func (s *sender) retried(d *draft) (done bool, err error) {
	r, id := d.r, d.id()
	since, doubt, waits, err := s.firsts.doubt(r, id, s.serve)
	if !doubt {
		return waits, err
	}
	first, found := s.firsts.find(id, d.message(0), since)
	if !found || s.hasEnded(&first) {
		return false, nil
	}
	places, whole := s.firsts.behind(d.topic.ID, &first, d.count(), d.message)
	if !whole {
		return false, nil
	}
	queue := first.QueueID
	if d.delay > 0 {
		queue = askedQueue(first.Properties)
	}
	answer := receipt{sender: s, r: r, host: first.StoreHost, queue: queue, unique: d.sent.unique, id: id, at: first.StoreTimestamp}
	if first.Topic == message.TimerTopic {
		due, _ := message.Property(first.Properties, message.PropertyTimerOutMillis)
		answer.handle = recallHandle(d.header.Topic, s.name, due, d.sent.unique)
	}
	s.firsts.open.found(id)
	answer.reply(places)
	if r.late(time.Since(r.Received)) {
		answer.unanswered()
	} else if r.delay > 0 { // the other attempt was answered, as far as anybody knows
		s.firsts.open.answers(id, since, s.firsts.wall().UnixMilli(), 0, math.MaxUint64)
	}
	return true, nil
}

// hasEnded reports whether a message is a half message whose transaction has ended: by a check, as its producer has no answer yet. What that one does next is
// another transaction.
func (s *sender) hasEnded(first *message.Message) bool {
	if first.Topic != message.HalfTopic {
		return false
	}
	_, open := s.state.Waits(state.HalfMessages, first.QueueOffset)
	return !open
}

// askedQueue is the queue that a delayed or half message was sent to.
func askedQueue(properties string) int32 {
	text, _ := message.Property(properties, message.PropertyRealQueueID)
	n, _ := strconv.ParseInt(text, 10, 32) // the broker wrote it
	return int32(n)
}

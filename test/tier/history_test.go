package tier

import (
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/objectstore/memstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var (
	histories = flag.Int("histories", 1, "how many histories TestHistories runs with a tier")
	firstSeed = flag.Uint64("seed", 1, "the seed of the first history")
)

// A history takes about a virtual second for each step. The short one of make test does not wait for all messages to
// expire.
const (
	historySteps      = 250
	shortHistorySteps = 60
)

// history is a random sequence of writes, reads and faults. Every answer is compared with the model.
type history struct {
	*group
	*model
	tiered   bool
	undoes   bool             // a shortened retention can be undone
	sender   *client.Producer // makes one attempt, so a message is stored at most once
	topics   []*historyTopic
	numbered int // messages so far
	promised []promise
	halves   []func(to *member) error // each ends a transaction
	consumed map[consumption]ackState
	digests  map[offset.Index][32]byte

	healthy  bool           // the faults have ended, so every question must be answered
	compared map[string]int // answers by kind of question
	log      []string
}

// historyTopic is the present incarnation of a topic.
type historyTopic struct {
	name      string
	id        uint32
	queues    int32
	retention time.Duration
	expirable int64 // messages up to this store time (ms) may have expired under an earlier retention
}

func (t *historyTopic) key(queue int32) consumequeue.Key {
	return consumequeue.Key{Topic: t.id, Queue: queue}
}

// mayHaveExpired reports whether a message has ever been older than the retention of its topic.
func (t *historyTopic) mayHaveExpired(m modelMessage) bool {
	return m.StoreTimestamp <= max(t.expirable, time.Now().Add(-t.retention).UnixMilli())
}

// promise says how often the message with a number must be in a topic at the end.
type promise struct {
	topic              string
	topicID            uint32 // the promise ends if this topic is deleted; 0 for one that is created on first use
	number             string
	timesMin, timesMax int
}

// The same history also runs without a tier and with an unlimited log, which shows that the model gives the answers of
// such a broker group.
func TestHistories(t *testing.T) {
	race.SkipSlow(t)
	if !testing.Short() {
		t.Run(fmt.Sprint("seed ", *firstSeed, " without a tier"), func(t *testing.T) { playHistory(t, *firstSeed, false) })
	}
	for i := range uint64(*histories) {
		t.Run(fmt.Sprint("seed ", *firstSeed+i), func(t *testing.T) { playHistory(t, *firstSeed+i, true) })
	}
}

func playHistory(t *testing.T, seed uint64, tiered bool) {
	simulate(t, 3, func(g *group) {
		g.rng = rand.New(rand.NewPCG(seed, 2))
		h := &history{group: g, tiered: tiered, sender: g.client.NewProducer(client.ProducerOptions{Retries: -1, NoAutoCreate: true}),
			model:    &model{brokers: map[*member]*broker.Broker{}, queues: map[consumequeue.Key]modelQueue{}},
			consumed: map[consumption]ackState{}, digests: map[offset.Index][32]byte{}, compared: map[string]int{}}
		h.undoes = seed%2 == 0 && !testing.Short()
		g.configure = func(o *broker.Options) {
			o.FollowerReads, o.Tier.CacheBytes = true, oneOf[int64](g.rng, 1, 16<<10, 0)
			if h.undoes {
				o.RetentionUndo = 2 * time.Minute
			}
			if !tiered {
				withoutTier(o)
			}
		}
		var copying sync.WaitGroup
		done := make(chan struct{})
		copying.Go(func() { h.follow(done) })
		defer func() {
			close(done)
			copying.Wait()
			if g.t.Failed() {
				g.t.Log(strings.Join(h.log, "\n"))
			}
		}()
		h.play()
		g.t.Logf("%d messages; answers compared: %v", h.numbered, h.compared)
	})
}

func oneOf[T any](rng *rand.Rand, choices ...T) T { return choices[rng.IntN(len(choices))] }

func (h *history) upTo(d time.Duration) time.Duration { return time.Duration(h.rng.Int64N(int64(d))) }

func (h *history) note(format string, args ...any) {
	h.log = append(h.log, time.Now().Format("04:05.000 ")+fmt.Sprintf(format, args...))
}

// insist repeats a request until it succeeds.
func (h *history) insist(request func() error) {
	h.t.Helper()
	h.until(func() string {
		err := request()
		return unless(err == nil, "%v", err)
	})
}

func (h *history) play() {
	h.restart()
	h.awaitLevel()
	for _, name := range []string{"reader", "retrier", unorderedGroup, orderedGroup} {
		config := protocol.DefaultSubscriptionGroupConfig(name)
		config.RetryMaxTimes = historySteps // no message becomes a dead letter by being popped
		h.insist(func() error { return h.client.Admin().CreateGroup(h.ctx, clusterName, config) })
	}
	for i, retention := range []time.Duration{topicattr.RetentionMin, time.Hour, 2 * time.Hour} {
		h.topics = append(h.topics, &historyTopic{name: fmt.Sprint("t", i), queues: 2})
		h.configureTopic(h.topics[i], retention)
	}
	steps := historySteps
	if testing.Short() {
		steps = shortHistorySteps
	}
	for range steps {
		h.step()
		h.checkInvariants()
	}
	h.endFaults()
	h.readAll()
	if !testing.Short() {
		h.expireAll()
	}
	h.checkEnd()
}

func (h *history) step() {
	if h.rng.IntN(12) == 0 {
		h.changeStore()
	}
	t, leader := oneOf(h.rng, h.topics...), h.leader()
	if h.rng.IntN(20) == 0 {
		h.changeTopic(t)
		return
	}
	anyMember := oneOf(h.rng, leader, oneOf(h.rng, h.members...))
	if anyMember.broker == nil {
		anyMember = leader
	}
	endFault := h.beginFault(leader)
	id := h.rng.Int32N(t.queues)
	switch n := h.rng.IntN(20); {
	case n < 6:
		h.sendSome(t, id)
	case n < 8:
		h.sendPending(t, id)
	case n < 9 && len(h.halves) > 0:
		if at := h.rng.IntN(len(h.halves)); h.halves[at](anyMember) == nil {
			h.halves = slices.Delete(h.halves, at, at+1)
		}
	case n < 10:
		h.sendBack(anyMember, t, id)
	case n < 13:
		h.popAndAck(anyMember, t, oneOf(h.rng, unorderedGroup, orderedGroup))
	case n < 17:
		q := h.model.queue(t.key(id))
		h.checkPull(anyMember, t, id, q.start+offset.Queue(h.rng.IntN(len(q.messages)+1)), oneOf(h.rng, pullFilters...))
	default:
		if q := h.model.queue(t.key(id)); len(q.messages) > 0 {
			h.checkQueries(leader, t, oneOf(h.rng, q.messages...))
		}
	}
	endFault()
	h.run(h.upTo(time.Second))
}

// restart starts the members that are down.
func (h *history) restart() {
	for _, m := range h.members {
		m.boot()
		h.watch(m)
	}
	h.start()
}

// beginFault may arrange a fault for a moment within the next request. end completes the fault.
func (h *history) beginFault(leader *member) (end func()) {
	down := slices.ContainsFunc(h.members, func(m *member) bool { return m.broker == nil })
	other := oneOf(h.rng, h.members...)
	var victims []*member
	var transfer, replace bool
	switch n := h.rng.IntN(100); {
	case down && n < 15:
		return h.restart
	case down || n >= 10:
		return func() {}
	case n < 3:
		victims = []*member{leader}
	case n < 5:
		victims = []*member{other}
	case n < 6:
		victims = h.members
	case n < 9:
		transfer = true
	default:
		replace = true
	}
	var fault sync.WaitGroup
	delay, node := h.upTo(10*time.Millisecond), leader.broker.Node()
	fault.Go(func() {
		<-time.After(delay)
		for _, m := range victims {
			h.net.Host(m.host).Kill()
		}
		if transfer {
			_ = node.TransferLeadership(h.ctx, other.name) // it may be the leader itself
		}
	})
	return func() {
		fault.Wait()
		for _, m := range victims {
			h.note("%s loses power", m.name)
			h.unwatch(m)
			m.crash()
		}
		switch {
		case transfer:
			h.note("leadership goes from %s to %s", leader.name, other.name)
		case len(victims) > 1:
			h.restart()
		case replace:
			h.note("%s is replaced", other.name)
			h.unwatch(other)
			other.replace()
			h.watch(other)
		}
	}
}

// isInventory reports whether a request is the test's own listing of the bucket, which no fault affects.
func isInventory(r memstore.Request) bool { return r.Method == "List" && r.Name == "" }

// hangTime is how long a request to a hanging store takes to fail.
const hangTime = 10 * time.Second

// changeStore gives the object store other faults, or none.
func (h *history) changeStore() {
	rng := rand.New(rand.NewPCG(h.rng.Uint64(), 3)) // used under the store's lock
	faults := map[string]func(memstore.Request) memstore.Fault{
		"healthy": func(memstore.Request) memstore.Fault { return memstore.Fault{} },
		"slow": func(memstore.Request) memstore.Fault {
			return memstore.Fault{Delay: time.Duration(rng.IntN(200)) * time.Millisecond}
		},
		"flaky": func(memstore.Request) memstore.Fault {
			return oneOf(rng, memstore.Fault{}, memstore.Fault{}, memstore.Fault{}, memstore.Fault{Delay: 300 * time.Millisecond}, memstore.Fault{Err: errOutage},
				memstore.Fault{Err: errOutage, LoseResponse: true})
		},
		"down": func(memstore.Request) memstore.Fault { return memstore.Fault{Err: errOutage} },
		"hanging": func(memstore.Request) memstore.Fault {
			return memstore.Fault{Delay: hangTime, Err: errOutage, LoseResponse: true}
		},
	}
	name := oneOf(h.rng, "healthy", "healthy", "healthy", "slow", "slow", "flaky", "flaky", "down", "hanging")
	h.note("the store is %s", name)
	h.store.SetFaults(func(r memstore.Request) memstore.Fault {
		if isInventory(r) {
			return memstore.Fault{}
		}
		return faults[name](r)
	})
}

func (h *history) changeTopic(t *historyTopic) {
	retention := t.retention
	switch h.rng.IntN(4) {
	case 0:
		h.note("%s is deleted", t.name)
		h.insist(func() error {
			if err := h.client.Admin().DeleteTopic(h.ctx, clusterName, t.name); h.state().Topic(t.name) != nil {
				return errors.Join(err, errors.New("the topic still exists"))
			}
			return nil
		})
		h.run(h.upTo(2 * interval))
		*t = historyTopic{name: t.name, queues: 1 + h.rng.Int32N(2)}
	case 1:
		t.queues++
	default:
		retention = oneOf(h.rng, topicattr.RetentionMin, time.Hour, 2*time.Hour)
	}
	h.configureTopic(t, retention)
}

func (h *history) configureTopic(t *historyTopic, retention time.Duration) {
	spec := client.TopicSpec{Name: t.name, ReadQueues: t.queues, Attributes: "+retention=" + topicattr.FormatRetention(retention)}
	h.insist(func() error { return h.client.Admin().CreateTopicAt(h.ctx, h.leader().address(), spec) })
	if t.retention > 0 {
		t.expirable = max(t.expirable, time.Now().Add(-t.retention).UnixMilli())
	}
	t.id, t.retention = h.state().Topic(t.name).ID, retention
	h.note("%+v", *t)
	h.client.ForgetRoute(t.name)
	h.run(100 * time.Millisecond) // followers apply the change
	h.update()
}

// The properties of the messages of a history.
const (
	propertyNumber = "number"
	propertyDigit  = "digit"
)

// Each message has one of sharedKeys, and a key of its own.
var sharedKeys = []string{"k0", "k1", "k2"}

func (h *history) newMessage(t *historyTopic, size int) *client.Message {
	h.numbered++
	m := h.group.newMessage(queue(t.name, 0), size)
	number := strconv.Itoa(h.numbered)
	m.Topic, m.Tags, m.Keys = t.name, oneOf(h.rng, "", "a", "b", "c"), []string{"m" + number, oneOf(h.rng, sharedKeys...)}
	m.Properties = map[string]string{propertyNumber: number, propertyDigit: strconv.Itoa(h.rng.IntN(10)), message.PropertyShardingKey: oneOf(h.rng, "x", "y", "z")}
	return &m
}

// promiseOnce notes that a message must reach its topic once, or at most once if the request has failed.
func (h *history) promiseOnce(t *historyTopic, m *client.Message, err error) {
	p := promise{topic: t.name, topicID: t.id, number: m.Properties[propertyNumber], timesMax: 1}
	if err == nil {
		p.timesMin = 1
	}
	h.promised = append(h.promised, p)
}

// sendSome sends a batch, a few messages, or more than a block of the archive holds.
func (h *history) sendSome(t *historyTopic, id int32) {
	count, size := 1+h.rng.IntN(8), func() int { return 1 + h.rng.IntN(oneOf(h.rng, 10, 300, 300, 3000, 40_000)) }
	switch h.rng.IntN(30) {
	case 0:
		count, size = 30, func() int { return 40_000 }
	case 1, 2, 3, 4, 5, 6:
		batch := make([]*client.Message, 1+h.rng.IntN(40))
		for i := range batch {
			batch[i] = h.newMessage(t, 1+h.rng.IntN(100))
		}
		result, err := h.sender.SendBatch(h.ctx, batch)
		h.note("batch of %d to %v at %d: %v", len(batch), result.Queue, result.QueueOffset, err)
		for _, m := range batch {
			h.promiseOnce(t, m, err)
		}
		return
	}
	var err error
	for ; count > 0 && err == nil; count-- {
		m := h.newMessage(t, size())
		_, err = h.sender.SendTo(h.ctx, queue(t.name, id), m)
		h.promiseOnce(t, m, err)
	}
	h.note("sends to %s/%d up to number %d: %v", t.name, id, h.numbered, err)
}

// sendPending sends a delayed, scheduled or half message.
func (h *history) sendPending(t *historyTopic, id int32) {
	m, isHalf := h.newMessage(t, 100), false
	switch h.rng.IntN(3) {
	case 0:
		m.DelayLevel = 1 + h.rng.IntN(4)
	case 1:
		m.Properties[message.PropertyTimerDelayMillis] = fmt.Sprint(1 + h.upTo(30*time.Second).Milliseconds())
	default:
		m.Properties[message.PropertyTransaction], m.Properties[message.PropertyProducerGroup], isHalf = "true", "producers", true
	}
	result, err := h.sender.SendTo(h.ctx, queue(t.name, id), m)
	h.note("pending message to %s/%d: level %d, %v: %v", t.name, id, m.DelayLevel, m.Properties, err)
	if !isHalf {
		h.promiseOnce(t, m, err)
		return
	}
	outcome := oneOf(h.rng, message.FlagCommit, message.FlagCommit, message.FlagRollback)
	if err == nil && outcome == message.FlagCommit {
		h.promiseOnce(t, m, nil)
	} else {
		h.promised = append(h.promised, promise{topic: t.name, topicID: t.id, number: m.Properties[propertyNumber]})
	}
	if err != nil {
		return
	}
	_, position, err := message.ParseOffsetID(result.OffsetID)
	h.must(err)
	end := &protocol.EndTransactionHeader{Topic: t.name, ProducerGroup: "producers", HalfOffset: int64(result.QueueOffset),
		Position: int64(position), Outcome: outcome, MsgID: result.UniqueID}
	topicID := t.id
	h.halves = append(h.halves, func(to *member) error {
		_, err := h.client.Invoke(h.ctx, to.address(), protocol.CodeEndTransaction, end, nil)
		h.note("end of transaction %d with %d: %v", end.HalfOffset, outcome, err)
		if t.id != topicID {
			return nil
		}
		return err
	})
}

package sim

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/grpcapp"
)

// Proxied is the class of histories in which gRPC applications use two broker groups through the real proxy (checkers
// K31 and K32). It has a load of its own.
const Proxied Class = "H-grpc"

const (
	ordersTopic = "orders" // ordinary, scheduled and transactional messages
	fifoTopic   = "fifo"
	laterTopic  = "later" // fills the disks

	undecidedPrefix = "open-" // of the ids of transactions whose outcome no producer knows

	// livenessMax is how long after the end of all faults every promise must be kept.
	livenessMax = 5 * time.Minute
	// The two tags have the same hash code.
	wantedTag, otherTag = "shop-1a", "shop-2B"
)

func poisoned(id string, _ int) bool         { return strings.HasSuffix(id, "poison") }
func failsOnce(id string, delivery int) bool { return delivery == 1 && strings.HasSuffix(id, "77") }

var (
	// steady are the consumers that receive all the time.
	steady = []grpcapp.Subscription{
		workers, workers,
		{Group: "simple", Topic: ordersTopic, Batch: 32},
		{Group: "ordered-push", Topic: fifoTopic, Ordered: true, Push: true, Batch: 32},
		{Group: "ordered-simple", Topic: fifoTopic, Ordered: true, Batch: 32, Fails: failsOnce, Backoff: 10 * time.Second},
	}
	// late are those that subscribe at the start, and receive only when the load has ended.
	late = []grpcapp.Subscription{
		{Group: "late-simple", Topic: ordersTopic, Tag: wantedTag, Batch: 32},
		{Group: "late-ordered", Topic: fifoTopic, Tag: "rare", Ordered: true, Push: true, Batch: 1},
	}
	workers = grpcapp.Subscription{Group: "workers", Topic: ordersTopic, Push: true, Batch: 32, Fails: poisoned, Backoff: 45 * time.Second}
)

// apps are the gRPC applications of a history.
type apps struct {
	c        *Cluster
	ledger   grpcapp.Ledger
	clients  []*grpcapp.Client
	producer *grpcapp.Producer
	sending  sync.WaitGroup
}

func playProxied(c *Cluster, s Schedule, keep string) *Result {
	a := &apps{c: c}
	a.ledger.ChecksMin = checksMax / 2 // faults lose some
	a.create()
	a.producer = a.newProducer()
	a.newProducer() // is asked about transactions, and knows none
	a.age()
	waiting := a.subscribe()

	load, stopLoad := context.WithCancel(context.Background())
	a.startLoad(load, s.Seed)
	for _, f := range s.Faults {
		c.plan(action{at: c.History.Since() + f.At, fault: true, do: func() { c.groups()[f.Group].Inflict(f) }})
	}
	c.Run(s.Length)
	stopLoad()
	if a.settle() {
		for _, consumer := range waiting {
			consumer.Start()
		}
		a.await("after the faults", a.openTransactions)
		a.fillDisks()
	}

	for _, broken := range a.ledger.Broken() {
		c.fail("K31 gRPC delivery", "%s", broken)
	}
	for _, cl := range a.clients {
		cl.Close()
	}
	a.sending.Wait()
	c.counts.Faults += c.second.counts.Faults
	r := c.conclude(s, keep)
	r.Counts.Acked = a.ledger.Acknowledged(ordersTopic) + a.ledger.Acknowledged(fifoTopic)
	return r
}

func (a *apps) create() {
	admin, ctx := a.c.client("grpc-admin").Admin(), context.Background()
	a.c.until("topics and consumer groups are made", settleMax, func() bool {
		var err error
		for _, name := range []string{ordersTopic, fifoTopic, laterTopic} {
			err = errors.Join(err, admin.CreateTopic(ctx, "Sim", client.TopicSpec{Name: name, ReadQueues: 2}))
		}
		for _, s := range slices.Concat(steady, late) {
			g := protocol.DefaultSubscriptionGroupConfig(s.Group)
			g.ConsumeMessageOrderly = s.Ordered
			if s.Group == workers.Group {
				g.RetryMaxTimes = 1
			}
			err = errors.Join(err, admin.CreateGroup(ctx, "Sim", g))
		}
		return err == nil
	})
}

// options puts the next client on a machine of its own, with a link of 100 Mbit/s. It prefers a member by chance.
func (a *apps) options() grpcapp.Options {
	host := appHost(len(a.clients))
	o := grpcapp.Options{ID: host, Dial: a.c.net.Host(host).Dial, Ledger: &a.ledger}
	for _, g := range a.c.groups() {
		for _, m := range g.members {
			o.Endpoints = append(o.Endpoints, m.host+":"+grpcPort)
			a.c.net.SetRate(m.host, host, 100_000_000/8)
		}
	}
	a.c.rng.Shuffle(len(o.Endpoints), func(i, j int) { o.Endpoints[i], o.Endpoints[j] = o.Endpoints[j], o.Endpoints[i] })
	return o
}

func (a *apps) newProducer() *grpcapp.Producer {
	p, err := grpcapp.NewProducer(a.options(), ordersTopic, fifoTopic, laterTopic)
	if err != nil {
		a.c.t.Fatal(err)
	}
	a.clients = append(a.clients, p.Client)
	return p
}

// age makes the topics old ones, in which a new consumer group does not begin with the first message.
func (a *apps) age() {
	send := func(round string) {
		for i := range 16 {
			a.mustSend(grpcapp.Message{ID: fmt.Sprint(round, i), Topic: ordersTopic, Size: 32 << 10})
		}
	}
	send("old-")
	a.c.Run(2*time.Minute + time.Second)
	send("recent-")
}

func (a *apps) mustSend(m grpcapp.Message) {
	ctx, cancel := context.WithTimeout(context.Background(), settleMax)
	defer cancel()
	if err := a.producer.Send(ctx, m); err != nil {
		a.c.fail("K32 gRPC liveness", "%s is not stored although there is no fault: %v", m.ID, err)
	}
}

// subscribe starts all consumers, and returns those that do not receive yet.
func (a *apps) subscribe() (waiting []*grpcapp.Consumer) {
	for i, s := range slices.Concat(steady, late) {
		a.ledger.Subscribed(s) // nothing is sent until the cluster knows all of them
		consumer, err := grpcapp.NewConsumer(a.options(), s)
		if err != nil {
			a.c.t.Fatal(err)
		}
		a.clients = append(a.clients, consumer.Client)
		a.c.until(s.Group+" has subscribed", settleMax, consumer.Known)
		if i < len(steady) {
			consumer.Start()
		} else {
			waiting = append(waiting, consumer)
		}
	}
	return waiting
}

// startLoad sends until ctx ends: ordinary, scheduled, transactional and ordered messages, and one burst of
// transactions that stay open.
func (a *apps) startLoad(ctx context.Context, seed uint64) {
	lane := func(name string, number uint64, every time.Duration, fill func(m *grpcapp.Message, n int, r *rand.Rand)) {
		r := rand.New(rand.NewPCG(seed, number))
		a.sending.Go(func() {
			for n := 0; ctx.Err() == nil; n++ {
				m := grpcapp.Message{ID: fmt.Sprint(name, "-", n), Topic: ordersTopic, Tag: []string{wantedTag, otherTag, "else"}[r.IntN(3)]}
				fill(&m, n, r)
				_ = a.producer.Send(ctx, m) // the ledger has the outcome
				time.Sleep(every)
			}
		})
	}
	lane("plain", 0, 100*time.Millisecond, func(m *grpcapp.Message, n int, _ *rand.Rand) {
		if n%50 == 49 {
			m.ID += "-poison"
		}
	})
	lane("scheduled", 1, 400*time.Millisecond, func(m *grpcapp.Message, _ int, r *rand.Rand) { m.Delay = time.Duration(1+r.IntN(20)) * time.Second })
	lane("transaction", 2, 400*time.Millisecond, func(m *grpcapp.Message, _ int, r *rand.Rand) {
		m.Outcome, m.Silent = []grpcapp.Outcome{grpcapp.Commit, grpcapp.Commit, grpcapp.Rollback}[r.IntN(3)], r.IntN(2) == 0
	})
	for key := range uint64(3) {
		lane(fmt.Sprint("key", key), 3+key, 100*time.Millisecond, func(m *grpcapp.Message, n int, _ *rand.Rand) {
			m.Topic, m.MessageGroup = fifoTopic, fmt.Sprint("key", key)
			if n%60 == 59 {
				m.Tag = "rare"
			}
		})
	}
	for n := range 400 {
		a.sending.Go(func() {
			_ = a.producer.Send(ctx, grpcapp.Message{ID: fmt.Sprint(undecidedPrefix, n), Topic: ordersTopic, Size: 2 << 10, Outcome: grpcapp.Undecided, Silent: true})
		})
	}
}

// settle ends all faults and waits until both broker groups are whole.
func (a *apps) settle() bool {
	for _, g := range a.c.groups() {
		g.healAll()
	}
	a.c.History.Event("settle")
	defer a.sending.Wait()
	return a.c.until("the broker groups are whole", settleMax, func() bool {
		return !slices.ContainsFunc(a.c.groups(), func(g *Cluster) bool {
			g.startAll()
			return !g.healthy()
		})
	})
}

// await is the liveness check: within livenessMax, neither the ledger nor also has anything pending.
func (a *apps) await(when string, also func() []string) bool {
	for began := a.c.History.Since(); ; a.c.Run(time.Second) {
		a.readDeadLetters()
		pending := append(a.ledger.Pending(), also()...)
		if len(pending) == 0 {
			a.c.History.Event("all promises are kept %v %s", a.c.History.Since()-began, when)
			return true
		}
		if a.c.History.Since()-began > livenessMax {
			a.c.fail("K32 gRPC liveness", "%v %s: %s", livenessMax, when, strings.Join(pending, "; "))
			return false
		}
	}
}

// states are those of the first member of each broker group.
func (a *apps) states() (all []*state.State) {
	for _, g := range a.c.groups() {
		if p := g.members[0].proc; p != nil {
			all = append(all, p.broker.State())
		}
	}
	return all
}

// queuesOf returns the ranges of a topic's queues.
func queuesOf(s *state.State, topic string) map[consumequeue.Key]offset.Range {
	all := map[consumequeue.Key]offset.Range{}
	if t := s.Topic(topic); t != nil {
		for id := range t.ReadQueues {
			k := consumequeue.Key{Topic: t.ID, Queue: id}
			all[k] = s.Range(k)
		}
	}
	return all
}

func (a *apps) readDeadLetters() {
	for _, s := range a.states() {
		for k, r := range queuesOf(s, message.DLQTopic(workers.Group)) {
			units, _ := s.Units(nil, k, r.Min, int(r.Max-r.Min)) // what cannot be read stays pending
			for _, u := range units {
				if id := idAt(s, u.Position); id != "" {
					a.ledger.DeadLetter(workers.Group, id)
				}
			}
		}
	}
}

// openTransactions counts the transactions that are open although their producer knows the outcome. Those of the burst
// get no answer, and stay open until they hold a full disk.
func (a *apps) openTransactions() (pending []string) {
	for _, s := range a.states() {
		open := 0
		for k, r := range queuesOf(s, message.HalfTopic) {
			units, _ := s.Units(nil, k, r.Min, int(r.Max-r.Min))
			for i, u := range units {
				if _, waits := s.Waits(state.HalfMessages, r.Min+offset.Queue(i)); waits && !strings.HasPrefix(idAt(s, u.Position), undecidedPrefix) {
					open++
				}
			}
		}
		if open > 0 {
			pending = append(pending, fmt.Sprintf("%d transactions are open", open))
		}
	}
	return pending
}

// idAt returns the id of a stored message, or "" if it cannot be read.
func idAt(s *state.State, position offset.Physical) (id string) {
	stored, _ := s.MessageAt(position)
	if m, _, err := message.DecodeStored(stored); err == nil {
		id, _ = message.Property(m.Properties, message.PropertyUniqueKey)
	}
	return id
}

// fillDisks has scheduled messages fill the disks, so that retention removes all that it may, while messages wait for
// their next attempt. All scheduled messages must be released, the others must become dead letters, and sends must be
// accepted again.
func (a *apps) fillDisks() {
	for n := range 4 {
		id := fmt.Sprint("last-", n, "-poison")
		a.mustSend(grpcapp.Message{ID: id, Topic: ordersTopic})
		a.c.until("all consumer groups have got "+id, settleMax, func() bool {
			return a.ledger.Deliveries(workers.Group, id) > 0 && a.ledger.Deliveries("simple", id) > 0
		})
	}
	for _, g := range a.c.groups() {
		room := int64(6 << 20)
		if fillsLargeDisk(g) {
			room = grpcReserve * 9 / 10
		}
		for _, m := range g.members {
			g.FillDisk(m.name, grpcReserve+room)
		}
	}
	a.sendUntilRefused()
	a.awaitSlowMember()
	scheduled := a.ledger.Acknowledged(laterTopic)
	released := a.await("after the disks were full", func() []string {
		missing := offset.Queue(scheduled)
		for _, s := range a.states() {
			for _, r := range queuesOf(s, laterTopic) {
				missing -= r.Max
			}
		}
		if missing > 0 {
			return []string{fmt.Sprintf("%d of %d scheduled messages are not released", missing, scheduled)}
		}
		return nil
	})
	if released {
		a.mustSend(grpcapp.Message{ID: "after-full", Topic: laterTopic})
	}
}

// sendUntilRefused sends scheduled messages until eight in a row are refused, or until a minute after the first
// refusal: once the first messages are due, retention frees room again and again.
func (a *apps) sendUntilRefused() {
	const delay = time.Minute
	once, cancel := context.WithCancel(context.Background())
	cancel()
	began, size := a.c.History.Since(), 128<<10
	var firstRefusal time.Duration
	for n, refused := 0, 0; refused < 8 && (firstRefusal == 0 || a.c.History.Since()-firstRefusal < time.Minute); n++ {
		switch elapsed := a.c.History.Since() - began; {
		case elapsed > 6*delay && firstRefusal == 0:
			a.c.fail("K31 gRPC delivery", "no scheduled message was refused within %v, although the disks should be full", elapsed)
			return
		case elapsed > 2*delay && firstRefusal == 0: // a slow disk takes so few messages per minute that their delivery frees as much as they take
			size = 1 << 20
		}
		refused++
		if a.producer.Send(once, grpcapp.Message{ID: fmt.Sprint("fill-", n), Topic: laterTopic, Size: size, Delay: delay}) == nil {
			refused = 0
		} else if firstRefusal == 0 {
			firstRefusal = a.c.History.Since()
		}
		a.c.Run(tick / 5)
		a.readDeadLetters() // before retention removes them
	}
}

// awaitSlowMember waits until the member with the slowest disk has the log that was written so far. Until then it sets
// the pace of retention, which keeps the log that a voter lacks. Only with fsyncs of 320 ms and the large disk does
// that take longer than livenessMax, so no other history waits. The wait ends with an error if the member makes no
// progress.
func (a *apps) awaitSlowMember() {
	if slowest := a.c.opts.sync * time.Duration(a.c.opts.uneven); slowest < 320*time.Millisecond || !fillsLargeDisk(a.c) {
		return
	}
	applied := func(member int) offset.Index { return a.c.members[member].proc.broker.State().Applied() }
	slow, end := len(a.c.members)-1, applied(0)
	for progresses := true; progresses && applied(slow) < end; {
		before := applied(slow)
		progresses = a.c.until("the slow member applies an entry", time.Minute, func() bool {
			a.readDeadLetters()
			return applied(slow) > before
		})
	}
}

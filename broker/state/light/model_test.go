package light

import (
	"bytes"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

var seeds = flag.Int("seeds", 6, "histories of TestTableAgainstModel")

// modelQueue is a light queue in the plainest form: nothing is encoded, and each consumer has a status for each
// message.
type modelQueue struct {
	Queue
	references []Reference // of [First, Next)
	consumers  map[string]*modelConsumer
}

type modelConsumer struct {
	next   offset.Queue
	leases map[offset.Queue]Lease
}

// model runs one history on a table that never restarts, on one that often does, and on the model.
type model struct {
	*testing.T
	*rand.Rand
	steady, restarted *fixture

	queues   map[string]*modelQueue // including orphans
	floor    offset.Queue
	topics   [2]uint32
	ordinals [3]offset.Queue // next, by queue id
	gone     offset.Queue    // messages below this ordinal
	issued   map[string]offset.Queue
	fence    int64
}

func (m *model) both(do func(*fixture)) { do(m.steady); do(m.restarted) }

func (m *model) expect(code int32, command []byte) {
	m.Helper()
	m.both(func(f *fixture) { f.expect(code, command) })
}

// name prefers a few queues, so that they grow long.
func (m *model) name() string { return fmt.Sprint("q", m.IntN(1+m.IntN(2)*m.IntN(80))) }

// group returns long names too, so that consumers fill many pages. One name is a suffix of another.
func (m *model) group() string {
	return []string{"g", "gg", strings.Repeat("h", 300), strings.Repeat("i", NameBytesMax)}[m.IntN(1+m.IntN(4))]
}

func (m *model) live(name string) *modelQueue {
	if q := m.queues[name]; q != nil && !m.steady.deleted[q.Parent] {
		return q
	}
	return nil
}

func (m *model) remove(name string) {
	if q := m.queues[name]; q != nil {
		m.floor = max(m.floor, q.Next)
		delete(m.queues, name)
	}
}

func (m *model) ensure(name string) *modelQueue {
	if m.live(name) == nil {
		m.remove(name)
		now := m.steady.now
		m.queues[name] = &modelQueue{Queue: Queue{Name: name, First: m.floor, Next: m.floor, LastWrite: now, LastUse: now}, consumers: map[string]*modelConsumer{}}
	}
	return m.queues[name]
}

func (m *model) send() {
	parent, names := m.topics[m.IntN(8)/7], []string{m.name(), m.name()}[:1+m.IntN(2)]
	for range 1 + m.IntN(2)*m.IntN(20) {
		d, ref := Dispatch{Names: names, Admitted: m.IntN(4) == 0}, Reference{Queue: m.Int32N(3)}
		ref.Ordinal = m.ordinals[ref.Queue]
		m.ordinals[ref.Queue] += 1 + offset.Queue(m.IntN(200))
		isForeign := func(name string) bool { q := m.live(name); return q != nil && q.Parent != 0 && q.Parent != parent }
		want := codeOK
		if !d.Admitted && slices.ContainsFunc(names, isForeign) {
			want = OtherParent
		}
		m.both(func(f *fixture) {
			if code, _ := f.dispatch(parent, d, ref); code != want {
				m.Fatalf("send: result %d, want %d", code, want)
			}
		})
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			if want != codeOK || isForeign(name) {
				continue
			}
			q := m.ensure(name)
			if got := m.steady.offsets(name).Max - 1; got < m.issued[name] {
				m.Fatalf("%s issued offset %d, and %d before", name, got, m.issued[name]-1)
			}
			q.Parent, q.Next, q.references, q.LastWrite, q.LastUse = parent, q.Next+1, append(q.references, ref), m.steady.now, m.steady.now
			m.issued[name] = q.Next
			if !slices.Contains(m.steady.changes, Change{Kind: Appended, Queue: name, Parent: parent}) {
				m.Fatalf("no change for %s", name)
			}
		}
	}
}

func (c *modelConsumer) sorted() []Lease {
	var all []Lease
	for _, at := range slices.Sorted(maps.Keys(c.leases)) {
		all = append(all, c.leases[at])
	}
	return all
}

func (c *modelConsumer) committed() offset.Queue {
	return slices.Min(append(slices.Collect(maps.Keys(c.leases)), c.next))
}

func (m *model) commit() {
	c := Commit{Queue: m.name(), Group: m.group(), Mode: CommitMode(m.IntN(4))}
	c.Offset = max(0, m.steady.offsets(c.Queue).Max+3-offset.Queue(m.IntN(60)))
	m.expect(codeOK, AppendCommits(nil, c))
	if q := m.live(c.Queue); c.Mode == Forget {
		if q != nil && q.consumers[c.Group] != nil {
			delete(q.consumers, c.Group)
			q.LastUse = m.steady.now
		}
		return
	}
	q := m.ensure(c.Queue)
	at, old := min(max(c.Offset, q.First), q.Next), q.consumers[c.Group]
	switch {
	case old != nil && c.Mode == Start:
		return
	case old != nil && c.Mode == Advance && at >= old.committed():
		maps.DeleteFunc(old.leases, func(o offset.Queue, _ Lease) bool { return o < at })
		old.next = max(old.next, at)
	default:
		q.consumers[c.Group] = &modelConsumer{next: at, leases: map[offset.Queue]Lease{}}
	}
	q.LastUse = m.steady.now
}

// take proposes any mixture of leased and new messages, so many takes break a rule.
func (m *model) take() {
	m.fence++
	now := m.steady.now
	t := Take{Queue: m.name(), Group: m.group(), Ordered: m.IntN(2) == 0, Attempt: m.Uint64N(3),
		Fence: max(1, m.fence-int64(m.IntN(10)/9*50)), Lease: time.Duration(m.IntN(200)) * time.Millisecond}
	q := m.live(t.Queue)
	if q == nil {
		m.expect(codeStale, AppendTake(nil, &t))
		return
	}
	c := q.consumers[t.Group]
	if c == nil {
		c = &modelConsumer{next: q.First, leases: map[offset.Queue]Lease{}}
	}
	t.From = c.next + offset.Queue(m.IntN(12)/11)
	t.To = t.From + offset.Queue(m.IntN(4))
	valid := t.From == t.To || (t.From == c.next && t.To <= q.Next)
	after := maps.Clone(c.leases)
	blocked, repeated := c.runningLeases(t.Attempt, now)
	var passed, foreign bool
	for _, l := range c.sorted() {
		foreign = foreign || l.Attempt != t.Attempt
		breaksOrder := t.Ordered && (blocked || (repeated && foreign))
		available := (l.End <= now || isOfAttempt(l, t.Attempt)) && !breaksOrder
		switch choice := m.IntN(20); {
		case choice == 0:
			t.Dropped, valid = append(t.Dropped, l.Offset), valid && available
			delete(after, l.Offset)
		case choice == 1, choice > 2 && available:
			overtakes := t.Ordered && passed
			t.Messages, valid = append(t.Messages, l.Offset), valid && available && l.Fence < t.Fence && !overtakes
			if l.End <= now {
				l.Deliveries++
			}
			after[l.Offset] = Lease{Offset: l.Offset, Fence: t.Fence, Attempt: t.Attempt, Deliveries: l.Deliveries, End: now + t.Lease.Milliseconds()}
		default:
			passed = true
		}
	}
	newOvertakes := t.Ordered && (passed || repeated || blocked)
	for at := t.From; at < t.To; at++ {
		if m.IntN(5) > 0 {
			t.Messages, valid = append(t.Messages, at), valid && !newOvertakes
			after[at] = Lease{Offset: at, Fence: t.Fence, Attempt: t.Attempt, Deliveries: 1, End: now + t.Lease.Milliseconds()}
		}
	}
	if !valid {
		m.expect(codeStale, AppendTake(nil, &t))
		return
	}
	m.expect(codeOK, AppendTake(nil, &t))
	q.consumers[t.Group], q.LastUse = &modelConsumer{next: c.next + t.To - t.From, leases: after}, now
}

func isOfAttempt(l Lease, attempt uint64) bool {
	return attempt != 0 && l.Attempt == attempt && !l.Suspended
}

// runningLeases reports whether c has unexpired leases of other attempts, and of the given one.
func (c *modelConsumer) runningLeases(attempt uint64, now int64) (ofOthers, ofAttempt bool) {
	for _, l := range c.leases {
		switch {
		case l.End <= now:
		case isOfAttempt(l, attempt):
			ofAttempt = true
		default:
			ofOthers = true
		}
	}
	return ofOthers, ofAttempt
}

func (m *model) settleOrRenew() {
	n := Renewal{Queue: m.name(), Group: m.group(), Lease: time.Duration(m.IntN(100)) * time.Millisecond, Suspend: m.IntN(2) == 0, Fence: m.Int64N(2) * m.fence}
	settle, want := m.IntN(2) == 0, codeOK
	q := m.live(n.Queue)
	if q == nil || q.consumers[n.Group] == nil {
		m.expect(codeStale, AppendSettle(nil, n.Queue, n.Group, []Delivery{{0, 1}}, false))
		return
	}
	c := q.consumers[n.Group]
	for _, l := range c.sorted() {
		switch m.IntN(8) {
		case 0, 1:
			continue
		case 2:
			n.Messages, want = append(n.Messages, Delivery{l.Offset, l.Fence + 1}), codeStale
			continue
		}
		n.Messages = append(n.Messages, Delivery{l.Offset, l.Fence})
		switch {
		case settle:
			delete(c.leases, l.Offset)
		case n.Fence == l.Fence:
			want = codeStale
			continue
		default:
			if n.Suspend && !l.Suspended {
				l.Suspended, l.Deliveries = true, l.Deliveries-1
			}
			l.Fence, l.End = max(l.Fence, n.Fence), m.steady.now+n.Lease.Milliseconds()
			c.leases[l.Offset] = l
		}
		q.LastUse = m.steady.now
	}
	if settle {
		m.expect(want, AppendSettle(nil, n.Queue, n.Group, n.Messages, false))
	} else {
		m.expect(want, AppendRenewal(nil, &n))
	}
}

func (m *model) sweep() {
	m.gone += offset.Queue(m.Int64N(int64(slices.Max(m.ordinals[:])-m.gone)/2 + 1))
	expired := func(q Queue) bool { return q.LastUse < m.steady.now-3000 }
	m.both(func(f *fixture) { f.sweep(Sweep{Expired: expired}, m.gone) })
	for name, q := range m.queues {
		if m.live(name) == nil || (q.First == q.Next && len(q.consumers) == 0) || expired(q.Queue) {
			m.remove(name)
			continue
		}
		for len(q.references) > 0 && q.references[0].Ordinal < m.gone {
			q.First, q.references = q.First+1, q.references[1:]
		}
		for _, c := range q.consumers {
			c.next = max(c.next, q.First)
			maps.DeleteFunc(c.leases, func(at offset.Queue, _ Lease) bool { return at < q.First })
		}
	}
}

func (m *model) rare() {
	switch m.IntN(4) {
	case 0:
		name := m.name()
		m.expect(codeOK, AppendDelete(nil, name))
		m.remove(name)
	case 1:
		group := m.group()
		m.both(func(f *fixture) { f.RemoveGroup(group) })
		for _, q := range m.queues {
			delete(q.consumers, group)
		}
	case 2:
		i := m.IntN(2)
		m.both(func(f *fixture) { f.deleted[m.topics[i]] = true })
		m.topics[i] += 2
	case 3:
		m.floor = m.steady.Highest() + m.floor/2 + offset.Queue(m.IntN(3))
		m.both(func(f *fixture) { f.Renumber(m.floor) })
		for _, q := range m.queues {
			by := m.floor - q.Next
			q.First, q.Next = q.First+by, m.floor
			for _, c := range q.consumers {
				old := c.sorted()
				clear(c.leases)
				for _, l := range old {
					l.Offset += by
					c.leases[l.Offset] = l
				}
				c.next += by
			}
		}
	}
}

func (m *model) check() {
	f := m.restarted
	var queues []Queue
	var unread []string
	counts := map[uint32]int{}
	for _, name := range slices.Sorted(maps.Keys(m.queues)) {
		q := m.live(name)
		if q == nil {
			if got, ok := f.Queue(name); ok || got.First != got.Next || got.Next < m.issued[name] {
				m.Fatalf("the queue of a deleted topic is %+v", got)
			}
			continue
		}
		queues, counts[q.Parent] = append(queues, q.Queue), counts[q.Parent]+1
		skip, count := m.IntN(len(q.references)+1), m.IntN(100)
		if got, _ := f.References(nil, name, q.First+offset.Queue(skip), count); !slices.Equal(got, q.references[skip:min(skip+count, len(q.references))]) {
			m.Fatalf("%s has the references %v after the first %d of %v", name, got, skip, q.references)
		}
		var want []Consumer
		for _, group := range slices.Sorted(maps.Keys(q.consumers)) {
			want = append(want, Consumer{group, q.consumers[group].next, q.consumers[group].sorted()})
		}
		if got := f.Consumers(name, "", 10); !reflect.DeepEqual(got, want) {
			m.Fatalf("%s has the consumers %+v, want %+v", name, got, want)
		}
		if c := q.consumers["g"]; (c == nil && q.First < q.Next) || (c != nil && c.committed() < q.Next) {
			unread = append(unread, name)
		}
	}
	if got := slices.Collect(f.Queues(Filter{})); !slices.Equal(got, queues) {
		m.Fatalf("queues %+v, want %+v", got, queues)
	}
	var got []string
	for p := range f.Progress(Filter{}, "g", true) {
		if _, ready := p.Consumer.ReadyAt(p.Queue, true); ready && p.Consumer.Lag(p.Queue) > 0 {
			got = append(got, p.Queue.Name)
		}
	}
	if !slices.Equal(got, unread) {
		m.Fatalf("unread queues %v, want %v", got, unread)
	}
	for parent := range slices.Max(m.topics[:]) + 1 {
		if f.Count(parent) != counts[parent] {
			m.Fatalf("topic %d has %d queues, want %d", parent, f.Count(parent), counts[parent])
		}
	}
	if !maps.EqualFunc(m.steady.records(), f.records(), bytes.Equal) {
		m.Fatal("a restart has changed the records")
	}
}

func TestTableAgainstModel(t *testing.T) {
	for seed := range *seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{T: t, Rand: rand.New(rand.NewPCG(uint64(seed), 0)), steady: newFixture(t), restarted: newFixture(t),
				queues: map[string]*modelQueue{}, issued: map[string]offset.Queue{}, topics: [2]uint32{1, 2}}
			for range 2000 {
				elapsed := m.Int64N(10)
				m.both(func(f *fixture) { f.now, f.changes = f.now+elapsed, f.changes[:0] })
				switch choice := m.IntN(100); {
				case choice < 25:
					m.send()
				case choice < 37:
					m.commit()
				case choice < 72:
					m.take()
				case choice < 92:
					m.settleOrRenew()
				case choice < 93:
					m.sweep()
				case choice < 94:
					m.rare()
				case choice < 96:
					m.restarted.restart()
				case choice < 98:
					m.steady.checkpoint()
				default:
					m.check()
				}
			}
			m.check()
		})
	}
}

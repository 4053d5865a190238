package light

import (
	"math"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// The kinds of the commands. All need the feature level state.LevelTopicKinds. A command with an empty or too long
// name, or a negative number, has the result state.Invalid and no effect.
const (
	KindCommit uint8 = 37
	KindTake   uint8 = 38
	KindSettle uint8 = 39
	KindRenew  uint8 = 40
	KindRemove uint8 = 41
)

func begin(dst []byte, kind uint8, span uint16) ([]byte, int) {
	return commitlog.BeginSubRecord(dst, kind, 1, span)
}

func finish(dst []byte, start int) []byte {
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// CommitMode says what a [Commit] does.
type CommitMode uint8

const (
	// Advance is a client's commit: it ends the leases below the offset. Below the committed offset it acts like Reset.
	Advance CommitMode = iota
	// Start sets the offset only if the consumer group has none.
	Start
	// Reset sets the offset and ends all leases.
	Reset
	// Forget removes the consumer group's offset and leases. Offset is ignored.
	Forget
)

// Commit changes the offset of a consumer group in a light queue. The offset is limited to the queue's [First, Next],
// so 0 means the beginning and [End] the end. A queue that does not exist is created empty, with Parent as its parent;
// that may be 0 if it is not known.
type Commit struct {
	Queue, Group string
	Mode         CommitMode
	Offset       offset.Queue
	Parent       uint32
}

// End is above every offset.
const End offset.Queue = numberMax

// AppendCommits appends the command that changes consumer offsets. Each commit takes effect by itself. The result is
// that of the first one that was refused: TooManyQueues, Full or state.NoSuchTopic.
func AppendCommits(dst []byte, all ...Commit) []byte {
	dst, start := begin(dst, KindCommit, 0)
	for _, c := range all {
		dst = appendText(appendText(dst, c.Queue), c.Group)
		dst = appendNumber(appendNumber(appendNumber(dst, c.Mode), min(c.Offset, End)), c.Parent)
	}
	return finish(dst, start)
}

func decodeCommits(b []byte) (all []Commit, ok bool) {
	r := reader{src: b}
	for len(r.src) > 0 {
		all = append(all, Commit{
			Queue:  string(r.name()),
			Group:  string(r.name()),
			Mode:   CommitMode(r.upTo(uint64(Forget))),
			Offset: r.offset(),
			Parent: r.uint32(),
		})
	}
	return all, r.done()
}

// Take leases messages of a light queue to a consumer group. state.MessageReader.PlanLightPop prepares one.
type Take struct {
	Queue, Group string
	Ordered      bool
	Attempt      uint64 // hash of the pop's attempt id, with which a repeated pop gets the same messages and counts no delivery; 0 if there is none
	Fence        int64  // positive, and above that of each lease that is replaced; usually the pop time in ms
	Lease        time.Duration
	// [From, To) are the messages that the consumer group gets for the first time. Unless that is empty, From must be the
	// consumer's Next. Those that are not in Messages are done without a delivery.
	From, To offset.Queue
	Messages []offset.Queue // to lease, ascending. Those outside [From, To) must have a lease that Consumer.Deliverable returns
	Dropped  []offset.Queue // ascending; such leases too, whose messages are done without a delivery because they are gone or filtered out
	Followed bool           // the next command takes effect only if this one does
}

// IsEmpty reports whether t would change nothing.
func (t *Take) IsEmpty() bool { return t.From == t.To && len(t.Messages)+len(t.Dropped) == 0 }

// AppendTake appends the command that leases messages, all or none. A consumer group without an offset begins at the
// queue's First. The result is state.Stale if a condition of [Take] does not hold, or TooManyLeases or Full. On success
// its Detail is the []Lease of t.Messages.
func AppendTake(dst []byte, t *Take) []byte {
	span := uint16(0)
	if t.Followed {
		span = 1
	}
	dst, start := begin(dst, KindTake, span)
	dst = appendFlag(appendText(appendText(dst, t.Queue), t.Group), t.Ordered)
	dst = appendNumber(appendNumber(appendNumber(dst, t.Attempt), t.Fence), t.Lease.Milliseconds())
	dst = appendNumber(appendNumber(dst, t.From), t.To-t.From)
	return finish(appendOffsets(appendOffsets(dst, t.Messages), t.Dropped), start)
}

func decodeTake(b []byte) (t Take, ok bool) {
	r := reader{src: b}
	t = Take{
		Queue:   string(r.name()),
		Group:   string(r.name()),
		Ordered: r.flag(),
		Attempt: r.upTo(math.MaxUint64),
		Fence:   r.number(),
		Lease:   r.lease(),
		From:    r.offset(),
	}
	t.To = t.From + r.offset()
	t.Messages, t.Dropped = r.offsets(), r.offsets()
	return t, r.done() && t.Fence > 0
}

func (r *reader) lease() time.Duration { return time.Duration(r.upTo(1<<40)) * time.Millisecond }

func appendOffsets(dst []byte, ascending []offset.Queue) []byte {
	dst = appendNumber(dst, len(ascending))
	var next offset.Queue
	for _, at := range ascending {
		dst, next = appendNumber(dst, at-next), at+1
	}
	return dst
}

func (r *reader) offsets() (ascending []offset.Queue) {
	var next offset.Queue
	for n := r.count(); n > 0 && !r.bad; n-- {
		at := next + r.offset()
		r.require(at <= numberMax)
		ascending, next = append(ascending, at), at+1
	}
	return ascending
}

// Delivery identifies one delivery of a message, by its offset in the light queue and the fence of its lease.
type Delivery struct {
	Offset offset.Queue
	Fence  int64
}

func appendDeliveries(dst []byte, all []Delivery) []byte {
	for _, d := range all {
		dst = appendNumber(appendNumber(dst, d.Offset), d.Fence)
	}
	return dst
}

func (r *reader) deliveries() (all []Delivery) {
	for len(r.src) > 0 {
		all = append(all, Delivery{r.offset(), r.number()})
	}
	return all
}

// AppendSettle appends the command that acknowledges messages whose leases still have these fences, expired or not. The
// result is state.Stale if any was not acknowledged by this command; the others are. [Consumer.Lease] tells whether it
// was done before. If followed is true, the next command, which stores a dead letter, takes effect only if the result
// is state.OK.
func AppendSettle(dst []byte, queue, group string, all []Delivery, followed bool) []byte {
	span := uint16(0)
	if followed {
		span = 1
	}
	dst, start := begin(dst, KindSettle, span)
	return finish(appendDeliveries(appendText(appendText(dst, queue), group), all), start)
}

func decodeSettle(b []byte) (queue, group string, all []Delivery, ok bool) {
	r := reader{src: b}
	queue = string(r.name())
	group = string(r.name())
	all = r.deliveries()
	return queue, group, all, r.done()
}

// Renewal changes the invisibility timeout of leased messages, from the group time of its entry.
type Renewal struct {
	Queue, Group string
	Fence        int64 // the new one, above the present one; 0 keeps it
	Lease        time.Duration
	Suspend      bool // the last delivery does not count. Repeating this for one delivery changes only the timeout
	Messages     []Delivery
}

// AppendRenewal appends the command that changes leases that still have the given fences. The result is state.Stale if
// any did not change; the others do.
func AppendRenewal(dst []byte, n *Renewal) []byte {
	dst, start := begin(dst, KindRenew, 0)
	dst = appendText(appendText(dst, n.Queue), n.Group)
	dst = appendFlag(appendNumber(appendNumber(dst, n.Fence), n.Lease.Milliseconds()), n.Suspend)
	return finish(appendDeliveries(dst, n.Messages), start)
}

func decodeRenewal(b []byte) (n Renewal, ok bool) {
	r := reader{src: b}
	n = Renewal{
		Queue:    string(r.name()),
		Group:    string(r.name()),
		Fence:    r.number(),
		Lease:    r.lease(),
		Suspend:  r.flag(),
		Messages: r.deliveries(),
	}
	return n, r.done()
}

// removal is one element of a KindRemove command.
type removal struct {
	queue   string
	what    removalKind
	offset  offset.Queue
	lastUse int64
}

type removalKind uint8

const (
	removeQueue      removalKind = iota // whatever it holds
	removeIfUnused                      // the queue, if offset is its Next and lastUse its LastUse
	removeReferences                    // those below offset
	removeRead                          // the references below offset that no consumer still needs
)

// AppendDelete appends the command that removes light queues with their unread messages, consumer offsets and leases.
// The messages stay in the parent topic. A name that does not exist is skipped. The Detail of the result is the int
// number of queues that were removed.
func AppendDelete(dst []byte, names ...string) []byte {
	all := make([]removal, len(names))
	for i, name := range names {
		all[i].queue = name
	}
	return appendRemovals(dst, all)
}

// AppendExpire is [AppendDelete] for queues that have not been written or read since they were described. The others
// are skipped.
func AppendExpire(dst []byte, queues ...Queue) []byte {
	all := make([]removal, len(queues))
	for i, q := range queues {
		all[i] = expiryOf(q)
	}
	return appendRemovals(dst, all)
}

func expiryOf(q Queue) removal { return removal{q.Name, removeIfUnused, q.Next, q.LastUse} }

func appendRemovals(dst []byte, all []removal) []byte {
	dst, start := begin(dst, KindRemove, 0)
	for _, one := range all {
		dst = appendNumber(appendNumber(appendNumber(appendText(dst, one.queue), one.what), one.offset), one.lastUse)
	}
	return finish(dst, start)
}

func decodeRemovals(b []byte) (all []removal, ok bool) {
	r := reader{src: b}
	for len(r.src) > 0 {
		all = append(all, removal{string(r.name()), removalKind(r.upTo(uint64(removeRead))), r.offset(), r.number()})
	}
	return all, r.done()
}

// HasGroup reports whether a command is one of this package that changes the progress of a consumer group.
func HasGroup(kind uint8, payload []byte, group string) bool {
	switch kind {
	case KindCommit:
		all, _ := decodeCommits(payload)
		return slices.ContainsFunc(all, func(c Commit) bool { return c.Group == group })
	case KindTake, KindSettle, KindRenew:
		r := reader{src: payload}
		r.name() // the name of the queue
		return string(r.name()) == group
	}
	return false
}

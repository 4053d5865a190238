package lite

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/offsets"
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/stats"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// topicsPerBatchMax is how many lite topics a pop tries before it lets other polls have their turn.
const topicsPerBatchMax = 2 * lease.MessagesMax

// batch is the messages that one pop has selected. It is also the completion of their leases' proposal.
type batch struct {
	*Deps
	poll         *poll
	bytesMax     int
	parts        []part
	count, bytes int
	fence        int64
	awaited      int  // the size of a message that there was no memory to read
	isCold       bool // one of its messages was likely to come from the disk
}

// part is what a batch takes from one lite topic. It may have no messages, and only pass over some that retention has
// removed.
type part struct {
	liteTopic string
	take      light.Take
	messages  []state.LightMessage
	leases    []light.Lease    // the leases of messages, once they are granted
	behind    []light.Delivery // expired leases after messages
	result    int              // the index of take among the proposal's commands
}

// collect selects and reads messages. Ready lite topics get equal shares of the batch, so that a long one does not fill
// the client's room.
func (b *batch) collect(grant *quota.Grant) {
	p := b.poll
	repeated, room, prefetch := p.begin(grant.Messages(int(p.header.MaxMsgNum)))
	for _, t := range repeated {
		if count := min(t.count, int(p.header.MaxMsgNum)-b.count); count > 0 {
			b.read(t.name, nil, count, lease.ResponseBytesMax)
		}
	}
	for tried := 0; tried < topicsPerBatchMax && b.count < room && b.canGrow(); tried++ {
		name, others, ok := p.claim()
		if !ok {
			return
		}
		share := min((room-b.count+others)/(1+others), 1+prefetch)
		if p.header.OnePerLiteTopic {
			share = 1
		}
		q, c, _ := b.State.Light().Consumer(p.binding.queue(name), p.binding.group.Name)
		if count := b.limitRetries(name, q, c.Leases, share); count > 0 {
			before := b.count
			b.read(name, c.Leases, count, b.bytesMax-b.bytes)
			prefetch -= max(b.count-before-1, 0)
		}
	}
}

// canGrow reports whether the batch may take another message: it is not waiting for reply memory, and is empty or below
// its size limit.
func (b *batch) canGrow() bool { return b.awaited == 0 && (b.count == 0 || b.bytes < b.bytesMax) }

// limitRetries returns how many of the wanted messages a ready lite topic may give. A message whose delivery has failed
// comes again alone: if it keeps failing, it must not use up the retries of those behind it. After its last retry it is
// moved to the dead-letter queue, and the result is 0.
func (b *batch) limitRetries(name string, q light.Queue, expired []light.Lease, wanted int) int {
	bound := &b.poll.binding
	failed := slices.IndexFunc(expired, func(l light.Lease) bool { return !l.Suspended })
	switch {
	case failed < 0:
		return wanted
	case failed > 0:
		return min(wanted, failed)
	case !lease.IsExhausted(bound.group, int(expired[0].Deliveries)):
		return 1
	case expired[0].End <= b.GroupClock.Now(): // otherwise its holder has just renewed it
		b.poll.startJob(name, exhaustedJob(b.ChargedTo(b.poll.rpc).Deferrable(), lease.InLightQueue(q, bound.group.Name).Popped(expired[0])))
	}
	return 0
}

// read adds up to count messages of a reserved lite topic. If the first cannot be read now, it leaves the lite topic to
// a job.
func (b *batch) read(name string, expired []light.Lease, count, bytesMax int) {
	p := b.poll
	pop := state.LightPop{
		LightRead: state.LightRead{Queue: p.binding.queue(name), Count: count, BytesMax: bytesMax},
		Group:     p.binding.group.Name,
		Ordered:   true,
		Attempt:   p.attempt,
		GroupTime: b.GroupClock.Now(),
	}
	reserving := pop // a job keeps pop for longer than the request
	reserving.Reserve = p.rpc.ReserveReply
	take, found, err := b.State.NonBlocking().PlanLightPop(reserving)
	b.awaited = max(b.awaited, found.Awaited)
	if len(found.Messages) > 0 && !b.isCold {
		b.isCold = b.State.IsLightCold(pop.Queue, found.Messages[0].Offset, b.Settings.HotBytes())
	}
	switch {
	case !take.IsEmpty() && found.Queue.Parent == p.binding.parent.ID:
		one := part{liteTopic: name, take: take, messages: found.Messages}
		for _, l := range expired {
			if l.Offset >= found.Next {
				one.behind, one.take.Fence = append(one.behind, light.Delivery{Offset: l.Offset, Fence: l.Fence}), max(one.take.Fence, l.Fence+1)
			}
		}
		for _, m := range found.Messages {
			b.count, b.bytes = b.count+1, b.bytes+len(m.Stored)
		}
		b.parts = append(b.parts, one)
	case err != nil:
		p.startJob(name, fetchJob(pop))
	}
}

// propose proposes the leases. Their fence, which the client sees as popTime, is the time, or above that of every
// earlier delivery of these messages. Expired leases behind them get the new fence too. Their previous holder could
// otherwise renew one, and the lite topic would have two holders.
func (b *batch) propose() {
	if err := b.takeShares(); len(b.parts) == 0 {
		b.poll.leave()
		b.poll.rpc.Fail(err)
		return
	}

	b.Leases.NoteConsumer(b.poll.rpc, b.poll.binding.group, b.poll.binding.parent.ID)
	b.fence = b.Now().UnixMilli()
	for i := range b.parts {
		b.fence = max(b.fence, b.parts[i].take.Fence)
	}
	b.fence = b.poll.freeLimit.Fence(b.fence)

	var commands []byte
	count := 0
	for i := range b.parts {
		one, take := &b.parts[i], &b.parts[i].take
		take.Fence = b.fence
		take.Lease = lease.Duration(b.poll.header.InvisibleTime)
		take.Followed = len(one.behind) > 0
		commands = light.AppendTake(commands, take)
		one.result = count
		count++
		if take.Followed {
			commands, count = light.AppendRenewal(commands, &light.Renewal{
				Queue:    take.Queue,
				Group:    take.Group,
				Fence:    b.fence,
				Messages: one.behind,
			}), count+1
		}
	}

	if err := b.ChargedTo(b.poll.rpc).ProposeReserved(commands, count, b); err != nil {
		b.poll.leave()
		b.Gate.RetryOrFail(b.poll.rpc, err)
	}
}

// takeShares drops the parts whose first offset would take from the shares of other tenants, and says why.
func (b *batch) takeShares() (refusal error) {
	b.parts = slices.DeleteFunc(b.parts, func(one part) bool {
		err := b.poll.rpc.TakeOffsetShare(b.State, one.take.Queue, one.take.Group)
		refusal = cmp.Or(refusal, err)
		return err != nil
	})
	return refusal
}

// Done implements raftlog.Completion.
func (b *batch) Done(o raftlog.Outcome) {
	p := b.poll
	defer p.rpc.Recover()
	if o.Err != nil {
		p.leave()
		b.Gate.Park(p.rpc, o.Err) // if the leases were granted after all, the next leader recognizes the attempt id
		return
	}

	var granted, unwanted []part
	var failure error
	for _, one := range b.parts {
		result := o.Results[one.result]
		switch one.leases, _ = result.Detail.([]light.Lease); {
		case result.Code == state.Stale: // for example after a reset of the offset
		case result.Code != state.OK:
			failure = offsets.LightResultError(result)
		case len(one.messages) == 0:
		case p.group.receives(p.session, one.liteTopic):
			granted = append(granted, one)
		default:
			unwanted = append(unwanted, one)
		}
	}

	if len(granted) > 0 {
		failure = b.Auth.Reauthorize(p.rpc) // the messages may be newer than the last authorization
	}
	closed := p.rpc.Conn.Closed()
	if failure != nil || closed {
		unwanted = append(unwanted, granted...)
	}
	for i := range unwanted {
		lease.GiveBack(b.ChargedTo(p.rpc), &unwanted[i].take)
	}

	switch {
	case closed:
		p.leave()
		p.rpc.Discard()
	case failure != nil:
		p.leave()
		p.rpc.Fail(failure)
	case len(granted) == 0:
		p.rpc.ReleaseReply()
		p.wait()
	default:
		b.respond(granted)
	}
}

func (b *batch) respond(granted []part) {
	p := b.poll
	var lost string
	p.ix.locked(func() {
		lost, p.session.lastDelivery = p.lostLocked(), b.Now()
		p.leaveLocked()
	})
	body := make([]byte, 0, b.bytes)
	var counts []string
	var suspects []int
	for _, one := range granted {
		q := lease.InLightQueue(light.Queue{Name: one.take.Queue, Parent: p.binding.parent.ID}, one.take.Group)
		for i, m := range one.messages {
			if b.Leases.IsSuspect(q, m.Offset) {
				suspects = append(suspects, len(counts))
			}
			earlier := max(one.leases[i].Deliveries-1, 0)
			body, counts = appendLiteMessage(body, m, one.liteTopic, earlier), append(counts, strconv.Itoa(int(earlier)))
		}
	}
	header := p.responseHeader(b.fence, lost)
	header.OrderCounts = strings.Join(counts, ";")
	b.Metrics.RecordDelivery(stats.GroupTopic{
		Group: p.binding.group.Name,
		Topic: p.binding.parent.ID,
	}, len(counts), len(body), time.Since(p.rpc.Received))
	p.rpc.Respond(protocol.Success, protocol.PullFound, lease.AppendSuspects(header.AppendFields(nil), suspects), body)
}

// appendLiteMessage appends a message with its place in the lite topic instead of that in the parent topic, and with
// its earlier deliveries.
func appendLiteMessage(dst []byte, from state.LightMessage, liteTopic string, earlier int32) []byte {
	m, _, err := message.DecodeStored(from.Stored)
	if err != nil {
		return append(dst, from.Stored...) // the client reports the error
	}
	m.QueueID = 0
	m.QueueOffset = from.Offset
	m.ReconsumeTimes += earlier
	if named, _ := message.Property(m.Properties, message.PropertyLiteTopic); named != liteTopic { // it was sent with the name of the light queue
		lease.SetProperty(&m, message.PropertyLiteTopic, liteTopic)
	}
	return message.AppendStored(dst, &m)
}

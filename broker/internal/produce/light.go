package produce

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Sends to light queues and lite topics. Source: LmqDispatch, SendMessageProcessor. Differences: an invalid name is
// refused and not left out, batches are listed too, and the sender needs permission for each light queue.

// laterPropertyBytes is room for the properties that a listed message gains in a staging topic and in the response to a
// pop.
const laterPropertyBytes = 512

// listMessage decides in which light queues a single message is listed. It must be called before d is redirected to a
// staging topic.
func (d *draft) listMessage(s *sender) error {
	if !d.props.HasInstructions {
		return nil
	}
	names, err := d.lightQueuesOf(s, &d.Msg.Properties)
	if len(names) == 0 {
		return err
	}
	queuesMax, err := d.takeShares(s, names, len(names))
	d.Dispatches = []*light.Dispatch{{Names: names, QueuesMax: queuesMax}}
	return err
}

// About how many bytes a light queue takes beside its name, and how many each of its messages takes.
const queueBytes, referenceBytes = 12, 3

// takeShares refuses a send whose light queues would take from the shares of other tenants. It returns the limit on all
// light queues that Apply enforces for it.
func (d *draft) takeShares(s *sender, names []string, references int) (queuesMax uint32, err error) {
	limit := int64(s.settings.Config().LightQueuesMax)
	if !d.r.HasShare() {
		return uint32(limit), nil
	}
	created, bytes := int64(0), references*referenceBytes
	for _, name := range names {
		if _, exists := s.State.Light().Queue(name); !exists {
			created, bytes = created+1, bytes+len(name)+queueBytes
		}
	}
	count, size := func(u light.Usage) int64 { return int64(u.Queues) }, func(u light.Usage) int64 { return u.QueueBytes }
	limit, err = d.r.TakeShare(rpc.LightLimit(s.State, "light queues and lite topics (limits.light_queues)", limit, access.Pub, count), created)
	if err == nil {
		_, err = d.r.TakeShare(rpc.LightLimit(s.State, "bytes for light queues", light.QueueBytesMax, access.Pub, size), int64(bytes))
	}
	return uint32(limit), s.metrics.CountLightRefusal(err)
}

// listBatch is listMessage for a batch. The first message is admitted for all, so the batch is stored as a whole or not
// at all.
func (d *draft) listBatch(s *sender) error {
	if err := d.checkBatchHeader(); err != nil || !d.props.HasInstructions {
		return err
	}

	dispatches := make([]*light.Dispatch, len(d.Batch))
	var all []string
	for i := range d.Batch {
		names, err := d.lightQueuesOf(s, &d.Batch[i].Properties)
		if err != nil {
			return err
		}
		if len(names) > 0 {
			dispatches[i], all = &light.Dispatch{Names: names, Admitted: true}, append(all, names...)
		}
	}
	slices.Sort(all)
	if len(all) == 0 {
		return nil
	}

	references := len(all)
	if all = slices.Compact(all); len(all) > light.NamesMax {
		return s.metrics.RefuseLight("the batch names %d light queues, the limit is %d", len(all), light.NamesMax)
	}
	queuesMax, err := d.takeShares(s, all, references)
	if err != nil {
		return err
	}

	first := &light.Dispatch{QueuesMax: queuesMax, BatchNames: all, BatchRest: uint16(len(d.Batch) - 1)}
	if dispatches[0] != nil {
		first.Names = dispatches[0].Names
	}
	dispatches[0], d.Dispatches = first, dispatches
	return nil
}

// checkBatchHeader refuses light queues in the header of a batch, which messages do not inherit, unless each has that
// property. The header of resent messages is exempt: `raftmq migrate` repeats the properties of the first message
// there.
func (d *draft) checkBatchHeader() error {
	for name, value := range message.Properties(d.header.Properties) {
		namesLightQueues := name == message.PropertyMultiDispatch || name == message.PropertyLiteTopic
		if !namesLightQueues || strings.TrimSpace(value) == "" {
			continue
		}
		if d.intent.isCopy() {
			return nil
		}
		for i := range d.Batch {
			if own, _ := message.Property(d.Batch[i].Properties, name); own != value {
				return rpc.Refuse(rpc.ErrIllegalMessage, "property %s is refused in the header of a batch; set it on each message", name)
			}
		}
	}
	return nil
}

// lightQueuesOf returns the light queues of one message, if its sender may list it there. It then removes the offsets
// that the sender has claimed.
func (d *draft) lightQueuesOf(s *sender, properties *string) ([]string, error) {
	*properties = message.RemoveProperty(*properties, ingest.PropertyReserved)
	// The light queues of a retry or a resend have had the message. A resend does join its lite topic, because lite
	// consumers would not see it otherwise.
	dispatch := d.intent == publish || (d.intent == migration && s.State.FeatureLevel() >= state.LevelSafeguards)
	names, err := msginfo.LightQueues(d.Topic, *properties, dispatch)
	if d.intent.isCopy() {
		names, err = slices.DeleteFunc(names, func(name string) bool { return !d.canJoin(s, name) }), nil
	}

	enabled := s.State.FeatureLevel() >= state.LevelTopicKinds
	switch {
	case err != nil:
		return nil, rpc.Refuse(rpc.ErrIllegalMessage, "%s", err)
	case len(names) == 0, !enabled && d.intent.isCopy():
		return nil, nil
	case !enabled:
		return nil, rpc.Refuse(rpc.ErrIllegalMessage, "%s", rpc.RemarkLightNotEnabled)
	case d.isReply:
		return nil, rpc.Refuse(rpc.ErrIllegalMessage, "a reply cannot be listed in a light queue or a lite topic")
	case len(names) > light.NamesMax:
		return nil, s.metrics.RefuseLight("the message names %d light queues, the limit is %d", len(names), light.NamesMax)
	}

	for _, name := range names {
		if strings.HasPrefix(name, topicattr.LiteQueuePrefix) { // the permission for the parent covers its lite topics
			continue
		}
		if err := s.auth.May(d.r, rpc.TopicResource(name), access.Pub); err != nil {
			return nil, err
		}
		if s.State.Topic(name) != nil {
			return nil, rpc.Refuse(rpc.ErrIllegalMessage, "%s is an ordinary topic and so cannot be a light queue", name)
		}
	}

	*properties = message.RemoveProperty(*properties, state.PropertyLightOffset)
	list, _ := message.Property(*properties, message.PropertyMultiDispatch)
	stamp := state.LightStampSize(names[0]) + len("-1,")*strings.Count(list, ",") // only the first name may be missing from the properties
	if limit := message.PropertiesMax - laterPropertyBytes - stamp; len(*properties) > limit {
		return nil, rpc.Refuse(rpc.ErrIllegalMessage,
			"the message is illegal, it has %d bytes of properties, the limit with its light queues is %d", len(*properties), limit)
	}
	return names, nil
}

// canJoin reports whether a light queue would take the message. A copy leaves out the others instead of being refused.
func (d *draft) canJoin(s *sender, name string) bool {
	q, _ := s.State.Light().Queue(name)
	return (q.Parent == 0 || q.Parent == d.Topic.ID) && s.State.Topic(name) == nil && s.permits(d, name, access.Pub)
}

// The light queues of one delayed, scheduled or half message: their number, and the bytes of all their names.
const pendingNamesMax, pendingNameBytesMax = 8, light.NameBytesMax

// reserveMargin is how long a reservation outlasts the time at which its message is due, or is first checked.
const reserveMargin = 24 * time.Hour

// reserveQueues makes a message that waits for delay ms in a staging topic reserve its light queues instead of being
// listed in them. They count against the limits from now on, and no other topic can take them. d.Topic is still the
// real topic.
func (d *draft) reserveQueues(s *sender, delay int64) error {
	if d.Dispatches == nil {
		return nil
	}
	dispatch := d.Dispatches[0]
	names, list := dispatch.Names, strings.Join(dispatch.Names, ",")
	if size := len(list) - len(names) + 1; d.intent != migration && (len(names) > pendingNamesMax || size > pendingNameBytesMax) {
		return s.metrics.RefuseLight("the message names %d light queues in %d bytes; for a delayed, scheduled or half message the limits are %d and %d",
			len(names), size, pendingNamesMax, pendingNameBytesMax)
	}
	if s.State.FeatureLevel() < state.LevelSafeguards {
		d.Dispatches = nil
		return d.admitUnreserved(s, names)
	}
	d.Msg.Properties = message.SetProperty(d.Msg.Properties, ingest.PropertyReserved, list)
	dispatch.ReserveFor, dispatch.ReserveTime = d.Topic.ID, time.Duration(delay)*time.Millisecond+reserveMargin
	if d.Msg.Topic != message.HalfTopic {
		return nil
	}
	committed := d.Msg // its own delay begins with the commit
	committed.Topic = d.Topic.Name
	_, delay, err := s.router.Route(&committed, &d.props)
	dispatch.ReserveTime += time.Duration(delay) * time.Millisecond
	return cmp.Or(err, ingest.CheckProperties(committed.Properties))
}

// admitUnreserved makes the checks of Apply for a pending message while a member does not know reservations.
//
// It also bounds what releases can add beyond the limits. Any pending message may name pendingNamesMax queues that do
// not exist by then, so one more is admitted only while all of them together could create fewer queues than the limit.
// Apart from sends in flight, there are thus at most twice as many queues as the limit.
func (d *draft) admitUnreserved(s *sender, names []string) error {
	pending := pendingMessages(s.State) // before the queues, so that a message that is released meanwhile is not missed by both counts
	view, created := s.State.Light(), 0
	for _, name := range names {
		q, exists := view.Queue(name)
		if !exists {
			created++
		} else if q.Parent != 0 && q.Parent != d.Topic.ID {
			return otherParent(name)
		}
	}
	switch usage, limit := view.Usage(), s.settings.Config().LightQueuesMax; {
	case len(ingest.UnreservedQueues(d.Topic, d.Msg.Properties)) < len(names):
		return rpc.Refuse(rpc.ErrIllegalMessage, "until every member runs release 0.8, a delayed, scheduled or half message for a light queue cannot have %s or %s",
			message.PropertyMirroredFrom, message.PropertyDeadLetter)
	case created > 0 && usage.Queues+created > limit:
		return s.metrics.LightError(light.TooManyQueues, limit)
	case usage.QueueBytes >= light.QueueBytesMax:
		return s.metrics.LightError(light.Full, limit)
	case pending*pendingNamesMax >= int64(limit):
		return s.metrics.RefuseLight("the broker group has %d delayed, scheduled or half messages, and takes another for a light queue only while they are fewer than 1/%d of limits.light_queues",
			pending, pendingNamesMax)
	}
	return nil
}

// pendingMessages counts the messages that wait in the staging topics, whether they name light queues or not.
func pendingMessages(s *state.State) int64 {
	count := msginfo.PendingCount(s, message.HalfTopic, state.HalfMessages) + msginfo.PendingCount(s, message.TimerTopic, state.TimedMessages)
	if t := s.Topic(message.ScheduleTopic); t != nil {
		for queue := range max(t.ReadQueues, t.WriteQueues) {
			held := s.Range(consumequeue.Key{Topic: t.ID, Queue: queue})
			count += int64(max(held.Max-max(held.Min, s.DelayCursor(queue+1)), 0))
		}
	}
	return count
}

// otherParent does not name the other topic, which may be another tenant's.
func otherParent(name string) error {
	return rpc.Refuse(rpc.ErrIllegalMessage, "light queue %s holds messages of another topic; delete it first, or use another name", rpc.Truncate(name))
}

// lightRefusal returns the error for the result of a message that its light queues have refused, and nil for any other
// result.
func lightRefusal(s *sender, code int32, detail any) error {
	if names, _ := detail.([]string); code == light.OtherParent && len(names) > 0 {
		return otherParent(names[0])
	}
	return s.metrics.LightError(code, s.settings.Config().LightQueuesMax)
}

package produce

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Sends to light queues and lite topics. Source: LmqDispatch, SendMessageProcessor. Differences: an invalid name is refused and not left out, batches are
// listed too, and the sender needs permission for each light queue.

// laterPropertyBytes is room for the properties that a listed message gains in a staging topic and in the response to a pop.
const laterPropertyBytes = 512

// listMessage decides in which light queues a single message is listed. It must be called before d is redirected to a staging topic.
func (d *draft) listMessage(s *sender) error {
	if !d.props.HasInstructions {
		return nil
	}
	names, err := d.lightQueuesOf(s, &d.Msg.Properties)
	if len(names) == 0 {
		return err
	}
	if d.props.Delayed() || d.props.Scheduled || d.props.Half(d.header.Topic) {
		if err := d.admitPending(s, names); err != nil {
			return err
		}
	}
	d.Dispatches = []*light.Dispatch{{Names: names, QueuesMax: uint32(s.settings.Config().LightQueuesMax)}}
	return nil
}

// listBatch is listMessage for a batch. The first message is admitted for all, so the batch is stored as a whole or not at all.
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
	if slices.Sort(all); len(all) == 0 {
		return nil
	}
	if all = slices.Compact(all); len(all) > light.NamesMax {
		return s.metrics.RefuseLight("the batch names %d light queues, the limit is %d", len(all), light.NamesMax)
	}
	first := &light.Dispatch{QueuesMax: uint32(s.settings.Config().LightQueuesMax), BatchNames: all, BatchRest: uint16(len(d.Batch) - 1)}
	if dispatches[0] != nil {
		first.Names = dispatches[0].Names
	}
	dispatches[0], d.Dispatches = first, dispatches
	return nil
}

// checkBatchHeader refuses light queues in the header of a batch, which is not stored, unless each message has the same property. The header
// of resent messages is exempt: `raftmq migrate` repeats the properties of the first message there.
func (d *draft) checkBatchHeader() error {
	for name, value := range message.Properties(d.header.Properties) {
		if name != message.PropertyMultiDispatch && name != message.PropertyLiteTopic || strings.TrimSpace(value) == "" {
			continue
		}
		if msginfo.IsResend(d.header.Topic, d.header.Properties) {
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

// lightQueuesOf returns the light queues of one message, if its sender may list it there. It then removes the offsets that the sender has claimed.
func (d *draft) lightQueuesOf(s *sender, properties *string) ([]string, error) {
	names, err := msginfo.LightQueues(d.Topic, *properties)
	enabled := s.State.FeatureLevel() >= state.LevelTopicKinds
	switch {
	case err != nil:
		return nil, rpc.Refuse(rpc.ErrIllegalMessage, "%s", err)
	case len(names) == 0, !enabled && msginfo.IsResend(d.Topic.Name, *properties):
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
		return nil, rpc.Refuse(rpc.ErrIllegalMessage, "the message is illegal, it has %d bytes of properties, the limit with its light queues is %d", len(*properties), limit)
	}
	return names, nil
}

// The light queues of one delayed, scheduled or half message: their number, and the bytes of all their names.
const pendingNamesMax, pendingNameBytesMax = 8, light.NameBytesMax

// admitPending makes the checks of Apply for a message that will be listed only when it is released, because it cannot be refused then.
//
// It also bounds what releases can add beyond the limits. Any pending message may name pendingNamesMax queues that do not exist by then, so one more is admitted
// only while all of them together could create fewer queues than the limit. Apart from sends in flight, there are thus at most twice as many queues as the limit.
func (d *draft) admitPending(s *sender, names []string) error {
	pending := pendingMessages(s.State) // before the queues, so that a message that is released meanwhile is not missed by both counts
	view, created, nameBytes := s.State.Light(), 0, 0
	for _, name := range names {
		nameBytes += len(name)
		q, exists := view.Queue(name)
		if !exists {
			created++
		} else if q.Parent != 0 && q.Parent != d.Topic.ID {
			return otherParent(name)
		}
	}
	switch usage, limit := view.Usage(), s.settings.Config().LightQueuesMax; {
	case len(names) > pendingNamesMax || nameBytes > pendingNameBytesMax:
		return s.metrics.RefuseLight("the message names %d light queues in %d bytes; for a delayed, scheduled or half message the limits are %d and %d",
			len(names), nameBytes, pendingNamesMax, pendingNameBytesMax)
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

// lightRefusal returns the error for the result of a message that its light queues have refused, and nil for any other result.
func lightRefusal(s *sender, code int32, detail any) error {
	if names, _ := detail.([]string); code == light.OtherParent && len(names) > 0 {
		return otherParent(names[0])
	}
	return s.metrics.LightError(code, s.settings.Config().LightQueuesMax)
}

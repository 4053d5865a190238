package broadcast

import (
	"cmp"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Reader returns the name under which the sender of r has its offsets and leases. That is the name of g, unless g
// broadcasts.
func Reader(r *rpc.Request, g *state.Group) (string, error) {
	if !topicattr.Broadcasts(g.Attributes) {
		return g.Name, nil
	}
	switch id, _ := r.Ext.Get(protocol.FieldInstance); {
	case id == "":
		return "", rpc.Refuse(rpc.ErrNoPermission, "%s", topics.RemarkBroadcasts(g))
	case len(id) > state.InstanceIDBytesMax:
		return "", rpc.Refuse(rpc.ErrBadParameter, "the client id has %d bytes; a consumer group that broadcasts allows %d", len(id), state.InstanceIDBytesMax)
	default:
		return state.InstanceName(g.Name, id), nil
	}
}

// Start returns where the instance that sent r starts in a queue (invariants 1 and 3). now is the wall clock.
func Start(s *state.State, r *rpc.Request, q state.GroupQueue, k consumequeue.Key, now time.Time) (offset.Queue, error) {
	if left := PlaceOf(s, q.Group, q.Topic).Offsets; int(q.Queue) < len(left) && left[q.Queue] >= 0 {
		return min(s.Translate(k, left[q.Queue]), s.Range(k).Max), nil
	}
	group := q.ConsumerGroup()
	inherited, _, ok := s.ConsumerOffset(group, q.Topic, q.Queue) // read first: it moves only once there is a floor
	if ok && !s.Subscribed(state.BroadcastFloor(group), q.Topic) {
		return inherited, nil
	}
	floor, _, _ := s.ConsumerOffset(state.BroadcastFloor(group), q.Topic, q.Queue)
	start, err := s.OffsetByTime(k, joinTime(s, r, q.Group, q.Topic, now), false)
	return max(start, floor), err
}

// joinTime returns the earliest of the stored time and two estimates, in Unix ms. One is right if the clocks agree, and
// the other if r was not delayed on its way.
func joinTime(s *state.State, r *rpc.Request, reader, topic string, now time.Time) int64 {
	number := func(field string, otherwise int64) int64 {
		text, _ := r.Ext.Get(field)
		if n, err := strconv.ParseInt(text, 10, 64); err == nil && n >= 0 {
			return n
		}
		return otherwise
	}
	received := now.Add(-time.Since(r.Received)).UnixMilli()
	stored := cmp.Or(PlaceOf(s, reader, topic).Joined, received)
	return min(stored, number(protocol.FieldJoined, received), received-number(protocol.FieldJoinedAgo, 0))
}

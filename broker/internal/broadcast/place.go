package broadcast

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/consumequeue"
)

// An absent instance must not hold the log, but it may only have lost its network. So its offsets are replaced by one
// small record, its place, from which it resumes. The place also has the time at which the instance joined, for a
// broker group that it reaches later through another proxy.

// placeCheckInterval is how often the places of absent instances are checked for their age and number.
const placeCheckInterval = time.Minute

func placeKey(reader, topic string) state.GroupQueue {
	return state.GroupQueue{Group: reader, Topic: topic, Queue: state.WholeTopic}
}

// PlaceOf returns the place of a result of Reader, which is zero if it has none.
func PlaceOf(s *state.State, reader, topic string) instances.Place {
	return s.Instances(placeKey(reader, topic)).Place
}

func appendPlace(dst []byte, reader, topic string, p instances.Place) []byte {
	return state.AppendChangeInstances(dst, placeKey(reader, topic), &instances.SetPlace{Place: p}, 0)
}

// Join returns the command that records when the instance that sent r has joined, or nil below state.LevelRules. It
// belongs after those for its first offsets. If the instance returns, and retention has removed messages that it had
// yet to get, Join reports that.
func (o *Roster) Join(r *rpc.Request, reader string, t *state.Topic) []byte {
	if o.State.FeatureLevel() < state.LevelRules {
		return nil
	}
	var missed int64
	for queue, at := range PlaceOf(o.State, reader, t.Name).Offsets {
		if k := (consumequeue.Key{Topic: t.ID, Queue: int32(queue)}); at >= 0 && !t.Compacted() {
			missed += int64(max(o.State.Range(k).Min-o.State.Translate(k, at), 0))
		}
	}
	if group, _, _ := state.SplitInstanceName(reader); missed > 0 {
		o.Events.Record(events.Unread, "groups", "1", "messages", strconv.FormatInt(missed, 10), "group", group, "topic", t.Name)
	}
	return appendPlace(nil, reader, t.Name, instances.Place{Joined: max(joinTime(o.State, r, reader, t.Name, o.Now()), 1)})
}

// appendAbsence appends the command that keeps the present offsets of an instance in its place.
func (s *sweep) appendAbsence(dst []byte, reader string, t *state.Topic) []byte {
	now := s.Now().UnixMilli()
	place := instances.Place{Joined: cmp.Or(PlaceOf(s.State, reader, t.Name).Joined, now), Left: now}
	for queue := range t.Queues() {
		at, _, ok := s.State.ConsumerOffset(reader, t.Name, queue)
		if !ok {
			at = -1
		}
		place.Offsets = append(place.Offsets, at)
	}
	return appendPlace(dst, reader, t.Name, place)
}

// forgetAbsent removes the places whose messages have expired or are no longer broadcast, and the oldest ones of a
// consumer group beyond InstancesMax.
func (s *sweep) forgetAbsent() {
	type absence struct {
		instances.Key
		left int64
	}
	byGroup := map[string][]absence{}
	for _, reader := range s.State.GroupsWithInstanceRows() {
		group, _, isInstance := state.SplitInstanceName(reader)
		if !isInstance {
			continue
		}
		for k, row := range s.State.InstanceRows(reader) {
			s.pace.Step()
			_, isRead := s.readers[group][k.Topic]
			switch t := s.State.Topic(k.Topic); {
			case row.Place.Left == 0 || t == nil:
			case !isRead || s.hasExpired(t, row.Place.Left):
				s.add(appendPlace(nil, reader, k.Topic, instances.Place{}))
			default:
				byGroup[group] = append(byGroup[group], absence{k, row.Place.Left})
			}
		}
	}

	for _, all := range byGroup {
		slices.SortFunc(all, func(a, b absence) int { return cmp.Compare(b.left, a.left) })
		for _, a := range all[min(len(all), InstancesMax):] {
			s.add(appendPlace(nil, a.Group, a.Topic, instances.Place{}))
		}
	}
}

func (s *sweep) hasExpired(t *state.Topic, left int64) bool {
	kept := s.Retention(t)
	return kept > 0 && s.Now().Sub(time.UnixMilli(left)) > kept
}

package broadcast

import (
	"context"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/internal/backlog"
	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	sweepInterval = time.Second
	// idleInterval applies while no consumer group broadcasts.
	idleInterval = 5 * time.Second
	// commandsPerProposal keeps a proposal small even with the longest names.
	commandsPerProposal = 256
)

// Lead implements rpc.LeaderTask. If a sweep cannot propose a change, the next sweep finds it again.
func (o *Roster) Lead(ctx context.Context) {
	o.forgetAll() // the instances may have been in touch with other leaders since
	var placesChecked time.Time
	wait.Repeat(ctx, nil, func(ctx context.Context) time.Duration {
		began := time.Now()
		s := &sweep{Roster: o, readers: broadcastTopics(o.State)}
		for group, ids := range o.State.BroadcastInstances() {
			s.sortOut(group, ids)
		}
		if began.Sub(placesChecked) >= placeCheckInterval {
			placesChecked = began
			s.forgetAbsent()
		}
		if s.propose(ctx) {
			o.forgetRemoved(began)
		}

		for group, byTopic := range s.readers {
			for topic, readers := range byTopic {
				if t := o.State.Topic(topic); t != nil && (topic != message.RetryTopic(group) || len(readers) > 0) {
					s.follow(group, t, readers)
				}
			}
		}
		s.propose(ctx)

		if len(s.readers) == 0 {
			return wait.UntilTick(time.Now(), idleInterval)
		}
		return wait.UntilTick(time.Now(), sweepInterval)
	})
}

// sweep is one pass over the broadcasting consumer groups.
type sweep struct {
	*Roster
	readers  map[string]map[string][]string // the names of the instances, by consumer group and topic
	commands []commands
	pace     wait.Pacer
}

// commands are applied together.
type commands struct {
	encoded []byte
	count   int
}

// broadcastTopics returns sweep.readers without any instances. A subscription that has reached only other broker groups
// would hold the log here too.
func broadcastTopics(s *state.State) map[string]map[string][]string {
	all := map[string]map[string][]string{}
	groups, _ := s.Groups()
	for _, g := range groups {
		if topicattr.Broadcasts(g.Attributes) {
			all[g.Name] = map[string][]string{}
			for _, topic := range s.KnownTopics(g.Name) {
				all[g.Name][topic] = nil
			}
		}
	}
	if len(all) > 0 {
		for _, rec := range s.CatalogCopy().Records(catalogserver.KindSubscription) {
			if topic, group, _ := strings.Cut(rec.Name, "/"); all[group] != nil {
				all[group][topic] = nil
			}
		}
	}
	return all
}

// sortOut adds the instances of a consumer group to s.readers, or removes their offsets.
func (s *sweep) sortOut(group string, ids []string) {
	live, byTopic := connected(s.Consumers, group), s.readers[group]
	for _, id := range ids {
		name := state.InstanceName(group, id)
		for _, topic := range s.State.KnownTopics(name) {
			s.pace.Step()
			_, isRead := byTopic[topic]
			isRead = byTopic != nil && (isRead || s.State.Subscribed(group, topic)) // it may have subscribed just now
			switch {
			case isRead && name == state.BroadcastFloor(group):
			case isRead && s.keeps(group, id, topic, live[id] != nil && live[id].Subscribes(topic)):
				byTopic[topic] = append(byTopic[topic], name)
			default:
				end, t := state.AppendEndSubscription(nil, name, topic, math.MaxInt64, true), s.State.Topic(topic)
				mayReturn := isRead && live[id] == nil && !s.hasShutDown(group, id)
				if mayReturn && t != nil && s.State.FeatureLevel() >= state.LevelRules {
					s.commands = append(s.commands, commands{s.appendAbsence(end, name, t), 2})
				} else {
					s.add(end)
				}
			}
		}
	}
}

// follow moves the consumer group's own offsets in one topic to those of its slowest instance (invariants 2 and 3).
func (s *sweep) follow(group string, t *state.Topic, readers []string) {
	var own, decided, resets []state.OffsetCommit
	endOf := func(c state.OffsetCommit) offset.Queue {
		return s.State.Range(consumequeue.Key{Topic: t.ID, Queue: c.Queue}).Max
	}
	hasBacklog := false
	for queue := range t.Queues() {
		at, generation, ok := s.State.ConsumerOffset(group, t.Name, queue)
		c := state.OffsetCommit{Group: group, Topic: t.Name, Queue: queue, Offset: state.Undecided, Generation: generation}
		if ok {
			c.Offset = at
			decided, hasBacklog = append(decided, c), hasBacklog || at < endOf(c)
		}
		own = append(own, c)
		if state.ResetUntold(generation) {
			resets = append(resets, c)
		}
	}

	switch hasFloor := s.State.Subscribed(state.BroadcastFloor(group), t.Name); {
	case len(resets) > 0:
		s.passOn(resets, readers)
		return
	case !hasFloor && hasBacklog && len(readers) == 0:
		return
	case !hasFloor:
		for _, c := range append(decided, state.OffsetCommit{
			Topic:  t.Name,
			Queue:  state.WholeTopic,
			Offset: state.Undecided,
		}) {
			c.Group, c.Generation = state.BroadcastFloor(group), 0
			s.add(state.AppendStartOffsets(nil, []state.OffsetCommit{c}))
		}
	}

	for _, c := range own {
		slowest := endOf(c)
		for _, name := range readers {
			s.pace.Step()
			if next, ok := backlog.Next(s.State, name, t.Name, c.Queue); ok {
				slowest = min(slowest, next)
			}
		}
		if c.Offset != slowest {
			c.Offset = slowest
			s.add(state.AppendCommitOffsets(nil, []state.OffsetCommit{c}))
		}
	}
}

// passOn applies the resets of a consumer group's offsets in one topic to its instances.
func (s *sweep) passOn(resets []state.OffsetCommit, readers []string) {
	for _, c := range resets {
		for _, name := range readers {
			s.add(state.AppendResetOffset(nil, state.OffsetCommit{
				Group:  name,
				Topic:  c.Topic,
				Queue:  c.Queue,
				Offset: c.Offset,
			}))
		}
		s.add(state.AppendResetTold(nil, c))
	}
}

func (s *sweep) add(command []byte) { s.commands = append(s.commands, commands{command, 1}) }

// propose reports whether the commands that were added since the last call have all been applied, in their order.
func (s *sweep) propose(ctx context.Context) bool {
	added := s.commands
	s.commands = nil
	for part := range slices.Chunk(added, commandsPerProposal) {
		var all commands
		for _, c := range part {
			all.encoded, all.count = append(all.encoded, c.encoded...), all.count+c.count
		}
		if _, err := rpc.ProposeAndWait(ctx, s.Proposer.ProposeReserved, all.encoded, all.count); err != nil {
			return false
		}
	}
	return true
}

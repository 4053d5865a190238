package backlog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/subscription"
	"github.com/raftmq/raftmq/internal/benchname"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting/message"
)

// Survey is what the periodic measurements know of all topics and consumer groups: lag, charts, forecasts and metrics
// share it. It holds only what follows from the ends of the queues, the offsets and the subscription records, so an
// entry stays true until state.Changes names its topic or consumer group. It must not be modified.
type Survey struct {
	Topics []TopicSurvey // sorted by name
	Groups []GroupSurvey // sorted by name
	mark   state.Mark

	topicVersion state.DataVersion

	openOnce sync.Once
	open     openTopics // while no broadcasting consumer is connected
}

// TopicSurvey is a topic with the number of messages that were ever stored in it.
type TopicSurvey struct {
	*state.Topic
	Stored int64
}

// GroupSurvey is a consumer group with the topics that it subscribes to or has offsets in, and its retry topic.
type GroupSurvey struct {
	*state.Group
	readings []Reading // sorted by name
}

// Reading is the progress of a consumer group in a topic.
type Reading struct {
	Topic    *state.Topic // nil if there is no such topic
	Position int64        // the sum of the consumer offsets
	Resets   uint32       // the sum of their generations
	// Drained says that the consumer group has consumed every message. It has no lag then, whatever retention removes or
	// brings back.
	Drained bool

	name       string // the name of the topic
	isOwnRetry bool
	isObsolete bool // by its subscription record alone
	showsLag   bool // the topic is one of View.Topics, or the retry topic
}

// surveyor keeps the last Survey.
type surveyor struct {
	mu   sync.Mutex // held during a pass, which reads only memory
	last *Survey
}

// Survey returns a survey that includes all entries applied before the call. It looks only at the queues of the topics
// and consumer groups that have changed since the last one.
func (v *View) Survey() *Survey {
	v.surveyor.mu.Lock()
	defer v.surveyor.mu.Unlock()
	last := cmp.Or(v.surveyor.last, &Survey{})
	changes := v.state.ChangesSince(last.mark)
	if changes.Until == last.mark && v.surveyor.last != nil {
		return last
	}

	all, topicVersion := v.state.Topics()
	groups, _ := v.state.Groups()
	next := &Survey{
		Topics:       make([]TopicSurvey, len(all)),
		Groups:       make([]GroupSurvey, len(groups)),
		mark:         changes.Until,
		topicVersion: topicVersion,
	}
	oldTopics, oldGroups := last.Topics, last.Groups
	var pace wait.Pacer

	for i, t := range all {
		pace.Step()
		for len(oldTopics) > 0 && oldTopics[0].Topic != t && oldTopics[0].Name < t.Name {
			oldTopics = oldTopics[1:]
		}
		if len(oldTopics) > 0 && oldTopics[0].Topic == t && !changes.Topic(t.ID) {
			next.Topics[i] = oldTopics[0]
		} else {
			next.Topics[i] = TopicSurvey{t, v.StoredCount(t)}
		}
	}

	isStale := func(r Reading) bool {
		t := r.Topic
		if topicVersion != last.topicVersion {
			t = v.state.Topic(r.name)
		}
		return t != r.Topic || (t != nil && changes.Topic(t.ID))
	}
	for i, g := range groups {
		pace.Step()
		for len(oldGroups) > 0 && oldGroups[0].Group != g && oldGroups[0].Name < g.Name {
			oldGroups = oldGroups[1:]
		}
		if len(oldGroups) > 0 && oldGroups[0].Group == g && !changes.Group(g.Name) && !slices.ContainsFunc(oldGroups[0].readings, isStale) {
			next.Groups[i] = oldGroups[0]
		} else {
			next.Groups[i] = GroupSurvey{g, v.readingsOf(g.Name)}
		}
	}

	v.surveyor.last = next
	return next
}

// StoredCount returns the number of messages that were ever stored in a topic.
func (v *View) StoredCount(t *state.Topic) (n int64) {
	for queue := range t.Queues() {
		k := keyOf(t, queue)
		n += int64(v.state.Range(k).Max - v.state.Origin(k))
	}
	return n
}

func (v *View) readingsOf(group string) []Reading {
	retry, withOffsets := message.RetryTopic(group), TopicsWithOffsets(v.state, group)
	names := slices.Concat(withOffsets, v.state.SubscribedTopics(group), []string{retry})
	slices.Sort(names)
	names = slices.Compact(names)
	readings := make([]Reading, len(names))
	for i, name := range names {
		r := &readings[i]
		if t := v.state.Topic(name); t != nil {
			*r = v.reading(group, t)
		}
		_, hasOffsets := slices.BinarySearch(withOffsets, name)
		r.name, r.isOwnRetry = name, name == retry
		r.showsLag = hasOffsets || r.isOwnRetry || v.readsFromFirst(group, name)
	}
	return readings
}

func (v *View) reading(group string, t *state.Topic) Reading {
	rec, _ := v.state.Subscription(group, t.Name)
	r := Reading{
		Topic:      t,
		isObsolete: rec.Obsolete(),
		Drained:    rec.Status != subscription.Deleted && !IsLiteGroupOf(v.state, group, t.Name),
	}
	for queue := range t.Queues() {
		k := keyOf(t, queue)
		at, generation, stored := v.state.ConsumerOffset(group, t.Name, queue)
		r.Position, r.Resets = r.Position+int64(at), r.Resets+generation
		if !r.Drained {
			continue
		}
		if end := v.state.Range(k).Max; end != v.state.Origin(k) {
			inFlight, _ := v.state.LeaseCount(state.GroupQueue{Group: group, Topic: t.Name, Queue: queue})
			r.Drained = stored && at >= end && inFlight == 0
		}
	}
	return r
}

// Readings is [View.Consumed] for a consumer group of a survey. It adds what the survey cannot know: the connected
// consumers, the light queues, and the retries in back-off.
func (v *View) Readings(g GroupSurvey) iter.Seq[Reading] {
	return func(yield func(Reading) bool) {
		if topics.LiteParent(g.Group) != "" || v.lightQueueLags()[g.Name] != nil {
			for _, t := range v.Consumed(g.Name) {
				r := v.reading(g.Name, t)
				r.Drained = false
				if !yield(r) {
					return
				}
			}
			return
		}
		isConnected := v.consumers.Has(g.Name)
		for _, r := range g.readings {
			mayHaveLeft := !r.isOwnRetry && (r.isObsolete || isConnected)
			if r.Topic == nil || !r.showsLag || (mayHaveLeft && v.HasLeft(g.Name, r.name)) {
				continue
			}
			for queue := int32(0); r.isOwnRetry && r.Drained && queue < r.Topic.Queues(); queue++ {
				r.Drained = v.backOffs.count(v.state, retryQueue{r.name, queue}) == 0
			}
			if !yield(r) {
				return
			}
		}
	}
}

// hasDrained reports whether a consumer group has consumed every message of a topic.
func (s *Survey) hasDrained(group, topic string) bool {
	i, found := slices.BinarySearchFunc(s.Groups, group, func(g GroupSurvey, name string) int { return strings.Compare(g.Name, name) })
	if !found {
		return false
	}
	readings := s.Groups[i].readings
	i, found = slices.BinarySearchFunc(readings, topic, func(r Reading, name string) int { return strings.Compare(r.name, name) })
	return found && readings[i].Drained
}

// openTopics are the topics that may have unread messages, with their readers.
type openTopics struct {
	topics []*state.Topic
	isOpen map[string]bool
	groups []*state.Group // that read one of them
}

// findOpen leaves out the topics that have no messages, and those that all their readers have drained. Apart from
// broadcasting, only an applied entry changes the result, and that leads to a new survey.
func (v *View) findOpen(s *Survey, broadcasting map[string]string) openTopics {
	drained := make(map[string]bool, len(s.Topics))
	for _, g := range s.Groups {
		for _, r := range g.readings {
			if soFar, known := drained[r.name]; r.Topic != nil && !benchname.IsGroup(g.Name) && (soFar || !known) {
				drained[r.name] = r.Drained
			}
		}
	}
	for _, rec := range v.state.CatalogCopy().Records(catalogserver.KindSubscription) {
		if topic, group, _ := strings.Cut(rec.Name, "/"); drained[topic] && !s.hasDrained(group, topic) {
			drained[topic] = false
		}
	}

	open := openTopics{isOpen: map[string]bool{}}
	for _, t := range s.Topics {
		if benchname.IsTopic(t.Name) {
			continue
		}
		if t.Stored > 0 && (!drained[t.Name] || broadcasting[t.Name] != "" || v.state.Light().Count(t.ID) > 0) {
			open.topics, open.isOpen[t.Name] = append(open.topics, t.Topic), true
		}
	}
	for _, g := range s.Groups {
		if slices.ContainsFunc(g.readings, func(r Reading) bool { return open.isOpen[r.name] }) {
			open.groups = append(open.groups, g.Group)
		}
	}
	return open
}

// surveyedUnread is a cheaper unreadQueues for reports. It looks only at the open topics, and pauses between them.
func (v *View) surveyedUnread(yield func(*state.Topic, []span) bool) {
	s, broadcasting := v.Survey(), v.consumers.Broadcasters()
	var open openTopics
	if len(broadcasting) > 0 {
		open = v.findOpen(s, broadcasting)
	} else {
		s.openOnce.Do(func() { s.open = v.findOpen(s, nil) })
		open = s.open
	}
	if len(open.topics) > 0 {
		var pace wait.Pacer
		subscribers := v.subscribersAmong(open.groups, func(topic string) bool {
			pace.Step()
			return open.isOpen[topic]
		})
		v.unreadIn(open.topics, readersOf(subscribers, broadcasting), func(t *state.Topic, spans []span) bool {
			pace.Step()
			return yield(t, spans)
		})
	}
}

package state

import (
	"maps"
	"slices"

	"github.com/raftmq/raftmq/broker/state/instances"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// What concerns single instances of a consumer group. The rules and the encoding are in package instances.

const (
	kindChangeInstances Kind  = 77
	tableInstances      uint8 = 42
)

func init() {
	registerCommands(commandSpec{
		kind:      kindChangeInstances,
		name:      "changeInstances",
		level:     LevelSafeguards,
		apply:     (*machine).applyChangeInstances,
		priority:  diskspace.Consuming,
		serves:    inGroupAndTopic,
		payload:   "queue of a group, u8 operation, fields encoded as in table 42. 1 begin a reset: id, offset, first retained offset, awaited instances, end of the queue, request hash, term. 2 follow it, 3 follow it by broadcast: id, instance. 4 count skips: generation, first retained offset, offsets, skipping and subscribing instances. 5 add, 6 remove a filter: type, expression. 7 forget skips: count. From level 14 on, 8 bind: bindings; 9 release: client ids. From level 16 on, 10 set the place",
		onlyIf:    "1: the id is not that of the latest reset; 2, 3: it is; 4: the generation is the present one; 5: there are at most 32 filters then",
		otherwise: "3; 1",
	})
}

type instanceTable struct{ instances.Table }

var instancesOf = registerTable(
	tableSpec{
		table: tableInstances,
		name:  "instances",
		key:   "string group, string topic, i32 queue id or -1 for filters and bindings",
		value: "signed varints, which also give the lengths of texts and lists. Reset: id, offset, awaited instances, instances that followed, end of the guard in group time (ms), end of the queue, request hash, term, time (ms). Skips: count, first and last offset, time of the last count, skipping and subscribing instances. Filters: each a type and an expression. Bindings, left out if there are none: each a client id, a host and the time of its first reset (ms). From level 16 on, the place of a broadcasting instance, left out if it has none: when it joined (ms), when it was removed for absence or 0, and its offsets then",
	},
	func() instanceTable { return instanceTable{instances.Table{}} })

func (r *reader) instancesKey() instances.Key {
	return instances.Key{Group: string(r.name()), Topic: string(r.name()), Queue: r.int32()}
}

func (t instanceTable) restore(k, v reader) bool {
	var row instances.Row
	return row.Decode(v.src) && t.Put(k.instancesKey(), row) && k.ok()
}

func (t instanceTable) records(add func(key string, value []byte)) {
	for _, rows := range t.Table {
		for k, row := range rows {
			add(offsetKey(k.Group, k.Topic, k.Queue), row.Encode())
		}
	}
}

// AppendChangeInstances encodes a change of the row of q. If it has no effect, the result is Stale, and the next span
// commands have none either. It needs LevelSafeguards, or LevelHardening if it changes bindings, or LevelRules
// if it sets a place.
func AppendChangeInstances(dst []byte, q GroupQueue, c instances.Change, span uint16) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kindChangeInstances), kindVersion, span)
	dst = instances.AppendChange(appendGroupQueue(dst, &q), c)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func (m *machine) applyChangeInstances(e entry, payload []byte, r *raftlog.Result) {
	p := reader{src: payload}
	k := p.instancesKey()
	change, ok := instances.DecodeChange(p.src)
	r.Code = Invalid
	if !ok || p.bad {
		return
	}

	t := m.topics.get(k.Topic)
	r.Code = NoSuchTopic
	if t == nil && !instances.ConcernsLightQueue(k, change) {
		return
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	env := instances.Env{WallTime: e.wallTime, GroupTime: m.meta.groupTime}
	env.Translate = func(o offset.Queue) offset.Queue { return o }
	if t != nil {
		env.Translate = func(o offset.Queue) offset.Queue { return m.withinQueueLocked(t, k.Queue, o) }
	}
	if consumer := offsetsOf(m).get(k.Group, k.Topic, k.Queue); consumer != nil {
		env.Generation = consumer.generation
	}

	row := instancesOf(m).Table[k.Group][k]
	r.Code = Stale
	if change.Apply(&row, env) {
		r.Code, e.out.subscribed = OK, e.out.subscribed || k.Queue == WholeTopic
		m.putInstancesLocked(k, row)
	}
}

func (m *machine) putInstancesLocked(k instances.Key, row instances.Row) {
	if key := offsetKey(k.Group, k.Topic, k.Queue); instancesOf(m).Put(k, row) {
		m.putRecord(tableInstances, key, row.Encode())
	} else {
		m.removeRecord(tableInstances, key)
	}
}

// removeInstancesLocked removes the rows of a consumer group that match. It needs m.mu.
func (m *machine) removeInstancesLocked(group string, match func(group string, q topicQueue) bool) {
	for k := range instancesOf(m).Table[group] {
		if match(group, topicQueue{k.Topic, k.Queue}) {
			m.putInstancesLocked(k, instances.Row{})
		}
	}
}

// Instances returns the row of q, which may be empty. Its offsets may need Translate.
func (s *State) Instances(q GroupQueue) instances.Row {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return instancesOf(m).Table[q.Group][instances.Key(q)]
}

// InstanceRows returns all rows of a consumer group.
func (s *State) InstanceRows(group string) map[instances.Key]instances.Row {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return maps.Clone(instancesOf(m).Table[group])
}

// GroupsWithInstanceRows returns the consumer groups for which InstanceRows is not empty, in no order.
func (s *State) GroupsWithInstanceRows() []string {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	return slices.Collect(maps.Keys(instancesOf(m).Table))
}

// Filters returns the filters by which the pops of a consumer group share the messages of a topic.
func (s *State) Filters(group, topic string) []instances.Filter {
	return s.Instances(GroupQueue{group, topic, WholeTopic}).Filters
}

// Bindings returns the instances of a consumer group that the resets in a topic bind, sorted by client id.
func (s *State) Bindings(group, topic string) []instances.Binding {
	return s.Instances(GroupQueue{group, topic, WholeTopic}).Bindings
}

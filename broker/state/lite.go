package state

import (
	"github.com/raftmq/raftmq/broker/state/litesub"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

// The subscriptions to lite topics. Their rules and encoding are in package litesub.

const (
	kindChangeLiteSubscriptions Kind  = 47
	tableLiteSubscriptions      uint8 = 28
)

func init() {
	registerCommands(commandSpec{
		kind:      kindChangeLiteSubscriptions,
		name:      "changeLiteSubscriptions",
		level:     LevelTopicKinds,
		apply:     (*machine).applyChangeLiteSubscriptions,
		priority:  diskspace.Consuming,
		serves:    inGroup,
		payload:   "string group, string client id, u8 flags (1 remove all, 2 exclusive, 4 take over), u32 quota, names to add, names to remove; each list is a u32 count and strings in order",
		onlyIf:    "it does not take the client above its quota, nor the table above 4,000,000 names",
		otherwise: "3",
	})
}

type liteSubscriptionTable struct{ *litesub.Table }

var liteSubscriptionsOf = registerTable(
	tableSpec{
		table: tableLiteSubscriptions,
		name:  "lite subscriptions",
		key:   "string group, string client id",
		value: "subscribed names, evicted names; lists as in kind 47",
	},
	func() liteSubscriptionTable { return liteSubscriptionTable{litesub.New()} })

func (t liteSubscriptionTable) restore(k, v reader) bool { return t.Restore(k.src, v.src) }

func (t liteSubscriptionTable) records(add func(key string, value []byte)) { t.Records(add) }

func (t liteSubscriptionTable) gather(m *machine) {
	t.ChangedRecords(func(key string, value []byte) {
		if value == nil {
			m.removeRecord(tableLiteSubscriptions, key)
		} else {
			m.putRecord(tableLiteSubscriptions, key, value)
		}
	})
}

// AppendChangeLiteSubscriptions encodes a change of a client's subscriptions. Result.Detail is its litesub.Outcome. If
// a limit refuses the change, the result is Stale, and the next span commands have no effect either.
func AppendChangeLiteSubscriptions(dst []byte, c *litesub.Change, span uint16) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(kindChangeLiteSubscriptions), kindVersion, span)
	dst = litesub.AppendChange(dst, c)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func (m *machine) applyChangeLiteSubscriptions(_ entry, payload []byte, r *raftlog.Result) {
	c, ok := litesub.DecodeChange(payload)
	if !ok {
		r.Code = Invalid
		return
	}
	m.mu.Lock()
	outcome := liteSubscriptionsOf(m).Apply(c)
	m.mu.Unlock()
	r.Code, r.Detail = OK, outcome
	if outcome.OverQuota || outcome.TableFull {
		r.Code = Stale
	}
}

// ReadLiteSubscriptions calls read with the table of lite subscriptions, while Apply waits. read must not change or
// keep the table, nor call s.
func (s *State) ReadLiteSubscriptions(read func(t *litesub.Table)) {
	m := s.live.Load()
	m.mu.RLock()
	defer m.mu.RUnlock()
	read(liteSubscriptionsOf(m).Table)
}

package state

import (
	"maps"
	"sync/atomic"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const KindPutSettings Kind = 16

func init() {
	registerCommands(
		commandSpec{kind: KindPutSettings, name: "putSettings", apply: (*machine).applyPutSettings,
			priority: diskspace.Administrative,
			payload:  "strings name and value, an empty value removes", onlyIf: "the settings are at most 1,000 then", otherwise: "4"},
	)
}

const tableSettings uint8 = 9

// settingTable is read without a lock: the map is replaced, never changed.
type settingTable struct {
	atomic.Pointer[map[string]string]
}

var settingsOf = registerTable(
	tableSpec{table: tableSettings, name: "settings", key: "the name", value: "the value"},
	func() *settingTable {
		t := &settingTable{}
		t.Store(&map[string]string{})
		return t
	})

func (t *settingTable) restore(k, v reader) bool {
	name := k.bytes(len(k.src))
	(*t.Load())[string(name)] = string(v.bytes(len(v.src)))
	return k.ok() && v.ok() && len(name) > 0
}

func (t *settingTable) records(add func(key string, value []byte)) {
	for name, value := range *t.Load() {
		add(name, []byte(value))
	}
}

// settingsMax bounds the settings of a group. It is part of the format.
const settingsMax = 1000

// AppendPutSettings sets settings of the group that an administrator changed while it ran; an empty value takes one back. All or nothing: Invalid if
// there would be more than settingsMax.
func AppendPutSettings(dst []byte, settings map[string]string) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindPutSettings), kindVersion, 0)
	dst = appendStrings(dst, settings)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodePutSettings(b []byte) (settings map[string]string, ok bool) {
	r := reader{src: b}
	settings = r.strings()
	for name := range settings {
		r.bad = r.bad || len(name) == 0 || len(name) > nameBytesMax
	}
	return settings, r.ok()
}

func (m *machine) applyPutSettings(e entry, payload []byte, r *raftlog.Result) {
	changed, ok := decodePutSettings(payload)
	next := maps.Clone(*settingsOf(m).Load())
	for name, value := range changed {
		if value == "" {
			delete(next, name)
		} else {
			next[name] = value
		}
	}
	if !ok || len(next) > settingsMax {
		r.Code = Invalid
		return
	}
	r.Code = OK
	for name, value := range changed {
		if value == "" {
			m.removeRecord(tableSettings, name)
		} else {
			m.putRecord(tableSettings, name, []byte(value))
		}
	}
	settingsOf(m).Store(&next)
	m.mu.Lock()
	m.meta.topicVersion = m.meta.topicVersion.next(e.wallTime) // a permission of the broker shows in the routes of all topics
	m.mu.Unlock()
	e.out.settings = true
}

// Settings are what administrators set while the group ran; the map is not to be changed. It takes no lock.
func (s *State) Settings() map[string]string { return *settingsOf(s.live.Load()).Load() }

package state

import (
	"encoding/binary"
	"maps"
	"sync/atomic"

	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const KindPutAccess Kind = 23

// LevelAccess is the feature level from which on a group has users and rules.
const LevelAccess = 5

func init() {
	registerCommands(
		commandSpec{
			kind:      KindPutAccess,
			name:      "putAccess",
			level:     LevelAccess,
			apply:     (*machine).applyPutAccess,
			priority:  diskspace.Administrative,
			payload:   "u64 version, strings name and text, an empty text removes",
			onlyIf:    "the version is the present one, and there are at most 100,000 texts then",
			otherwise: "3; 4",
		},
	)
}

const tableAccess uint8 = 13

// Access holds the users and ACL rules, as texts that package broker parses. Version counts its changes.
type Access struct {
	Version uint64
	Texts   map[string]string
}

// accessTable is read without a lock: what it points to is replaced, never changed.
type accessTable struct{ atomic.Pointer[Access] }

var accessOf = registerTable(
	tableSpec{
		table: tableAccess,
		name:  "access",
		key:   "the name, or nothing for the version",
		value: "the text; u64 version",
	},
	func() *accessTable {
		t := &accessTable{}
		t.Store(&Access{Texts: map[string]string{}})
		return t
	})

func (t *accessTable) restore(k, v reader) bool {
	name := string(k.bytes(len(k.src)))
	if name == "" {
		t.Load().Version = v.uint64()
	} else {
		t.Load().Texts[name] = string(v.bytes(len(v.src)))
	}
	return k.ok() && v.ok()
}

func (t *accessTable) records(add func(key string, value []byte)) {
	a := t.Load()
	if a.Version > 0 {
		add("", binary.BigEndian.AppendUint64(nil, a.Version))
	}
	for name, text := range a.Texts {
		add(name, []byte(text))
	}
}

// accessMax bounds the texts of a group. It is part of the format.
const accessMax = 100_000

// AppendPutAccess encodes a change of users and ACL rules; an empty text removes a name. The change is atomic. Its
// result is Stale if another change came after version, so that the proposer reads them again, and Invalid if there
// would be more than accessMax texts. It needs feature level 5.
func AppendPutAccess(dst []byte, version uint64, texts map[string]string) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindPutAccess), kindVersion, 0)
	dst = binary.BigEndian.AppendUint64(dst, version)
	dst = appendStrings(dst, texts)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodePutAccess(b []byte) (version uint64, texts map[string]string, ok bool) {
	r := reader{src: b}
	version, texts = r.uint64(), r.strings()
	for name := range texts {
		r.bad = r.bad || len(name) == 0 || len(name) > nameBytesMax
	}
	return version, texts, r.ok()
}

func (m *machine) applyPutAccess(e entry, payload []byte, r *raftlog.Result) {
	version, texts, ok := decodePutAccess(payload)
	is := accessOf(m).Load()
	if ok && version != is.Version {
		r.Code = Stale
		return
	}

	next := &Access{Version: version + 1, Texts: maps.Clone(is.Texts)}
	for name, text := range texts {
		if text == "" {
			delete(next.Texts, name)
		} else {
			next.Texts[name] = text
		}
	}
	if !ok || len(next.Texts) > accessMax {
		r.Code = Invalid
		return
	}

	r.Code, e.out.access = OK, true
	m.putRecord(tableAccess, "", binary.BigEndian.AppendUint64(nil, next.Version))
	for name, text := range texts {
		if text == "" {
			m.removeRecord(tableAccess, name)
		} else {
			m.putRecord(tableAccess, name, []byte(text))
		}
	}
	accessOf(m).Store(next)
}

// Access returns the current users and ACL rules. It takes no lock. The caller must not change the result.
func (s *State) Access() *Access { return accessOf(s.live.Load()).Load() }

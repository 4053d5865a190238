package state

import (
	"encoding/binary"
	"maps"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
)

const (
	KindPutTopic    Kind = 3
	KindDeleteTopic Kind = 4
)

func init() {
	registerCommands(
		commandSpec{kind: KindPutTopic, name: "putTopic", apply: (*machine).applyPutTopic,
			priority: diskspace.Administrative,
			payload:  "u8 only if absent, topic", onlyIf: "the topic is absent, or the first byte is 0", otherwise: "0, nothing changed"},
		commandSpec{kind: KindDeleteTopic, name: "deleteTopic", apply: (*machine).applyDeleteTopic,
			priority: diskspace.Administrative,
			payload:  "string name", onlyIf: "there is such a topic", otherwise: "1"},
	)
}

// Topic is one topic's replicated configuration. Values handed out are never changed: a change makes a new one.
type Topic struct {
	ID          uint32 // never reused, so a recreated topic has another
	Name        string
	ReadQueues  int32
	WriteQueues int32
	Perm        int32 // 4 read, 2 write, 1 inherit
	FilterType  string
	SysFlag     int32
	Order       bool
	Attributes  map[string]string

	described topicattr.Description // derived from the fields above
}

// Described returns the decoded attributes of a topic that the state has handed out. The caller must not change them.
func (t *Topic) Described() *topicattr.Description { return &t.described }

// Kind returns the kinds of a topic that the state has handed out.
func (t *Topic) Kind() topicattr.Kind { return t.described.Kind }

// Queues is the number of queue ids that exist: those to write and those that are still read.
func (t *Topic) Queues() int32 { return max(t.ReadQueues, t.WriteQueues) }

func (t *Topic) equal(o *Topic) bool {
	a, b := *t, *o
	a.Attributes, b.Attributes = nil, nil
	return a.ID == b.ID && a.Name == b.Name && a.ReadQueues == b.ReadQueues && a.WriteQueues == b.WriteQueues && a.Perm == b.Perm &&
		a.FilterType == b.FilterType && a.SysFlag == b.SysFlag && a.Order == b.Order && maps.Equal(t.Attributes, o.Attributes)
}

// A topic, as in PutTopic and in the state, where its id is the key:
//
//	string  name
//	i32     queues to read
//	i32     queues to write
//	i32     perm
//	i32     sysFlag
//	u8      order, 0 or 1
//	string  filter type
//	strings attributes
func appendTopic(dst []byte, t *Topic) []byte {
	dst = appendString(dst, t.Name)
	dst = binary.BigEndian.AppendUint32(dst, uint32(t.ReadQueues))
	dst = binary.BigEndian.AppendUint32(dst, uint32(t.WriteQueues))
	dst = binary.BigEndian.AppendUint32(dst, uint32(t.Perm))
	dst = binary.BigEndian.AppendUint32(dst, uint32(t.SysFlag))
	dst = appendBool(dst, t.Order)
	dst = appendString(dst, t.FilterType)
	return appendStrings(dst, t.Attributes)
}

func (r *reader) topic() *Topic {
	t := &Topic{
		Name:        string(r.name()),
		ReadQueues:  r.int32(),
		WriteQueues: r.int32(),
		Perm:        r.int32(),
		SysFlag:     r.int32(),
		Order:       r.bool(),
		FilterType:  r.string(),
		Attributes:  r.strings(),
	}
	t.described = topicattr.Describe(t.Name, t.Order, t.Attributes)
	r.bad = r.bad || t.ReadQueues < 0 || t.WriteQueues < 0 || t.Queues() > queuesMax
	return t
}

// AppendPutTopic creates or updates a topic by name; ID is ignored. With ifAbsent an existing topic is left as it is and the
// result is OK. Result.Detail is the *Topic as it stands afterwards. Invalid: more than 16,384 queues.
func AppendPutTopic(dst []byte, t Topic, ifAbsent bool) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindPutTopic), kindVersion, 0)
	dst = appendBool(dst, ifAbsent)
	dst = appendTopic(dst, &t)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodePutTopic(b []byte) (t *Topic, ifAbsent, ok bool) {
	r := reader{src: b}
	ifAbsent = r.bool()
	t = r.topic()
	return t, ifAbsent, r.ok()
}

// AppendDeleteTopic removes a topic, its queues and all consumer offsets on it. NoSuchTopic if absent.
func AppendDeleteTopic(dst []byte, name string) []byte {
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindDeleteTopic), kindVersion, 0)
	dst = appendString(dst, name)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

func decodeDeleteTopic(b []byte) (name string, ok bool) {
	r := reader{src: b}
	name = string(r.name())
	return name, r.ok()
}

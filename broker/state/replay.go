package state

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Replay runs Apply over a copy of a log, such as a backup, and keeps nothing on disk. It implements
// raftlog.BackupVisitor.
type Replay struct {
	machine *machine
	queues  countingQueues
	out     changes
}

// TopicContent says what a copy holds of a topic.
type TopicContent struct {
	Name     string `json:"name"`
	Queues   int32  `json:"queues"`
	Messages int64  `json:"messages"`
}

// NewReplay returns a Replay that stands before the first entry of a log.
func NewReplay() *Replay {
	t := countingQueues{}
	return &Replay{queues: t, machine: newMachine(t)}
}

// Image begins with the state after an entry.
func (r *Replay) Image(index offset.Index, src io.Reader) error {
	records, err := readImage(src, index)
	if err != nil {
		return err
	}
	m, tails, err := fromImage(r.queues, records)
	if err != nil {
		return err
	}
	for _, t := range tails {
		r.queues.Begin(t.Key, t.Next)
	}
	r.machine = m
	return nil
}

// Entry applies the next entry, whose data begins at a position. What Apply cannot take is an error.
func (r *Replay) Entry(at offset.Physical, e commitlog.Entry) error {
	_, err := r.apply(at, e)
	return err
}

// apply is Entry, and returns the results of the entry's commands.
func (r *Replay) apply(at offset.Physical, e commitlog.Entry) (results []raftlog.Result, err error) {
	if e.Type != commandType || e.Index <= r.machine.meta.applied {
		return nil, nil
	}
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("entry %d cannot be applied: %v", e.Index, p)
		}
	}()
	r.out.reset()
	results, err = r.machine.apply(&raftlog.Committed{
		Index:      e.Index,
		Term:       e.Term,
		Position:   at,
		AppendedAt: e.AppendedAt,
		Data:       e.Data,
	}, &r.out)
	r.machine.forgetChanges()
	return results, err
}

// WriteSnapshot implements raftlog.Replay.
func (r *Replay) WriteSnapshot(w io.Writer) error {
	_, err := encodeImage(w, r.machine.meta.applied, r.machine.records())
	return err
}

// ReplayPoint is all that a Replay holds.
type ReplayPoint struct {
	Applied  offset.Index
	Snapshot []byte
	Begins   []queueBegin // the beginnings of the messages that were counted
}

// Point returns what ResumeReplay needs to continue after the last entry.
func (r *Replay) Point() (ReplayPoint, error) {
	var snapshot bytes.Buffer
	err := r.WriteSnapshot(&snapshot)
	p := ReplayPoint{Applied: r.machine.meta.applied, Snapshot: snapshot.Bytes()}
	for k, q := range r.queues {
		p.Begins = append(p.Begins, queueBegin{k, q.next - offset.Queue(q.messages)})
	}
	return p, err
}

// ResumeReplay returns a Replay that stands at p.
func ResumeReplay(p ReplayPoint) (*Replay, error) {
	r := NewReplay()
	if err := r.Image(p.Applied, bytes.NewReader(p.Snapshot)); err != nil {
		return nil, err
	}
	for _, begin := range p.Begins {
		q := r.queues.queue(begin.Queue)
		q.messages = int64(q.next - begin.At)
	}
	return r, nil
}

// Topics lists the topics that exist at the end, by name, with the messages that the log has for them.
func (r *Replay) Topics() []TopicContent {
	messages := map[uint32]int64{}
	for k, q := range r.queues {
		removed := offset.Range{Max: q.next - offset.Queue(q.messages)}
		messages[k.Topic] += q.messages + survivorsOf(r.machine).Count(k, removed) + carriedOf(r.machine).Count(k, removed)
	}
	topics := []TopicContent{}
	for _, t := range r.machine.topics.all() {
		topics = append(topics, TopicContent{Name: t.Name, Queues: t.Queues(), Messages: messages[t.ID]})
	}
	slices.SortFunc(topics, func(a, b TopicContent) int { return cmp.Compare(a.Name, b.Name) })
	return topics
}

// Retained returns the snapshot point up to which retention has removed the log.
func (r *Replay) Retained() offset.Index { return r.machine.meta.retainedIndex }

// FeatureLevel returns the feature level of the broker group.
func (r *Replay) FeatureLevel() uint32 { return r.machine.meta.featureLevel }

// Groups is the number of consumer groups at the end.
func (r *Replay) Groups() int { return r.machine.groups.len() }

// countingQueues stands in for the consume queues, and only counts their messages.
type countingQueues map[consumequeue.Key]*counted

type counted struct {
	next     offset.Queue
	messages int64 // that were appended since it began
}

func (t countingQueues) queue(k consumequeue.Key) *counted {
	if t[k] == nil {
		t[k] = &counted{}
	}
	return t[k]
}

func (t countingQueues) Append(k consumequeue.Key, _ consumequeue.Unit) (offset.Queue, error) {
	q := t.queue(k)
	q.next++
	q.messages++
	return q.next - 1, nil
}

func (t countingQueues) Next(k consumequeue.Key) offset.Queue {
	if q := t[k]; q != nil {
		return q.next
	}
	return 0
}

func (t countingQueues) Begin(k consumequeue.Key, at offset.Queue) { t[k] = &counted{next: at} }
func (t countingQueues) Keys() []consumequeue.Key                  { return slices.Collect(maps.Keys(t)) }
func (t countingQueues) Drop(k consumequeue.Key)                   { delete(t, k) }
func (t countingQueues) Trim(offset.Physical)                      {}

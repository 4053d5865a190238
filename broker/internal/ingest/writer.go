package ingest

import (
	"errors"
	"fmt"

	"github.com/raftmq/raftmq/broker/internal/clock"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/remoting/message"
)

// Every message becomes a log command here, whether a producer sends it, a consumer sends it back, or the broker
// releases it.

// Record is a message, or a batch of messages, to be appended to the log.
type Record struct {
	Command   []byte       // optional; precedes the message in its entry, for example to end the pending message that it replaces
	Topic     *state.Topic // nil if there is no message, only Command
	Msg       message.Message
	Batch     []message.BatchPart // the parts that differ between the messages of a batch; nil for a single message
	Delay     int64               // in a staging topic: ms until the message is due. If positive, the Writer sets TagsCode from it
	TagsCode  int64               // the hash of the tags; in a staging topic, the due time in Unix ms
	KeyHashes []uint32            // for the key index; unused for a batch
	SendKey   state.SendKey       // the key of an idempotent send; stored with the first message

	Dispatches []*light.Dispatch // for each message its light queues, or nil; nil if no message has any
}

// NewRecord returns the record for m, whose properties, topic and queue must be final. It computes the tags code and
// the key hashes.
func NewRecord(topic *state.Topic, m message.Message) Record {
	return Record{
		Topic:     topic,
		Msg:       m,
		TagsCode:  msginfo.TagsCode(m.Properties),
		KeyHashes: msginfo.AppendKeyHashes(nil, m.Topic, m.Properties),
	}
}

// Count returns the number of messages in r.
func (r *Record) Count() int {
	if r.Topic == nil {
		return 0
	}
	return max(1, len(r.Batch))
}

// Message returns message i. For a batch it overwrites and returns r.Msg, so the result is valid only until the next
// call.
func (r *Record) Message(i int) *message.Message {
	if r.Batch != nil {
		r.Msg.Flag = r.Batch[i].Flag
		r.Msg.Properties = r.Batch[i].Properties
		r.Msg.Body = r.Batch[i].Body
	}
	return &r.Msg
}

// Size returns an upper bound on the encoded size of r in bytes.
func (r *Record) Size() int {
	size, keys := len(r.Command), len(r.KeyHashes)
	if !r.SendKey.IsZero() {
		size += state.SendKeySize
	}
	if r.Batch != nil {
		keys = msginfo.KeyHashesMax
	}
	for i := range r.Count() {
		size += state.MessageSize(r.Message(i), keys)
		if d := r.dispatch(i); d != nil {
			size += d.Size()
		}
	}
	return size
}

// append appends the encoded commands to dst. scratch is a buffer for the key hashes of the messages of a batch.
func (r *Record) append(dst []byte, scratch *[]uint32) []byte {
	dst = append(dst, r.Command...)
	if r.Batch == nil {
		if r.Topic == nil {
			return dst
		}
		return state.AppendLightSend(dst, r.Topic.ID, r.TagsCode, r.KeyHashes, &r.Msg, r.SendKey, r.dispatch(0))
	}
	key := r.SendKey
	for i := range r.Batch {
		m := r.Message(i)
		*scratch = msginfo.AppendKeyHashes((*scratch)[:0], m.Topic, m.Properties)
		dst, key = state.AppendLightSend(dst, r.Topic.ID, msginfo.TagsCode(m.Properties), *scratch, m, key, r.dispatch(i)), state.SendKey{}
	}
	return dst
}

// Writer proposes messages in the order of their store timestamps. It is safe for concurrent use.
type Writer struct {
	proposer rpc.Proposer
	clock    *clock.Store
	interval intervalLimiter
	Headroom *Headroom
	// ExplainFullDisk, if set before the first use, says why old log is not removed, or returns "".
	ExplainFullDisk func() string

	// Guarded by the mutex of clock, which clock.Store.Propose holds.
	records []Record // the records being proposed
	keys    []uint32 // scratch buffer for Record.append
	encoder func(dst []byte) []byte
}

// NewWriter returns a writer that proposes through p with the timestamps of c. space reports the disk space of the log,
// and intervalRoom how many bytes may still be appended until a snapshot point is due.
func NewWriter(p rpc.Proposer, c *clock.Store, space func() commitlog.Space, intervalRoom func() int64) *Writer {
	w := &Writer{
		proposer: p,
		clock:    c,
		interval: intervalLimiter{proposer: p, room: intervalRoom},
		Headroom: &Headroom{space: space, CheckDue: wait.NewBell(), Outdated: wait.NewBell()},
	}
	w.encoder = w.encode // bound once, because each use of a method value allocates
	return w
}

func (w *Writer) encode(dst []byte) []byte {
	for i := range w.records {
		dst = w.records[i].append(dst, &w.keys)
	}
	return dst
}

// Put sets the store timestamps of records and proposes them in one entry. They are encoded before Put returns, so the
// caller may reuse them. done gets one result for each Command and each message, in order.
//
// If Put returns an error, nothing was proposed and done is not called. The error wraps raftlog.ErrDiskFull if there is
// no room for new messages.
func (w *Writer) Put(records []Record, done raftlog.Completion) error {
	err := w.clock.Propose(func(timestamp int64) error {
		size, count, mayNeedCopy := w.stamp(records, timestamp)
		err := w.Headroom.admit(size+count*MessageOverhead, mayNeedCopy)
		if err == nil {
			err = w.proposer.ProposeFunc(size, count, w.encoder, done)
		}
		if err == nil && mayNeedCopy {
			w.interval.afterProposal(size)
		}
		w.records = nil
		return err
	})
	if err != nil && w.ExplainFullDisk != nil && errors.Is(err, raftlog.ErrDiskFull) {
		if cause := w.ExplainFullDisk(); cause != "" {
			return fmt.Errorf("%w; %s", err, cause)
		}
	}
	return err
}

// PutCopies is [Writer.Put] for copies of stored messages, such as a committed half message or a dead letter. Each
// Msg.PhysicalOffset must still be the position of the original. Retention cannot remove an original until it is
// copied, so the copies may use the reserve of a full disk, as far as [Headroom] allows.
func (w *Writer) PutCopies(records []Record, done raftlog.Completion) error {
	return w.clock.Propose(func(timestamp int64) error {
		size, count, mayNeedCopy := w.stamp(records, timestamp)
		err := w.proposeCopies(size, count, done)
		if err == nil && mayNeedCopy {
			w.interval.afterProposal(size)
		}
		w.records = nil
		return err
	})
}

// proposeCopies proposes the records that stamp was given.
func (w *Writer) proposeCopies(size, count int, done raftlog.Completion) error {
	if !w.Headroom.isTight(size) {
		err := w.proposer.ProposeFunc(size, count, w.encoder, done)
		if err == nil {
			w.Headroom.useSpare(size + count*MessageOverhead)
		}
		if !errors.Is(err, raftlog.ErrDiskFull) {
			return err
		}
	}
	var newest offset.Physical
	for i := range w.records {
		newest = max(newest, w.records[i].Msg.PhysicalOffset)
	}
	if newest > 0 { // 0 means that nothing is copied, or that the room was already granted
		if err := w.Headroom.admitCopies(newest, size); err != nil {
			return err
		}
	}
	return w.proposer.ProposeReserved(w.encode(make([]byte, 0, size)), count, done)
}

// stamp sets the timestamps of records and hands them to encode. It returns an upper bound on their encoded size, the
// number of their commands, and whether retention may have to copy any of them.
func (w *Writer) stamp(records []Record, timestamp int64) (size, count int, mayNeedCopy bool) {
	w.records = records
	for i := range records {
		record := &records[i]
		record.Msg.StoreTimestamp = timestamp
		if record.Delay > 0 {
			record.TagsCode = w.clock.Due(record.Delay)
		}
		if len(record.Command) > 0 {
			count++
		}
		size, count = size+record.Size(), count+record.Count()
		mayNeedCopy = mayNeedCopy || record.mayNeedCopy()
	}
	return size, count, mayNeedCopy
}

// CheckProperties refuses encoded properties that are longer than message.PropertiesMax.
func CheckProperties(properties string) error {
	if n := len(properties); n > message.PropertiesMax {
		return rpc.Refuse(rpc.ErrIllegalMessage, "the message is illegal, it has %d bytes of properties, the limit is %d", n, message.PropertiesMax)
	}
	return nil
}

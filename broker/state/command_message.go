package state

import (
	"encoding/binary"
	"time"

	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/diskspace"
	"github.com/raftmq/raftmq/remoting/message"
)

const KindMessage Kind = 1

func init() {
	registerCommands(
		commandSpec{kind: KindMessage, name: "message",
			priority: diskspace.Essential,
			payload:  "see below", onlyIf: "the topic id exists; the queue id is below its queues to read or to write", otherwise: "1; 4"},
	)
}

// The payload of a message: the dispatch prefix, which is all that Apply looks at, and the stored message.
//
//	 0  u32  topic id
//	 4  i32  queue id
//	 8  i64  tags code; for a delayed, scheduled or half message the due time, ms
//	16  i64  store time, ms since 1970
//	24  u16  n, count of key hashes
//	26  u16  flags: flagSendKey, flagLight
//	28  n × u32  key hashes, for the key index
//	         with flagSendKey: u32 topic id, u64 fingerprint, u32 window in seconds
//	         with flagLight: u32 length, light.Dispatch
//	         stored message (RocketMQ's layout v1 or v2), its two offsets 0
const (
	messageAtTopic     = 0
	messageAtQueue     = 4
	messageAtTags      = 8
	messageAtStoreTime = 16
	messageAtKeyCount  = 24
	messageAtFlags     = 26
	messagePrefix      = 28

	flagSendKey = 1
	flagLight   = 2
	// SendKeySize is how many bytes more the message of an idempotent send has.
	SendKeySize = 16
)

// AppendMessage appends the command to store m in topic and queue. tagsCode is the tag's hash, or the due time in ms of a
// delayed, scheduled or half message. keyHashes are for the key index, at most 65,535. m is encoded with AppendStored; its offsets are ignored, they are
// assigned by Apply (design D4). Precondition: the topic id exists and queue is within its queues.
// Result: Queue and Position of the stored message.
func AppendMessage(dst []byte, topicID uint32, tagsCode int64, keyHashes []uint32, m *message.Message) []byte {
	return AppendSend(dst, topicID, tagsCode, keyHashes, m, SendKey{})
}

// AppendSend is AppendMessage for a send that may be idempotent. A key that is not zero needs LevelDedup, and a window of whole seconds.
func AppendSend(dst []byte, topicID uint32, tagsCode int64, keyHashes []uint32, m *message.Message, key SendKey) []byte {
	return AppendLightSend(dst, topicID, tagsCode, keyHashes, m, key, nil)
}

// AppendLightSend is AppendSend for a message that is also listed in light queues, unless d is nil. That needs LevelTopicKinds, and adds at most d.Size bytes.
// The message has one result, like any other.
func AppendLightSend(dst []byte, topicID uint32, tagsCode int64, keyHashes []uint32, m *message.Message, key SendKey, d *light.Dispatch) []byte {
	flags, span := uint16(0), uint16(0)
	if !key.IsZero() {
		flags = flagSendKey
	}
	if d != nil {
		flags, span = flags|flagLight, d.BatchRest
	}
	dst, start := commitlog.BeginSubRecord(dst, uint8(KindMessage), kindVersion, span)
	dst = binary.BigEndian.AppendUint32(dst, topicID)
	dst = binary.BigEndian.AppendUint32(dst, uint32(m.QueueID))
	dst = binary.BigEndian.AppendUint64(dst, uint64(tagsCode))
	dst = binary.BigEndian.AppendUint64(dst, uint64(m.StoreTimestamp))
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(keyHashes)))
	dst = binary.BigEndian.AppendUint16(dst, flags)
	for _, h := range keyHashes {
		dst = binary.BigEndian.AppendUint32(dst, h)
	}
	if flags&flagSendKey != 0 {
		dst = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(dst, key.Topic), key.Fingerprint)
		dst = binary.BigEndian.AppendUint32(dst, uint32(key.Window/time.Second))
	}
	if d != nil {
		at := len(dst)
		dst = d.Append(append(dst, 0, 0, 0, 0))
		binary.BigEndian.PutUint32(dst[at:], uint32(len(dst)-at-4))
	}
	stored := len(dst)
	dst = message.AppendStored(dst, m)
	message.StampOffsets(dst[stored:], 0, 0)
	commitlog.FinishSubRecord(dst, start)
	return dst
}

// MessageSize is how many bytes AppendMessage appends for m with so many key hashes.
func MessageSize(m *message.Message, keyHashes int) int {
	return commitlog.SubRecordHeaderSize + messagePrefix + 4*keyHashes + message.StoredSize(m)
}

// messagePayload is a decoded message sub-record. stored aliases the payload.
type messagePayload struct {
	key       consumequeue.Key
	tagsCode  int64
	storeTime int64
	keyHashes []byte // n × u32
	sendKey   []byte // SendKeySize bytes, or none
	dispatch  []byte // an encoded light.Dispatch, or nil
	stored    []byte

	copyHeader []byte          // of a copySurvivor command, the fields before the message; else nil
	original   offset.Physical // of a carryMessage command, where the message was first stored; else 0
}

func decodeMessage(b []byte) (p messagePayload, ok bool) {
	if len(b) < messagePrefix {
		return p, false
	}
	hashes := 4 * int(binary.BigEndian.Uint16(b[messageAtKeyCount:]))
	flags := binary.BigEndian.Uint16(b[messageAtFlags:])
	stored := messagePrefix + hashes + int(flags&flagSendKey)*SendKeySize
	if flags > flagSendKey|flagLight || stored > len(b) {
		return p, false
	}
	p.key = consumequeue.Key{
		Topic: binary.BigEndian.Uint32(b[messageAtTopic:]),
		Queue: int32(binary.BigEndian.Uint32(b[messageAtQueue:])),
	}
	p.tagsCode = int64(binary.BigEndian.Uint64(b[messageAtTags:]))
	p.storeTime = int64(binary.BigEndian.Uint64(b[messageAtStoreTime:]))
	p.keyHashes = b[messagePrefix : messagePrefix+hashes]
	p.sendKey, p.stored = b[messagePrefix+hashes:stored], b[stored:]
	if flags&flagLight != 0 {
		r := reader{src: p.stored}
		p.dispatch = r.bytes(int(r.uint32()))
		p.stored = r.src
		return p, !r.bad
	}
	return p, true
}

func decodeSendKey(b []byte) SendKey {
	return SendKey{binary.BigEndian.Uint32(b), binary.BigEndian.Uint64(b[4:]), time.Duration(binary.BigEndian.Uint32(b[12:])) * time.Second}
}

package tier

import (
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// PendingClass is the class of delayed, scheduled and half messages. They are read one by one, so their blocks are
// small.
const PendingClass uint8 = 0

// Message is an archived message.
type Message struct {
	Class     uint8
	Queue     consumequeue.Key
	Ordinal   offset.Queue
	Unit      consumequeue.Unit
	StoreTime int64    // ms since 1970
	GroupTime int64    // ms, of its log entry; only pending messages need it, and others may have 0
	KeyHashes []uint32 // a Writer indexes them; reads leave them out
	Stored    []byte   // with both offsets 0. After a read it belongs to the cache and must not be changed
	Lost      bool     // for a Writer: its bytes could not be read from the log, so Stored is empty. Reads report a gap
}

// Queue is what an interval has of one queue.
type Queue struct {
	Key         consumequeue.Key
	First, Next offset.Queue // its messages have the ordinals [First, Next)

	// These are 0 if the queue was idle.
	Class                         uint8
	Bytes                         int64 // sum of the sizes in its units
	FirstStoreTime, LastStoreTime int64 // ms since 1970
}

func decodeQueue(row []int64) Queue {
	return Queue{
		Key:            queueKeyOf(row),
		First:          offset.Queue(row[queueFirst]),
		Next:           offset.Queue(row[queueNext]),
		Class:          uint8(row[queueClass]),
		Bytes:          row[queueBytes],
		FirstStoreTime: row[queueFirstTime],
		LastStoreTime:  row[queueLastTime],
	}
}

func decodeMessage(class uint8, row []int64) Message {
	return Message{
		Class:     class,
		Queue:     queueKeyOf(row),
		Ordinal:   offset.Queue(row[messageOrdinal]),
		StoreTime: row[messageStoreTime],
		GroupTime: row[messageGroupTime],
		Unit: consumequeue.Unit{
			Position: offset.Physical(row[messagePosition]),
			Size:     uint32(row[messageSize]),
			TagsCode: row[messageTags],
		},
	}
}

func (in *Interval) hasClass(id uint8) bool {
	return slices.ContainsFunc(in.Classes, func(c Class) bool { return c.ID == id })
}

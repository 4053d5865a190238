package client

import "github.com/raftmq/raftmq/internal/offset"

// QueueOffset is the number of a message within its queue. Convert it to and from int64 to save it.
type QueueOffset = offset.Queue

// OffsetRange is the queue offsets from Min up to, but not including, Max.
type OffsetRange = offset.Range

// PhysicalOffset is the position of a message in the log of its broker group, in bytes.
type PhysicalOffset = offset.Physical

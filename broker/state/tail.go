package state

import (
	"encoding/binary"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// Sent is what an entry of the log says of the sends in it.
type Sent struct {
	Term     offset.Term
	WallTime int64       // ms, when its leader closed the batch
	Oldest   int64       // ms, the store time of its first message
	IDs      []uint32    // of each message the first key hash: that of its unique id
	Again    []NotedSend // those that came again and are answered with the place of the first
}

// SentIn reads an entry. ok is false if it holds no commands. Beyond the ends of the log it returns commitlog.ErrNotFound.
func (s *State) SentIn(index offset.Index) (sent Sent, ok bool, err error) {
	if !s.ready.Load() {
		return Sent{}, false, commitlog.ErrNotFound
	}
	c, ok, err := committedAt(s.host, index)
	if !ok || err != nil {
		return Sent{}, false, err
	}
	batch, err := commitlog.DecodeBatch(c.Data)
	if err != nil {
		return Sent{}, false, err
	}
	sent = Sent{Term: c.Term, WallTime: batch.WallTime}
	for {
		sub, _, more, err := batch.Next()
		if !more || err != nil {
			return sent, err == nil, err
		}
		if Kind(sub.Kind) == KindNoteSends {
			if n, ok := decodeSends(reader{src: sub.Payload}); ok && n.Answered {
				sent.Again = append(sent.Again, n.Sends...)
			}
		}
		if Kind(sub.Kind) != KindMessage {
			continue
		}
		if m, ok := decodeMessage(sub.Payload); ok && len(m.keyHashes) > 0 {
			if sent.IDs == nil {
				sent.Oldest = m.storeTime // they never decrease
			}
			sent.IDs = append(sent.IDs, binary.BigEndian.Uint32(m.keyHashes))
		}
	}
}

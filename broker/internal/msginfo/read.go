package msginfo

import (
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// PendingCount returns how many messages of the timer topic or the half topic are still pending.
func PendingCount(s *state.State, topic string, kind state.Waiting) int64 {
	t := s.Topic(topic)
	if t == nil {
		return 0
	}
	return s.WaitCount(kind, s.Range(consumequeue.Key{Topic: t.ID}).Max)
}

// MessageSource is a state.State, or a state.MessageReader that may wait for the object store.
type MessageSource interface {
	MessageAt(offset.Physical) ([]byte, error)
}

// Read reads and decodes the message at a physical offset. The error wraps commitlog.ErrNotFound if there is no
// message.
func Read(s MessageSource, at offset.Physical) (message.Message, error) {
	stored, err := s.MessageAt(at)
	if err != nil {
		return message.Message{}, err
	}
	m, _, err := message.DecodeStored(stored)
	return m, err
}

// DecodeAll decodes n consecutive stored messages, as state.State.AppendMessages returns them.
func DecodeAll(stored []byte, n int) ([]message.Message, error) {
	messages := make([]message.Message, 0, n)
	for range n {
		m, size, err := message.DecodeStored(stored)
		if err != nil {
			return nil, err
		}
		messages = append(messages, m)
		stored = stored[size:]
	}
	return messages, nil
}

package bench

import (
	"errors"
	"fmt"

	"github.com/raftmq/raftmq/remoting/message"
)

// This file has what is special about sends that carry several messages.

// batchMax is how many messages a send may carry.
const batchMax = 1024

func (s *Settings) validateBatch() (problems []error) {
	if s.Batch < 0 || s.Batch > batchMax {
		problems = append(problems, fmt.Errorf("batch %d: use 1 to %d", s.Batch, batchMax))
	}
	switch {
	case s.Batch <= 1:
		return problems
	case s.Kind != Produce:
		problems = append(problems, fmt.Errorf("%s sends no batches", s.Kind))
	case s.waits() || s.CompressAbove > 0:
		problems = append(problems, errors.New("batch: its messages are neither timed, nor in a transaction, nor compressed"))
	case s.Batch <= batchMax && s.Batch*s.partSize() > sizeMax:
		problems = append(problems, fmt.Errorf("batch %d: its messages have %d bytes together, use at most %d", s.Batch, s.Batch*s.partSize(), sizeMax))
	}
	return problems
}

// partSize is how many bytes each message of a batch takes: brokers count its properties, too.
func (s *Settings) partSize() int {
	filled := *s
	filled.PropertyBytes = min(s.PropertyBytes, 16<<10)
	return s.Size + len(propertiesOf(&filled)) + len(message.AppendBatchPart(nil, message.BatchPart{}))
}

// perSend is how many messages each send carries.
func (s *Settings) perSend() int { return max(1, s.Batch) }

// batch makes the body of the lane's next send, each message of it with an id of its own. It stays as it is until the
// next one.
func (s *streams) batch(m *sending, body []byte) []byte {
	m.batch = m.batch[:0]
	for i := range int64(s.settings.Batch) {
		s.number(m, m.lane.seq*int64(s.settings.Batch)+i)
		hex48(m.f.unique[20:], s.uniques.Add(1))
		m.properties = s.part.fill(m.properties[:0], &m.f)
		m.batch = message.AppendBatchPart(m.batch, message.BatchPart{Properties: string(m.properties), Body: body})
	}
	return m.batch
}

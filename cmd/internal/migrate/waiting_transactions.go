package migrate

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting/message"
)

// transactionGroup is the consumer group with which RocketMQ records how far it has checked half messages.
const transactionGroup = message.SystemGroupPrefix + "TRANS"

// openTransactions counts the half messages that were neither committed nor rolled back.
//
// RocketMQ has settled all half messages before the offset of transactionGroup; one that it checks is stored again at
// the end. The later ones have ended if a message of the op topic lists their offset. Source:
// TransactionalMessageServiceImpl#check.
func (s *source) openTransactions(ctx context.Context) (int64, error) {
	if err := s.uncountable("transRocksDBEnable"); err != nil {
		return 0, err
	}
	half, err := s.unchecked(ctx, message.HalfTopic)
	if err != nil || half.Min >= half.Max {
		return 0, err
	}

	if s.isRaftmq() {
		n, err := s.number("openTransactions")
		if err != nil {
			return 0, fmt.Errorf("%w: upgrade it", err)
		}
		return n, nil
	}

	ops, err := s.unchecked(ctx, message.OpHalfTopic)
	if err != nil {
		return 0, err
	}
	ended := map[offset.Queue]bool{}
	err = scan(ctx, s.reader, s.queue(message.OpHalfTopic, 0), ops.Min, ops.Max, func(op *message.Message) bool {
		for text := range strings.SplitSeq(string(op.Body), ",") {
			if n, err := strconv.ParseInt(text, 10, 64); err == nil && offset.Queue(n) >= half.Min && offset.Queue(n) < half.Max {
				ended[offset.Queue(n)] = true
			}
		}
		return true
	})
	return int64(half.Max-half.Min) - int64(len(ended)), err
}

// unchecked is the part of a transaction topic that the broker's check has not passed.
func (s *source) unchecked(ctx context.Context, topic string) (offset.Range, error) {
	r, err := s.bounds(ctx, topic, 0)
	r.Min = max(r.Min, offset.Queue(s.offsets[topic+"@"+transactionGroup][0]))
	return r, err
}

// givenUpTransactions counts the half messages that the broker has stopped checking. An operator can resume them for as
// long as they are stored.
func (s *source) givenUpTransactions(ctx context.Context) (int64, error) {
	r, err := s.bounds(ctx, message.CheckMaxTimeTopic, 0)
	return max(0, int64(r.Max-r.Min)), err
}

package backlog

import (
	"errors"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// unitsPerRead is how many ConsumeQueue units EachMessage reads at once.
const unitsPerRead = 128

// EachMessage visits the stored messages in r whose tags code mayMatch accepts. It skips messages that have been
// removed.
func EachMessage(s *state.State, messages state.MessageReader, k consumequeue.Key, r offset.Range, mayMatch func(tagsCode int64) bool,
	visit func(offset.Queue, []byte)) error {
	for at := r.Min; at < r.Max; {
		units, err := messages.Units(nil, k, at, int(min(r.Max-at, unitsPerRead)))
		if len(units) == 0 && err == nil {
			break
		}

		for len(units) > 0 {
			run := 0
			for run < len(units) && mayMatch(units[run].TagsCode) {
				run++
			}
			if run == 0 {
				at, units = at+1, units[1:]
				continue
			}
			_, _, _, unreadable := messages.AppendWanted(nil, k, at, units[:run], 0, func(stored []byte) bool {
				visit(at, stored)
				at++
				return false
			})
			units = units[run:]
			if unreadable != nil {
				err = unreadable
				break
			}
		}

		if IsGone(err) {
			at = max(at+1, s.NextReadable(k, at, err))
		} else if err != nil {
			return err
		}
	}
	return nil
}

// IsGone reports whether a read has failed because retention, compaction or an operator has removed the message.
func IsGone(err error) bool {
	return errors.Is(err, consumequeue.ErrOutOfRange) || errors.Is(err, commitlog.ErrNotFound)
}

package stats

import (
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// Lag describes the messages of a topic that a consumer group has not consumed yet.
type Lag struct {
	Messages     int64
	InFlight     int64             // the part of Messages that is popped and not acknowledged
	Acked        int64             // messages that are acknowledged although earlier ones are not
	Split        offset.Backlog    // Messages, and the retries in back-off
	Clients      int               // connected clients of the consumer group
	Oldest       consumequeue.Unit // the unit of the oldest of these messages; zero if there is none
	OldestStored int64             // the store time of Oldest in Unix milliseconds; 0 if unknown
	ReadyStored  int64             // the same for the oldest message that has not been popped
}

// Plus returns the sum of two lags, with the earlier OldestStored. The field Oldest remains that of l.
func (l Lag) Plus(o Lag) Lag {
	if l.OldestStored == 0 || (o.OldestStored > 0 && o.OldestStored < l.OldestStored) {
		l.OldestStored = o.OldestStored
	}
	if l.ReadyStored == 0 || (o.ReadyStored > 0 && o.ReadyStored < l.ReadyStored) {
		l.ReadyStored = o.ReadyStored
	}
	l.Messages += o.Messages
	l.InFlight += o.InFlight
	l.Split = l.Split.Plus(o.Split)
	return l
}

// Age returns how long the oldest message has been waiting, or 0 if there is none.
func (l Lag) Age(now time.Time) time.Duration {
	if l.OldestStored == 0 {
		return 0
	}
	return max(0, now.Sub(time.UnixMilli(l.OldestStored)))
}

// ReadyAge is Age for the oldest message that has not been popped.
func (l Lag) ReadyAge(now time.Time) time.Duration { return Lag{OldestStored: l.ReadyStored}.Age(now) }

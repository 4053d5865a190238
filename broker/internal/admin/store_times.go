package admin

import (
	"context"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
)

// storeTimesWait is how long statistics wait for the object store. They are more useful without the times of archived
// messages than too late.
const storeTimesWait = 1500 * time.Millisecond

// storeTimes reads store timestamps for the statistics of one request.
type storeTimes struct {
	messages state.MessageReader
	cancel   context.CancelFunc
	miss     error // if set, the handler returns it instead of a response, and is called again where it may wait
}

// newStoreTimes returns a storeTimes whose cancel the caller must call.
func newStoreTimes(r *rpc.Request, s *state.State) *storeTimes {
	if r.ArchiveWait == nil {
		return &storeTimes{messages: s.NonBlocking(), cancel: func() {}}
	}
	ctx, cancel := context.WithTimeout(r.ArchiveWait, storeTimesWait)
	return &storeTimes{messages: s.Blocking(ctx), cancel: cancel}
}

// at returns the store timestamp (ms) of the message at a queue offset, or -1 if there is none or it cannot be read.
func (t *storeTimes) at(k consumequeue.Key, at offset.Queue) int64 {
	_, timestamp, err := t.messages.UnitAndTime(k, at)
	if err == nil {
		return timestamp
	}
	if tier.IsMiss(err) {
		t.miss = err
	}
	return -1
}

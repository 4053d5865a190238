package relay

import (
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// afterFailure is how long after a failed offset query a client is not told where a queue ends. It asks at once.
const afterFailure = time.Second

// offsetGuard keeps a consumer from skipping messages. Java clients before 5.0, C++ and Node clients take a failed
// query for their offset to mean that there is none, and go on at the end of the queue. Brokers prevent that too, but
// only on the connection on which the query has failed.
type offsetGuard struct {
	overdue atomic.Int32 // queries that the client may have given up
	failed  atomic.Int64 // when the last one failed, in Unix nanoseconds
}

// watch returns the function that answers an offset query.
func (g *offsetGuard) watch(r *remoting.Request) func(*remoting.Command) {
	late := time.AfterFunc(holdMax, func() { g.overdue.Add(1) })
	return func(resp *remoting.Command) {
		isLate := !late.Stop()
		isAnswer := resp != nil && (resp.Code == protocol.Success || resp.Code == protocol.QueryNotFound)
		if isLate || !isAnswer {
			g.failed.Store(time.Now().UnixNano())
		}
		if isLate {
			g.overdue.Add(-1)
		}
		reply(r, resp)
	}
}

// refuses reports whether a request with this code must not be relayed now.
func (g *offsetGuard) refuses(code int32) bool {
	if code != protocol.CodeGetMaxOffset && code != protocol.CodeSearchOffsetByTimestamp {
		return false
	}
	return g.overdue.Load() > 0 || time.Since(time.Unix(0, g.failed.Load())) < afterFailure
}

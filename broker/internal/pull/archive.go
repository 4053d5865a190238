package pull

import (
	"context"
	"errors"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A pull waits for the object store as long as its suspend time, but within these limits. Clients wait 3 s or more for
// any pull. The upper limit lets them follow a change of leader soon.
const (
	archiveWaitMin = 2500 * time.Millisecond
	archiveWaitMax = 5 * time.Second
)

// needsArchive reports whether a read has found nothing because of a miss or an outage of the object store.
func (res *pullResult) needsArchive() bool {
	return res.err != nil && (tier.IsMiss(res.err) || errors.Is(res.err, tier.ErrUnavailable))
}

// awaitArchive serves a pull again when the object store has delivered. If it does not in time, the client gets "no new
// message" and keeps its offset. A pull is held even if the store fails at once, so that the client does not spin. A
// follower passes the pull to the leader, which may be able to reach the store.
func awaitArchive(p *puller, r *rpc.Request, q *pull) {
	p.workers.Go(r, r.WaitUntil(min(max(q.suspendTime(), archiveWaitMin), archiveWaitMax)), func(ctx context.Context) {
		for {
			err := p.State.Await(ctx, func() error {
				w := &parked{r: r, pull: q, key: q.key, awaitsArchive: true}
				p.look(w, wakeDeadline)
				return w.archiveErr
			})
			if err == nil {
				return
			}

			if tier.IsDamage(err) {
				r.Fail(err)
				return
			}
			if !q.leads && !r.Forwarded {
				r.Deadline = time.Now().Add(p.settings.Config().ForwardBudget)
				if p.forward(r) {
					return
				}
			}

			select {
			case <-time.After(tier.RetryPause):
			case <-ctx.Done():
			}
			if ctx.Err() != nil || p.longPolls.closed.Load() || r.Conn.Closed() {
				p.answer(r, q, pullResult{
					status: pullStatus{remark: err.Error(), code: protocol.PullNotFound, corrects: true},
					next:   q.from,
					held:   q.held(p.State),
				})
				return
			}
		}
	})
}

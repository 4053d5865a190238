package lite

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/internal/lease"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/wait"
)

// A pop never waits for the object store or for a dead letter. It leaves such a lite topic to a job, and goes on with
// the others.

const (
	// jobsMax bounds the jobs of an inbox. Further lite topics wait in inbox.deferred.
	jobsMax = 16
	// jobTimeMax ends a job. The next pop starts another.
	jobTimeMax = 10 * time.Second
	// jobPause follows a failed job. The job counts meanwhile, which limits the rate of attempts during an outage of the
	// object store.
	jobPause = time.Second
	// fetchedWaitMax is how long a job keeps what it has fetched in the cache for the next pop.
	fetchedWaitMax = time.Second
	// warnInterval is the least time between two warnings of failed jobs.
	warnInterval = time.Minute
)

// job is background work for one lite topic, which it keeps reserved.
type job struct {
	*Deps
	group     *group
	inbox     *inbox
	liteTopic string
	read      chan struct{} // set by offerFetched
}

// startJob passes a lite topic that p has reserved to a job.
func (p *poll) startJob(name string, work func(ctx context.Context, j *job) error) {
	p.ix.mu.Lock()
	defer p.ix.mu.Unlock()
	j := &job{Deps: p.ix.Deps, group: p.group, inbox: p.session.inbox, liteTopic: name}
	at := slices.Index(p.reserved, name)
	p.reserved = slices.Delete(p.reserved, at, at+1)
	if at < p.claimed {
		p.claimed--
	}
	if j.inbox.jobs >= jobsMax || p.group.dropped {
		j.inbox.deferred.push(name)
		p.group.release(name)
		return
	}
	j.inbox.jobs++
	p.ix.tasks.Go(func() { j.run(work) })
}

func (j *job) run(work func(ctx context.Context, j *job) error) {
	g, ix := j.group, j.group.ix
	ctx, cancel := context.WithTimeout(ix.term, jobTimeMax)
	defer cancel()
	err := work(ctx, j)
	if err != nil {
		wait.Sleep(ix.term, jobPause)
	}
	warn := false
	ix.locked(func() {
		if warn = err != nil && !rpc.IsTransient(err) && !errors.Is(err, rpc.ErrOverQuota) && time.Since(ix.lastWarned) >= warnInterval; warn {
			ix.lastWarned = time.Now()
		}
		j.inbox.jobs--
		if j.read == nil {
			g.release(j.liteTopic)
		} else if g.fetched[j.liteTopic] == j.read {
			delete(g.fetched, j.liteTopic)
		}
		j.inbox.resumeDeferred()
	})
	if warn {
		j.Logger.Warn("a lite topic is held up by a message that cannot be read or moved to the dead-letter queue",
			"group", g.name, "liteTopic", j.liteTopic, "error", err)
	}
}

// fetchJob fetches the archived messages for a pop.
func fetchJob(pop state.LightPop) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error {
		return j.State.Await(ctx, func() error {
			_, _, err := j.State.NonBlocking().PlanLightPop(pop)
			if err == nil {
				j.offerFetched(ctx)
			}
			return err
		})
	}
}

// offerFetched releases the lite topic and waits until a pop has read it. Until it returns, State.Await keeps the
// messages in the cache.
func (j *job) offerFetched(ctx context.Context) {
	j.read = make(chan struct{})
	j.group.ix.locked(func() {
		j.group.fetched[j.liteTopic] = j.read
		j.group.release(j.liteTopic)
	})
	select {
	case <-j.read:
	case <-time.After(fetchedWaitMax):
	case <-ctx.Done():
	}
}

// exhaustedJob moves a message that has had its last retry to the dead-letter queue.
func exhaustedJob(payer rpc.Payer, p lease.Popped) func(context.Context, *job) error {
	return func(ctx context.Context, j *job) error { return j.Leases.MoveNow(ctx, payer, j.State.Blocking(ctx), p) }
}

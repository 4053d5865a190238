package rpc

import (
	"context"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
)

const (
	workerCount = 4
	workerQueue = 256
	// backlogDelayMax is how long after its arrival a request may be delayed. Clients wait 3 s or more.
	backlogDelayMax = time.Second
)

// Workers do what may wait for a disk or takes long, off the connections' readers. The queue is bounded: when it is full, the caller parks or fails the
// request, or does the work itself. They never wait for the object store; a request that does gets a goroutine of its own (archive.go).
//
// Searches and administration have workers and a queue of their own, so that consumers never wait behind them. So have the consumers of a
// backlog.
type Workers struct {
	// BacklogDelay, if set before Run, returns how long the work for a backlog should leave the disk to commits.
	BacklogDelay func() time.Duration

	backlogJobs chan job
	jobs        chan job
	slowJobs    chan job
	turns       chan struct{} // semaphore of ServeFromArchive
	queries     chan struct{} // semaphore of Query

	mu      sync.Mutex // orders stop and the additions to waiting
	stopped context.Context
	stop    context.CancelFunc
	waiting sync.WaitGroup
}

// job is the work for one request.
type job struct {
	r  *Request
	do func()
}

// run does the job. If the job panics, the request fails.
func (j *job) run() {
	defer j.r.Recover()
	j.do()
}

// NewWorkers returns a worker pool. Submitted work starts once Run is called.
func NewWorkers() *Workers {
	w := &Workers{
		backlogJobs: make(chan job, workerQueue),
		jobs:        make(chan job, workerQueue),
		slowJobs:    make(chan job, workerQueue),
		turns:       make(chan struct{}, archiveHandlersMax),
		queries:     make(chan struct{}, workerCount),
	}
	w.stopped, w.stop = context.WithCancel(context.Background())
	return w
}

// Submit queues do as the work for r. It never blocks, and reports false if the queue is full.
func (w *Workers) Submit(r *Request, do func()) bool {
	jobs := w.jobs
	if r.SearchesKeys || (r.Rule != nil && r.Rule.mayBeSlow()) {
		jobs = w.slowJobs
	}
	return offer(jobs, job{r, do})
}

// SubmitBacklog is Submit for a consumer whose messages are likely to come from the disk.
func (w *Workers) SubmitBacklog(r *Request, do func()) bool { return offer(w.backlogJobs, job{r, do}) }

func offer(jobs chan job, j job) bool {
	select {
	case jobs <- j:
		return true
	default:
		return false
	}
}

// Query runs do, the work for a query by key, once it has its turn. It never blocks, and a query waits for as long as
// anybody waits for its response. The limits of the connections on unanswered requests bound the waiting queries.
func (w *Workers) Query(r *Request, do func()) {
	w.start(r, func() {
		select {
		case w.queries <- struct{}{}:
			defer func() { <-w.queries }()
		case <-w.stopped.Done():
			r.Fail(ErrStopping)
			return
		}
		if r.Conn.Closed() || (r.Forwarded && time.Now().After(r.Deadline)) {
			r.Fail(ErrOverload)
		} else {
			do()
		}
	})
}

// start runs do on a goroutine for which Run waits. It fails r instead if the workers have stopped.
func (w *Workers) start(r *Request, do func()) {
	w.mu.Lock()
	stopped := w.stopped.Err() != nil
	if !stopped {
		w.waiting.Go((&job{r, do}).run)
	}
	w.mu.Unlock()
	if stopped {
		r.Fail(ErrStopping)
	}
}

// Run works until ctx ends and then does what is left, so that every request gets its answer.
func (w *Workers) Run(ctx context.Context) {
	var wg sync.WaitGroup
	for range workerCount {
		wg.Go(func() { work(ctx, w.jobs, nil) })
		wg.Go(func() { work(ctx, w.slowJobs, nil) })
		wg.Go(func() { work(ctx, w.backlogJobs, w.BacklogDelay) })
	}
	wg.Wait()
	w.mu.Lock()
	w.stop()
	w.mu.Unlock()
	w.waiting.Wait()
}

// work runs jobs. Before each it waits as long as delay says, unless that is nil.
func work(ctx context.Context, jobs chan job, delay func() time.Duration) {
	for {
		select {
		case job := <-jobs:
			if delay != nil {
				if d := delay(); d > 0 {
					wait.Sleep(ctx, min(d, backlogDelayMax-time.Since(job.r.Received)))
				}
			}
			job.run()
		case <-ctx.Done():
			drain(jobs)
			return
		}
	}
}

func drain(jobs chan job) {
	for {
		select {
		case job := <-jobs:
			job.run()
		default:
			return
		}
	}
}

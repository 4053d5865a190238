package migrate

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

const (
	// pullWait is the long-poll time of a pull from the old cluster. It does not delay the copy.
	pullWait = 10 * time.Second
	// noteEvery is how often a copier notes its place in both clusters; a mirror that begins again reads on from there.
	noteEvery = time.Second
	// verifyIdleEvery is how often a copier with nothing to copy checks that its old queue has not started again.
	verifyIdleEvery = time.Minute
	// pauseMin and pauseMax are between two attempts at something that failed.
	pauseMin, pauseMax = 100 * time.Millisecond, 3 * time.Second
)

// none stands for a queue offset that does not exist.
const none offset.Queue = -1

// copier copies one queue.
type copier struct {
	m        *Mirror
	from, to client.Queue
	pop      subscription   // whose pop retries the old queue holds; empty for an ordinary queue
	kind     topicattr.Kind // that of the old topic
	anew     bool           // the mirror has created the new topic, so any progress is that of a deleted one
	started  bool           // the mirror's

	noted      offset.Queue // the place that was noted last in the old queue
	notedAt    time.Time
	verifiedAt time.Time // when checkForRestart succeeded last
	direct     directValues
	hasLeftOut bool // a superseded value, and has warned of it

	// consumedFrom has the offset.Queue in the old queue from which each moved consumer group is known to have consumed
	// the copies that have expired.
	consumedFrom sync.Map

	sync.Mutex
	copierState
	interrupt context.CancelFunc // ends the pull that waits for new messages; may be nil
}

// copierState is the part of a queue copier that other goroutines read.
type copierState struct {
	place
	begun    bool         // place is known
	rewindTo offset.Queue // where the copy has been asked to start again, or none
	latest   span         // the newest copies
	copied   int64        // since the mirror runs
	removed  int64        // by the old cluster's retention, before they were copied
	reached  bool         // the copy was at the end of the old queue once
	trouble  error        // why the copy does not go on
}

// span is a stretch of the new queue that holds nothing but the copies of consecutive messages.
type span struct {
	at, origin offset.Queue // the offsets of the first copy, and of its original
	count      offset.Queue
}

func newCopier(m *Mirror, p *plan, from client.Queue) *copier {
	return &copier{
		m:           m,
		from:        from,
		to:          p.queues[from],
		pop:         p.pops[from],
		kind:        p.kinds[from.Topic],
		copierState: copierState{rewindTo: none},
	}
}

func (l *copier) state() copierState {
	l.Lock()
	defer l.Unlock()
	return l.copierState
}

// run copies until ctx ends.
func (l *copier) run(ctx context.Context, groups map[string]offset.Queue, noted offset.Queue) {
	l.retry(ctx, func() error { return l.begin(ctx, groups, noted) })
	for ctx.Err() == nil {
		l.retry(ctx, func() error { return l.copySome(ctx) })
	}
	if is := l.state(); is.begun && l.noted != is.next {
		last, cancel := command.WithTimeout(context.WithoutCancel(ctx), noteEvery)
		defer cancel()
		_ = l.note(last, is.place) // else the copies tell
	}
}

// retry calls do until it succeeds or ctx ends.
func (l *copier) retry(ctx context.Context, do func() error) {
	for pause := pauseMin; ; pause = min(2*pause, pauseMax) {
		err := do()
		if ctx.Err() != nil {
			return
		}
		l.Lock()
		l.trouble = err
		l.Unlock()
		if err == nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
}

// rewind asks the copier to copy the old queue again from an offset on.
func (l *copier) rewind(to offset.Queue) {
	l.Lock()
	if l.rewindTo == none || to < l.rewindTo {
		l.rewindTo = to
	}
	interrupt := l.interrupt
	l.Unlock()
	if interrupt != nil {
		interrupt()
	}
}

// pull reads the next messages of the old queue. It returns early, with none, if the copier is rewound meanwhile.
func (l *copier) pull(ctx context.Context) (client.PullResult, error) {
	ctx, interrupt := context.WithCancel(ctx)
	defer interrupt()

	l.Lock()
	if l.rewindTo != none && l.rewindTo < l.next {
		l.next = l.rewindTo
		l.floor = l.rewindTo
		l.rewound = l.rewindTo
		l.reached = false
		l.noted = none // the copies may end at the same original as before, but elsewhere in the new queue
	}
	l.rewindTo, l.interrupt = none, interrupt
	is := l.copierState
	l.Unlock()

	r := client.NewPullRequest(l.from, is.next)
	r.LeaderOnly, r.AsStored = true, true
	if is.reached && is.trouble == nil && !l.isPopRetry() { // a pull that waits would leave a past failure in the reports
		r.Wait = pullWait
		if l.noted != is.next {
			r.Wait = noteEvery
		}
	}
	got, err := l.m.originals.Pull(ctx, r)
	if ctx.Err() != nil {
		return client.PullResult{Status: client.NoNewMessage}, nil
	}
	if err != nil {
		return got, fmt.Errorf("read from the old cluster: %w", err)
	}

	l.Lock()
	defer l.Unlock()
	l.first, l.end = got.Bounds.Min, got.Bounds.Max
	l.reached = l.reached || r.Offset >= l.end
	return got, nil
}

// copySome copies what one pull brings.
func (l *copier) copySome(ctx context.Context) error {
	if l.isPopRetry() {
		if err := l.passPopped(ctx); err != nil {
			return err
		}
	}
	got, err := l.pull(ctx)
	if err != nil {
		return err
	}
	is := l.state()
	unverified := time.Since(l.verifiedAt)
	isDue := unverified >= verifyIdleEvery || (len(got.Messages) > 0 && unverified >= noteEvery)
	isBeyondEnd := got.Status == client.OffsetMoved && is.next > is.end
	if isDue || isBeyondEnd {
		if hasRestarted, err := l.checkForRestart(ctx); err != nil || hasRestarted {
			return err
		}
	}
	if err := l.copyAll(ctx, got.Messages); err != nil {
		return err
	}
	if got.Status == client.OffsetMoved || got.Status == client.NoMatch {
		l.skip(got)
	}
	if is := l.state(); l.noted != is.next && (len(got.Messages) == 0 || time.Since(l.notedAt) >= noteEvery) {
		return l.note(ctx, is.place)
	}
	return nil
}

// copyAll copies the messages of a pull, except for values that are superseded.
func (l *copier) copyAll(ctx context.Context, messages []*message.Message) error {
	if len(messages) == 0 {
		return nil
	}
	if err := l.direct.update(ctx, l); err != nil {
		return err
	}
	end := messages[len(messages)-1].QueueOffset + 1

	left := slices.DeleteFunc(messages, l.direct.supersede)
	if len(left) < len(messages) && !l.hasLeftOut {
		l.hasLeftOut = true
		l.m.warn(fmt.Sprintf("values in queue %d of compacted topic %s on old broker %s are not copied, because the new cluster has later ones for their keys",
			l.from.ID, l.from.Topic, l.from.Broker))
	}
	for len(left) > 0 {
		n := together(left)
		if err := l.copy(ctx, left[:n]); err != nil {
			return fmt.Errorf("offset %d: %w", left[0].QueueOffset, err)
		}
		left = left[n:]
	}

	l.Lock()
	defer l.Unlock()
	l.next = end
	l.reached = l.reached || l.next >= l.end
	return nil
}

// note stores how far the copy is. Not each message is noted: copies name their origins.
func (l *copier) note(ctx context.Context, p place) error {
	if err := l.m.to.CommitOffset(ctx, l.noteGroup(), l.to, p.copies); err != nil {
		return err
	}
	if err := l.m.from.CommitOffset(ctx, Group, l.from, p.next); err != nil {
		return err
	}
	l.noted, l.notedAt = p.next, time.Now()
	return nil
}

// skip passes over what retention or compaction has removed from the old queue.
func (l *copier) skip(got client.PullResult) {
	l.Lock()
	defer l.Unlock()
	switch {
	case l.next < got.Bounds.Min:
		l.removed += int64(got.Bounds.Min - l.next)
		l.next = got.Bounds.Min
	case got.Status == client.NoMatch:
		l.next = max(l.next, got.Next)
	}
}

func (l *copier) copy(ctx context.Context, some []*message.Message) error {
	var extra []message.KeyValue
	is := l.state()
	if is.rewound != none {
		extra = append(extra, message.KeyValue{Name: propertyRewound, Value: strconv.FormatInt(int64(is.rewound), 10)})
	}
	if is.restarts > 0 {
		extra = append(extra, message.KeyValue{Name: propertyAnewAt, Value: strconv.FormatInt(int64(is.anewAt), 10)})
	}
	if l.isPopRetry() {
		extra = append(extra, message.KeyValue{Name: message.PropertyRetryTopic, Value: l.pop.topic})
	}
	at, err := send(ctx, l.m.to, some, l.from, l.to, extra)
	if err != nil {
		return err
	}
	l.direct.passOwn(at, len(some))

	l.Lock()
	defer l.Unlock()
	l.last = landmarkOf(some[len(some)-1])
	if !l.verified.isSet {
		l.verified = l.last
	}
	l.next, l.copies = l.last.at+1, at+offset.Queue(len(some))
	l.copied += int64(len(some))
	if message.IsRetryTopic(l.to.Topic) { // the broker may have stored the copy as a dead letter, and answered with its offset there
		return nil
	}
	for i, m := range some {
		l.latest.add(at+offset.Queue(i), m.QueueOffset)
	}
	return nil
}

// add extends the span by one copy, or starts a new span with it.
func (s *span) add(at, origin offset.Queue) {
	if at != s.at+s.count || origin != s.origin+s.count {
		*s = span{at: at, origin: origin}
	}
	s.count++
}

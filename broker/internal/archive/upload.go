package archive

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

const (
	// putsMax is how many objects are written at once. Each takes up to 64 MiB of memory, and so does the one being
	// filled.
	putsMax = 2
	// putRateMin, in bytes per second, extends the timeout of a write by the size of its object.
	putRateMin = 256 << 10
)

// uploader archives the log during one term.
type uploader struct {
	*Archiver
	term      offset.Term
	newName   tier.Archive // the name of the archive that enable is about to create
	abandoned error        // why the upload named by failed cannot be finished in this term
	failed    uploadName
	rivalSeen time.Time // when a recovered broker group first found its predecessor running
}

type uploadName struct {
	archive tier.Archive
	upload  tier.Upload
}

func (u *uploader) run(ctx context.Context) {
	for good := time.Now(); ; {
		busy, err := u.step(ctx)
		u.problems.note(ctx, uploading, err)
		if err == nil {
			good = time.Now()
		}
		pauses := err != nil || !busy
		if (pauses && !wait.Sleep(ctx, retryPause(good))) || ctx.Err() != nil {
			return
		}
	}
}

// step does the next thing that the archive needs. busy is false if it needs nothing.
func (u *uploader) step(ctx context.Context) (busy bool, err error) {
	archive := u.State.Archive()
	if archive == nil {
		return true, u.enable(ctx)
	}
	u.newName = ""
	next, isBehind := u.nextBoundary(archive)
	switch {
	case u.inheritsFence(archive.Tier):
		return true, u.inherit(ctx, archive.Tier)
	case archive.ReadOnly:
		return false, nil
	case !isBehind && u.sealDue():
		return true, u.seal(ctx)
	case !archive.OwnedBy(u.Node.Lineage()):
		return true, u.inherit(ctx, archive.Tier)
	case isBehind:
		return true, u.upload(ctx, archive, next)
	}
	return false, nil
}

// sealDue reports whether it is time for a snapshot point, which lets the newest messages be archived.
func (u *uploader) sealDue() bool {
	if !u.unsealed.Load() {
		return false
	}
	all := u.State.Boundaries()
	if len(all) == 0 {
		return true
	}
	created, err := u.State.GroupTimeAt(all[len(all)-1].Position)
	return err != nil || u.GroupTime()-created >= u.Interval.Milliseconds()
}

func (u *uploader) seal(ctx context.Context) error {
	u.sealing.Store(true)
	defer u.sealing.Store(false)
	u.unsealed.Store(false)
	err := u.propose(ctx, state.AppendBoundary(nil))
	if err != nil {
		u.unsealed.Store(true)
	}
	return err
}

// upload archives the log from the end of the archive to a snapshot point.
func (u *uploader) upload(ctx context.Context, archive *state.Archive, to state.Boundary) error {
	in := tier.Interval{
		Upload: tier.Upload{Owner: archive.Owner, Term: uint64(u.term), Boundary: to.Index},
		After:  archive.Boundary,
		Start:  archive.End,
		End:    to.End,
	}

	name := uploadName{archive.Name, in.Upload}
	if name == u.failed {
		return u.abandoned
	}
	if err := u.checkLogBegins(in.After); err != nil {
		return err
	}
	if err := u.checkOwner(ctx, archive.Tier); err != nil {
		return err
	}

	queues, err := u.plan(in)
	if err != nil {
		return err
	}
	iv := &state.ArchivedInterval{Retentions: assignClasses(queues)}
	if iv.GroupTime, err = u.State.GroupTimeAt(to.Position); err != nil {
		iv.GroupTime = u.GroupTime() // the messages expire later than they could
	}

	t := &transfer{uploader: u, task: uploading, tier: archive.Tier, endGroupTime: iv.GroupTime, endWallTime: to.WallTime}
	t.pacer.currentRate = func() int64 { return u.rateFor(to) }
	if iv.Interval, err = t.write(ctx, in, queues); err == nil {
		err = t.commit(ctx, iv)
	}
	if err != nil {
		// Invariant 4. Normally the term or the ownership has ended, and nobody asks for this name again.
		u.failed, u.abandoned = name, fmt.Errorf("upload %s failed, and the next leader will repeat it: %v", in.Upload, err)
		return err
	}

	u.Logger.Debug("interval archived", "archive", archive.Name, "index", uint64(to.Index), "logBytes", int64(in.End-in.Start))
	return nil
}

// checkLogBegins returns nil if this member has the log after a snapshot point, or no other member can have it
// (invariant 2). A member lacks it if it has joined while the leader's oldest snapshot was lost. Its upload would leave
// out messages, which the other members would then remove.
func (u *uploader) checkLogBegins(at offset.Index) error {
	if s := u.Node.Status(); s.FirstIndex > max(at, 1) && len(s.Members) > 1 {
		return fmt.Errorf("the log of this member begins at entry %d, but the archive needs it from entry %d; transfer the leadership to a member that has it", s.FirstIndex, at)
	}
	return nil
}

// queuePlan says what an upload takes from a queue.
type queuePlan struct {
	key       consumequeue.Key
	ordinals  offset.Range
	retention time.Duration
	pending   bool // the topic holds delayed, scheduled or half messages
	class     uint8
}

func (u *uploader) plan(in tier.Interval) (queues []queuePlan, err error) {
	for _, k := range u.State.Queues() {
		ordinals, err := u.State.OrdinalsIn(k, in.Start, in.End)
		t := u.State.TopicByID(k.Topic)
		if t == nil {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("queue %d of topic %s: %w", k.Queue, t.Name, err)
		}
		queues = append(queues, queuePlan{
			key:       k,
			ordinals:  ordinals,
			retention: u.retentionOf(t),
			pending:   holdsPendingMessages(t),
		})
	}
	return queues, nil
}

// transfer is the one attempt at an upload. It repeats each step until that succeeds, the term ends, or the archive is
// discarded or gets another owner.
type transfer struct {
	*uploader
	tier  state.Tier
	pacer pacer
	task  task // whose problem a failure is
	// isObsolete, if set, reports whether the upload is no longer worth another attempt.
	isObsolete func() bool

	// The times (ms) of the interval's snapshot point. They replace those of a message that cannot be read.
	endGroupTime, endWallTime int64
}

// persist calls try until it returns nil.
func (t *transfer) persist(ctx context.Context, try func() error) error {
	for since := time.Now(); ; {
		if now := t.State.Archive(); now == nil || now.Tier != t.tier {
			return errStale
		}
		err := try()
		if err == nil {
			return nil
		}
		if t.isObsolete != nil && t.isObsolete() {
			return errStale
		}
		t.problems.note(ctx, t.task, err)
		if !wait.Sleep(ctx, retryPause(since)) {
			return ctx.Err()
		}
	}
}

// write returns when all objects of the interval are stored.
func (t *transfer) write(ctx context.Context, in tier.Interval, queues []queuePlan) (tier.Interval, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	store := &backgroundStore{Store: t.Store, transfer: t, slots: make(chan struct{}, putsMax), fail: cancel}
	defer store.puts.Wait()
	defer cancel(nil)
	w := tier.NewWriter(store, t.tier.Name, in)
	for _, q := range queues {
		if err := t.writeQueue(ctx, w, q); err != nil {
			return in, err
		}
	}
	in, err := w.Finish(ctx)
	store.puts.Wait()
	return in, errors.Join(err, context.Cause(ctx))
}

// writeQueue passes the messages of a queue to w. It stops early if the topic is deleted.
func (t *transfer) writeQueue(ctx context.Context, w *tier.Writer, q queuePlan) error {
	var writeErr error
	lastStoreTime := t.endWallTime
	add := func(m tier.Message) bool {
		m.Class, lastStoreTime = q.class, m.StoreTime
		if writeErr = w.Add(ctx, m); writeErr == nil && !t.pacer.wait(ctx, len(m.Stored)) {
			writeErr = context.Cause(ctx)
		}
		q.ordinals.Min++
		return writeErr == nil
	}

	err := t.persist(ctx, func() error {
		err := t.State.ExportMessages(q.key, q.ordinals, q.pending, add)
		// A member that has others leaves the broker group over a corrupt record, and the next leader has an intact copy.
		for errors.Is(err, commitlog.ErrCorrupt) && len(t.Node.Status().Members) == 1 {
			if err = t.salvage(q, lastStoreTime, add); err != nil || writeErr != nil {
				break
			}
			err = t.State.ExportMessages(q.key, q.ordinals, q.pending, add)
		}
		if err != nil && t.State.TopicByID(q.key.Topic) != nil {
			return fmt.Errorf("cannot read the log: %w", err)
		}
		return nil
	})

	if err = errors.Join(err, writeErr); err != nil || q.ordinals.Min < q.ordinals.Max {
		return err
	}
	return w.EndQueue(q.key, q.ordinals.Max)
}

// salvage passes the first message of q to add although its log entry is corrupt. If the message itself is affected, it
// is archived as lost, with the given store time. Otherwise one flipped bit would stop all uploads, and fill the disk.
func (t *transfer) salvage(q queuePlan, storeTime int64, add func(tier.Message) bool) error {
	at := q.ordinals.Min
	corrupt := t.State.ExportMessages(q.key, offset.Range{Min: at, Max: at + 1}, false, func(m tier.Message) bool {
		m.GroupTime = t.endGroupTime
		return add(m)
	})
	if !errors.Is(corrupt, commitlog.ErrCorrupt) {
		return corrupt
	}
	unit, err := t.State.ExportUnit(q.key, at)
	if err != nil {
		return err
	}
	t.Logger.Error("message lost: it cannot be read, and no other member has a copy; the archive leaves it out", "topicId", q.key.Topic, "queueId", q.key.Queue,
		"queueOffset", uint64(at+t.State.Origin(q.key)), "error", corrupt)
	add(tier.Message{Queue: q.key, Ordinal: at, Unit: unit, StoreTime: storeTime, GroupTime: t.endGroupTime, Lost: true})
	return nil
}

// commit proposes the record of an interval whose objects are stored.
func (t *transfer) commit(ctx context.Context, iv *state.ArchivedInterval) error {
	return t.persist(ctx, func() error {
		if now := t.State.Archive(); now != nil && now.Boundary >= iv.Upload.Boundary {
			return nil // an earlier proposal had its effect
		}
		if err := t.checkOwner(ctx, t.tier); err != nil {
			return err
		}
		return t.propose(ctx, state.AppendArchiveInterval(nil, t.term, iv))
	})
}

// backgroundStore lets a tier.Writer fill the next object while the last ones are written.
type backgroundStore struct {
	objectstore.Store
	transfer *transfer
	slots    chan struct{} // semaphore
	puts     sync.WaitGroup
	fail     context.CancelCauseFunc
}

// Put returns before the object is stored, and keeps data until then. A write that cannot be completed ends the
// transfer's context.
func (s *backgroundStore) Put(ctx context.Context, name string, data []byte) error {
	select {
	case s.slots <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	s.puts.Go(func() {
		defer func() { <-s.slots }()
		err := s.transfer.persist(ctx, func() error {
			ctx, cancel := context.WithTimeout(ctx, stepTimeout+time.Duration(len(data)/putRateMin)*time.Second)
			defer cancel()
			return s.Store.Put(ctx, name, data)
		})
		if err != nil {
			s.fail(err)
		}
	})
	return nil
}

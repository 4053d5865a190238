package state

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

const (
	// repairWait is how long a read waits for the repair of a block. The block of a quiet queue may cover much log.
	repairWait = time.Second
	// checkPause follows each 32 KiB that the check of the queues reads, which limits it to 8 MiB a second.
	checkPause = 4 * time.Millisecond
	// repairAttempts is how often a repair reads a damaged part of the log, which may be repaired meanwhile.
	repairAttempts = 10
)

// queueRepairer writes damaged blocks of the consume queues again from the log while the member serves. One fault
// seldom hits only the block that a read has met, so it then checks all other blocks. The mark (damage.go) stays until
// that check is complete, so a start repeats it. Damage that takes a rebuild restarts the member.
type queueRepairer struct {
	state   *State
	asked   chan repairRequest
	running atomic.Pointer[context.Context] // nil before start
	cancel  context.CancelFunc
	ended   sync.WaitGroup

	// Owned by run.
	isChecking  bool
	unchecked   []consumequeue.Key
	next        offset.Queue // in unchecked[0]
	entriesLeft int64        // how much of the log repairs may still read before a rebuild is cheaper
}

type repairRequest struct {
	block consumequeue.BlockError
	done  chan error // has room for the result
}

// start begins to serve repairs of the live queues. isMarked says that a check is due.
func (r *queueRepairer) start(isMarked bool) {
	ctx, cancel := context.WithCancel(context.Background())
	r.asked, r.cancel = make(chan repairRequest), cancel
	if isMarked {
		r.beginCheck()
	}
	r.running.Store(&ctx)
	r.ended.Go(func() { r.run(ctx) })
}

// close interrupts the repair under way and waits for its end.
func (r *queueRepairer) close() {
	if r.cancel != nil {
		r.cancel()
	}
	r.ended.Wait()
}

// Await implements consumequeue.Repairer. It may be called from any goroutine.
func (r *queueRepairer) Await(block consumequeue.BlockError) error {
	ctx := r.running.Load()
	if ctx == nil {
		return &block
	}
	timeout := time.NewTimer(repairWait)
	defer timeout.Stop()
	request := repairRequest{block, make(chan error, 1)}
	for asked := r.asked; ; asked = nil {
		select {
		case asked <- request:
		case err := <-request.done:
			return err
		case <-timeout.C:
			if notify := r.state.opts.OnSlowRepair; notify != nil {
				notify()
			}
			return consumequeue.ErrRepairing
		case <-(*ctx).Done():
			return &block
		}
	}
}

// run serves reads, and checks in between, until ctx ends. Once a repair has failed, so do all later ones.
func (r *queueRepairer) run(ctx context.Context) {
	var failure error
	for {
		var due <-chan time.Time
		if r.isChecking && failure == nil {
			due = time.After(checkPause)
		}
		select {
		case <-ctx.Done():
		case <-due:
			failure = r.checkNext(ctx)
		case request := <-r.asked:
			if failure == nil {
				failure = r.repair(ctx, request.block)
			}
			if ctx.Err() == nil {
				request.done <- failure
			}
		}
		if ctx.Err() != nil {
			return
		}
		if failure != nil {
			r.state.mark(failure)
		}
	}
}

func (r *queueRepairer) beginCheck() {
	log := r.state.host.Log()
	r.isChecking, r.unchecked, r.next = true, r.state.store.Keys(), 0
	r.entriesLeft = int64(log.NextIndex() - log.FirstIndex())
}

// checkNext checks the next blocks, and removes the mark after the last.
func (r *queueRepairer) checkNext(ctx context.Context) error {
	for ; len(r.unchecked) > 0; r.unchecked, r.next = r.unchecked[1:], 0 {
		next, err := r.state.store.Check(r.unchecked[0], r.next)
		if block, ok := errors.AsType[*consumequeue.BlockError](err); ok {
			return r.repair(ctx, *block) // the block is checked again; entriesLeft ends repairs that have no effect
		}
		if err != nil || next != r.next {
			r.next = next
			return err
		}
	}
	r.isChecking = false
	r.state.opts.Logger.Info("all consume queues are checked")
	if err := r.state.unmarkChecked(); err != nil {
		r.state.opts.Logger.Warn("the next start checks the consume queues again", "error", err)
	}
	return nil
}

// repair writes a block and its damaged neighbours again. Any error is consumequeue.ErrDamaged: it takes a rebuild.
func (r *queueRepairer) repair(ctx context.Context, block consumequeue.BlockError) error {
	s := r.state
	if !r.isChecking {
		_ = writeMark(s.opts.FS, s.opts.Dir, &block) // otherwise reads find what a restart leaves unchecked
		r.beginCheck()
	}
	isNeeded := false
	find := func(after, before offset.Physical) ([]consumequeue.Unit, error) {
		if r.entriesLeft <= 0 {
			return nil, errors.New("too many blocks to repair one by one")
		}
		isNeeded = true
		s.opts.Logger.Warn("repairing a consume queue from the log", "topicId", block.Queue.Topic, "queueId", block.Queue.Queue, "ordinal", int64(block.First))
		return r.unitsBetween(ctx, block.Queue, after, before)
	}
	err := s.store.Repair(block, find)
	for attempt := 1; errors.Is(err, commitlog.ErrCorrupt) && attempt < repairAttempts && wait.Sleep(ctx, repairWait); attempt++ {
		err = s.store.Repair(block, find)
	}
	if err != nil {
		return fmt.Errorf("%w: queue %s at %d: %v", consumequeue.ErrDamaged, keyName(block.Queue), block.First, err)
	}
	if isNeeded && s.opts.OnRepair != nil {
		s.opts.OnRepair(fmt.Sprintf("consume queue %s: the block at %d does not match its checksum", keyName(block.Queue), block.First))
	}
	return nil
}

// unitsBetween returns the units of the messages for queue k between two positions, whether Apply has accepted them or
// not: only Apply can tell. after is negative if the queue has no earlier unit.
func (r *queueRepairer) unitsBetween(ctx context.Context, k consumequeue.Key, after, before offset.Physical) (units []consumequeue.Unit, err error) {
	log := r.state.host.Log()
	first := log.FirstIndex()
	if after >= log.FirstPosition() {
		e, err := log.EntryAt(after)
		if err != nil {
			return nil, err
		}
		first = e.Index
	} else if first > 1 {
		return nil, errors.New("the blocks may begin before the log")
	}
	last, err := log.EntryAt(before)

	for index := first; err == nil && index <= last.Index; index++ {
		r.entriesLeft--
		err = cmp.Or(ctx.Err(), r.state.eachUnit(index, k, func(u consumequeue.Unit) {
			if u.Position > after && u.Position < before {
				units = append(units, u)
			}
		}))
	}
	return units, err
}

// eachUnit calls visit for the messages for queue k in an entry, whether Apply has accepted them or not.
func (s *State) eachUnit(index offset.Index, k consumequeue.Key, visit func(consumequeue.Unit)) error {
	c, ok, err := committedAt(s.host, index)
	if !ok {
		return err
	}
	batch, err := commitlog.DecodeBatch(c.Data)
	for err == nil {
		sub, at, more, err := batch.Next()
		if !more || err != nil {
			return err
		}
		if Kind(sub.Kind) != KindMessage {
			continue
		}
		if m, ok := decodeMessage(sub.Payload); ok && m.key == k {
			visit(consumequeue.Unit{Position: c.Position + offset.Physical(at), Size: sub.Size, TagsCode: m.tagsCode})
		}
	}
	return err
}

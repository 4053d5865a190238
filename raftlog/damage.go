package raftlog

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

const (
	// damageRetry is how often a damaged member asks for a copy again, and looks whether the others can do without it.
	damageRetry = time.Second
	// damageHandOver bounds one attempt to hand leadership over.
	damageHandOver = 3 * time.Second
	// damageReadWait is how long a read waits for the repair of its record.
	damageReadWait = time.Second
	// damageLagRounds is for how many rounds a member stays for a peer that does not know yet that the record is committed.
	damageLagRounds = 10
	// damagesMax bounds the reports that await a repair. Further damage is reported again by a later read.
	damagesMax = 64
)

// damageWatch is what this member does about a record of its log that turned out bad while it serves (R-L6). It has the
// record replaced by another member's copy (recordrepair.go).
//
// Without a copy, bytes that were promised to the group are lost here, so the member must not go on for long: a leader
// hands leadership over, and then the member quarantines itself. It waits with that until a quorum of the others
// answers. A member that cannot serve one old record is better than a group that stands still: it still knows every
// vote and every record's term.
type damageWatch struct {
	running    func() *instance
	repair     func(context.Context, *commitlog.DamageError) error
	handOver   func(ctx context.Context, to string) error
	quarantine func(error)
	notify     func(Notice)
	logger     hclog.Logger

	found     atomic.Pointer[commitlog.DamageError] // the first one that an attempt has not repaired
	isRunning atomic.Bool
	// readFailed says that a reader was not given its record. A leader's tasks then leave it to the next leader.
	readFailed atomic.Bool
	wake       wait.Bell

	mu      sync.Mutex
	reports []*damageReport

	lagRounds int // owned by run
}

// damageReport is a damaged record that awaits its repair.
type damageReport struct {
	*commitlog.DamageError
	tried chan struct{} // closed after the first attempt
	err   error         // of the latest attempt; owned by run
}

// report is called by the log, from any goroutine. It waits for the first attempt to repair the record, but no longer
// than damageReadWait.
func (w *damageWatch) report(d *commitlog.DamageError) {
	r := w.add(d)
	if r != nil && w.isRunning.Load() {
		select {
		case <-r.tried:
		case <-time.After(damageReadWait):
		}
	}
	if r == nil || slices.Contains(w.pending(), r) {
		w.failRead()
	}
}

// add returns the report of the record, or nil if there are too many.
func (w *damageWatch) add(d *commitlog.DamageError) *damageReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	if i := slices.IndexFunc(w.reports, func(r *damageReport) bool { return r.Position == d.Position }); i >= 0 {
		return w.reports[i]
	}
	if len(w.reports) == damagesMax {
		return nil
	}
	r := &damageReport{DamageError: d, tried: make(chan struct{})}
	w.reports = append(w.reports, r)
	w.wake.Ring()
	return r
}

func (w *damageWatch) failRead() {
	if !w.readFailed.Swap(true) {
		w.wake.Ring()
	}
}

func (w *damageWatch) pending() []*damageReport {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.reports)
}

// run repairs damage until ctx ends. If it cannot, it leaves the group as soon as the group can do without this member.
func (w *damageWatch) run(ctx context.Context) {
	w.isRunning.Store(true)
	defer w.isRunning.Store(false)
	for ctx.Err() == nil {
		var retry <-chan time.Time
		if w.repairAll(ctx) != nil {
			if w.leave(ctx) {
				return
			}
			retry = time.After(damageRetry)
		} else if w.readFailed.Swap(false) && !w.stepDown(ctx) {
			w.readFailed.Store(true)
			retry = time.After(damageRetry)
		}
		select {
		case <-w.wake:
		case <-retry:
		case <-ctx.Done():
		}
	}
}

// repairAll tries to repair each reported record, and returns the first that is still damaged.
func (w *damageWatch) repairAll(ctx context.Context) (first *damageReport) {
	for _, r := range w.pending() {
		isNew := r.err == nil
		if !errors.Is(r.err, errBeyondRepair) {
			r.err = w.repair(ctx, r.DamageError)
		}
		if r.err == nil {
			w.mu.Lock()
			w.reports = slices.DeleteFunc(w.reports, func(other *damageReport) bool { return other == r })
			w.mu.Unlock()
		} else if first == nil {
			first = r
		}

		isFirstDamage := r.err != nil && w.found.CompareAndSwap(nil, r.DamageError)
		if isNew {
			close(r.tried)
		}
		if isFirstDamage {
			w.logger.Error("damage found in the log; reads of the damaged range are refused",
				"file", r.File, "physicalOffset", int64(r.Position), "reason", r.Reason, "repair", r.err)
			w.notify(Notice{Kind: NoticeDamage, Text: r.Error()})
		}
	}

	if first == nil {
		w.found.Store(nil)
		w.lagRounds = 0
	} else {
		w.found.Store(first.DamageError)
	}
	return first
}

// leave makes one attempt and reports whether nothing is left to do.
func (w *damageWatch) leave(ctx context.Context) bool {
	in := w.running()
	if in == nil || !w.othersSuffice(ctx, in) {
		return false
	}
	damage := w.repairAll(ctx) // a member with a copy may just have returned
	if damage == nil || ctx.Err() != nil {
		return false
	}
	if errors.Is(damage.err, commitlog.ErrUncommitted) && w.lagRounds < damageLagRounds {
		w.lagRounds++
		return false
	}
	awaitsSpace := vfs.IsFull(damage.err) // a copy exists, and retention makes room to keep the damaged bytes
	if !w.stepDown(ctx) || awaitsSpace {
		return false
	}
	w.quarantine(damage.DamageError)
	return true
}

// stepDown hands leadership over, and reports whether this member is no leader now, or the only one possible.
func (w *damageWatch) stepDown(ctx context.Context) bool {
	if in := w.running(); in == nil || !in.leads() || len(in.voters()) == 1 {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, damageHandOver)
	defer cancel()
	err := w.handOver(ctx, "")
	if err != nil {
		w.logger.Warn("leadership transfer from a damaged leader failed", "error", err)
	}
	return err == nil
}

// othersSuffice reports whether the other voters that answer are a quorum without this member.
func (w *damageWatch) othersSuffice(ctx context.Context, in *instance) bool {
	voters, answer := in.voters(), 0
	for _, id := range voters {
		if id != in.id && in.peer(id).Answers(ctx) {
			answer++
		}
	}
	return answer > len(voters)/2
}

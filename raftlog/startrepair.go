package raftlog

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/wire"
)

const (
	// startRepairWait is how long a start waits for members that do not answer, or do not know yet that the record is
	// committed. They may be starting too.
	startRepairWait = 10 * time.Second
	// startRepairPause is the time between two questions to them.
	startRepairPause = 250 * time.Millisecond
)

// startRepair replaces the damaged records that a member meets while it opens its log and its state. Its methods may
// be called from any goroutine.
type startRepair struct {
	*recordRepair
	ctx   context.Context
	opts  *Options
	self  ServerID
	group commitlog.UUID

	mu     sync.Mutex // held during a repair
	isOver bool       // the start has ended, or a repair has failed
}

// try reports whether it has repaired the damage. open is nil if the damage has kept the log from opening.
func (r *startRepair) try(damage *commitlog.DamageError, open *commitlog.Log) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.isOver || r.wasRepaired(damage) {
		return false
	}
	err := r.repair(damage, open)
	if err != nil {
		r.isOver = true
		r.logger.Warn("damaged record not repaired at the start", "file", damage.File, "physicalOffset", int64(damage.Position), "error", err)
	}
	return err == nil
}

// end waits for a repair under way, and leaves later damage to the running member.
func (r *startRepair) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.isOver = true
}

func (r *startRepair) repair(damage *commitlog.DamageError, open *commitlog.Log) error {
	repair, err := commitlog.NewStartRepair(r.opts.FS, r.group, damage)
	if err = errors.Join(err, r.distrust(damage)); err != nil {
		return err
	}
	from, err := r.fetch(repair)
	if err != nil {
		return err
	}
	return r.replace(r.ctx, damage, damage.Position, repair.Damaged(), from, func() error { return repair.Finish(open) })
}

// fetch has repair follow the log of one other member, and returns that member.
func (r *startRepair) fetch(repair *commitlog.StartRepair) (ServerID, error) {
	others, err := r.lastKnownOthers()
	if err != nil {
		return "", err
	}
	for end := time.Now().Add(startRepairWait); ; {
		var failures []error
		mayChange := false
		for _, id := range others {
			hasAnswered := false
			err := r.ask(r.ctx, id, func(fetch wire.FetchRecord) error {
				hasAnswered = true
				return repair.Follow(fetch)
			})
			if err == nil {
				return id, nil
			}
			failures = append(failures, fmt.Errorf("%s: %w", id, err))
			mayChange = mayChange || !hasAnswered || errors.Is(err, commitlog.ErrUncommitted)
		}
		if !mayChange || time.Now().After(end) || !wait.Sleep(r.ctx, startRepairPause) {
			return "", errors.Join(failures...)
		}
	}
}

// lastKnownOthers returns the other members of the last stored configuration, or an error if there are none.
func (r *startRepair) lastKnownOthers() (others []ServerID, err error) {
	history, err := openConfHistory(r.opts, r.logger)
	if err != nil {
		return nil, err
	}
	last, _ := history.at(math.MaxInt64)
	for _, s := range last.Servers {
		if id := ServerID(s.ID); id != r.self {
			others = append(others, id)
		}
	}
	if len(others) == 0 {
		return nil, errors.New("no other member is known")
	}
	return others, nil
}

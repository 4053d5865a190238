package broker

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

const (
	// tailPause and tailSamples: what a member had applied two seconds before it lost its leader was answered. The time covers how long the loss of a
	// silent leader takes to be noticed.
	tailPause   = 500 * time.Millisecond
	tailSamples = 5
	// tailFlush is how long an answer may take from the leader's memory to its client. It may take up to onTheWay, and the log is read that far back unless that
	// would be more than tailSends sends: nobody is served meanwhile.
	tailFlush = 50 * time.Millisecond
	tailSends = 4096
	// tailAge is how long ago the newest sends may have come if this member knew no leader since it started.
	tailAge = 5 * time.Minute
)

// tail knows which messages a former leader may have left without an answer: the newest of its log. A leader has so many entries under way and closes the next one
// only when the oldest of them was applied and answered, so no more than the last entries of a term are in doubt. Below the feature level at which the log
// knows of them every member looks for them whenever a reign begins, as it may lead the next one before all clients have tried again.
type tail struct {
	state    *state.State
	roles    *roles
	open     *unanswered
	wall     func() time.Time
	inFlight int // entries of a leader that are under way at once
	logger   hclog.Logger

	begun   chan reignBegun
	applied [tailSamples]atomic.Uint64 // at the last ticks at which there was a leader, the newest first
}

func newTail(s *state.State, r *roles, open *unanswered, wall func() time.Time, inFlight int, logger hclog.Logger) *tail {
	return &tail{state: s, roles: r, open: open, wall: wall, inFlight: max(inFlight, 2), logger: logger, begun: make(chan reignBegun, 16)}
}

// reignBegun says that the LeaderStart entry of a term was applied, and up to where the state stood then.
type reignBegun struct {
	term offset.Term
	at   offset.Index
}

// begins is called on the Apply goroutine. The leader itself does not wait for run: see leadership.
func (t *tail) begins(term offset.Term) {
	select {
	case t.begun <- reignBegun{term, t.state.Applied()}:
	default: // so many reigns in a row have left nobody the time to send
	}
}

// run looks at the tails of reigns that ended, and takes samples, until ctx ends.
func (t *tail) run(ctx context.Context) {
	tick := wait.NewTicker(tailPause)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case b := <-t.begun:
			if !t.roles.load().self && t.state.FeatureLevel() < state.LevelSends { // else the log has what the leader recalls
				t.recall(b.term, b.at)
			}
		case <-tick.C:
			t.sample()
		}
	}
}

func (t *tail) sample() {
	t.open.sample(t.state.WallTime())
	if t.roles.load().leader == "" {
		return
	}
	for i := tailSamples - 1; i > 0; i-- {
		t.applied[i].Store(t.applied[i-1].Load())
	}
	t.applied[0].Store(uint64(t.state.Applied()))
}

// recall notes what may have no answer when the reign of term begins, of the entries up to at.
func (t *tail) recall(term offset.Term, at offset.Index) {
	var (
		of       offset.Term // whose entries are counted
		closed   []int64     // ms, the wall times of them, the newest first
		sends    int         // in them
		oldest   = int64(math.MinInt64)
		answered = offset.Index(t.applied[tailSamples-1].Load())
	)
	if t.applied[0].Load() == 0 { // otherwise no clock has to be right
		oldest = t.wall().Add(-tailAge).UnixMilli()
	}
	for index := at; index > answered; index-- {
		sent, ok, err := t.state.SentIn(index)
		if errors.Is(err, commitlog.ErrNotFound) {
			return // the log begins here
		}
		if err != nil {
			t.logger.Warn("retries of sends to the former leader may be stored twice", "error", err)
			return
		}
		if !ok || sent.Term == term {
			continue
		}
		if sent.Term != of {
			of, closed, sends = sent.Term, closed[:0], 0
		}
		if closed = append(closed, sent.WallTime); t.arrived(closed, sends) || sent.WallTime < oldest {
			return
		}
		sends += len(sent.IDs)
		for _, id := range sent.IDs {
			t.open.add(id, sent.Oldest)
		}
		for _, again := range sent.Again {
			t.open.add(again.ID, again.Since)
		}
	}
}

// arrived reports whether the answers to the last entry of closed have reached their clients. They were written before the entry was closed that came inFlight+1 later.
func (t *tail) arrived(closed []int64, sends int) bool {
	answered := len(closed) - 2 - t.inFlight
	if answered < 0 {
		return false
	}
	ago := time.Duration(closed[0]-closed[answered]) * time.Millisecond
	return ago > onTheWay || ago > tailFlush && sends > tailSends
}

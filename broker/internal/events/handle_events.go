package events

import (
	"context"
	"encoding/json"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// lastSendAgeMax is how recently before a leader's term a client must have sent a message for the gap since then to
	// count as an outage.
	lastSendAgeMax = time.Minute
	// lastSendScanMax is how many log entries are searched for that message.
	lastSendScanMax = 1000
)

// leaderHandler is the leader's part of the event log. It replicates the events that followers forward, and records the
// election of this member.
type leaderHandler struct {
	rpc.Replicated
	events *Recorder
	node   *raftlog.Node
}

func newLeaderHandler(d *Deps) *leaderHandler {
	return &leaderHandler{Replicated: d.Replicated, events: d.Events, node: d.Node}
}

func (h *leaderHandler) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: rpc.CodeRecordEvents, Class: protocol.Peer, Follower: rpc.FollowerForwards, Handle: h.receive}}
}

func (h *leaderHandler) receive(r *rpc.Request) error {
	var all []*state.Event
	if err := json.Unmarshal(r.Body, &all); err != nil || len(all) > pendingMax || slices.Contains(all, nil) {
		return rpc.Refuse(rpc.ErrBadParameter, "not a list of up to %d events", pendingMax)
	}
	return h.Proposer.ProposeReserved(appendEvents(nil, all), len(all), rpc.OutcomeFunc(func(o raftlog.Outcome) {
		defer r.Recover()
		if o.Err != nil {
			h.Gate.RetryOrFail(r, o.Err)
			return
		}
		r.Succeed(nil, nil) // also for events that the broker group had already recorded
	}))
}

// Lead records the election that made this member leader. If clients were sending shortly before, it then waits for the
// first acknowledged send of the term and records that too, so that History can compute the length of the outage.
func (h *leaderHandler) Lead(ctx context.Context) {
	first := h.events.firstSend.arm()
	defer h.events.firstSend.disarm()
	s := h.node.Succession()
	fields := []string{"term", strconv.FormatInt(int64(s.Now.Term), 10), "cause", string(s.Cause)}
	if s.Former.Leader != "" {
		fields = append(fields, "former", s.Former.Leader.Name(), "former_term", strconv.FormatInt(int64(s.Former.Term), 10))
	}
	if !s.FormerHeard.IsZero() {
		fields = append(fields, "leaderless_ms", strconv.FormatInt(time.Since(s.FormerHeard).Milliseconds(), 10))
	}
	h.events.Record(Election, fields...)
	last, ok := h.lastSend(s.Now.Term)
	if !ok {
		return
	}
	select {
	case <-ctx.Done():
	case at := <-first:
		h.events.recordAt(at, kindFirstSend, "term", strconv.FormatInt(int64(s.Now.Term), 10), "last_send", strconv.FormatInt(last, 10))
	}
}

// lastSend returns the wall time, in Unix milliseconds, of the newest client message that a leader of an earlier term
// stored. ok is false if there is no recent one.
func (h *leaderHandler) lastSend(term offset.Term) (at int64, ok bool) {
	began := h.events.now()
	for index, scanned := h.State.Applied(), 0; index > 0 && scanned < lastSendScanMax; index, scanned = index-1, scanned+1 {
		sent, hasCommands, err := h.State.SentIn(index)
		switch {
		case err != nil:
			return 0, false // reached the start of the log
		case !hasCommands || sent.Term >= term:
		case began.Sub(time.UnixMilli(sent.WallTime)) > lastSendAgeMax:
			return 0, false
		case len(sent.IDs) > 0:
			return sent.WallTime, true
		}
	}
	return 0, false
}

// firstSend passes the time of the first acknowledged send of a term from the send path to leaderHandler.Lead.
type firstSend struct {
	armed atomic.Bool
	at    chan time.Time
}

func (f *firstSend) arm() <-chan time.Time {
	f.disarm()
	f.armed.Store(true)
	return f.at
}

func (f *firstSend) disarm() {
	f.armed.Store(false)
	select {
	case <-f.at:
	default:
	}
}

// signal reports the current time if f is armed, and disarms it. It is called for every send, and normally costs one
// atomic load.
func (f *firstSend) signal(now func() time.Time) {
	if f.armed.Load() && f.armed.CompareAndSwap(true, false) {
		select {
		case f.at <- now():
		default:
		}
	}
}

// SendAnswered is called after every acknowledged send, so that the first one of a term can be recorded. It costs one
// atomic load.
func (rec *Recorder) SendAnswered() { rec.firstSend.signal(rec.now) }

package process

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog"
)

// The field "by" of the broker.EventTransferred of an automatic transfer. Any other value names an administrator.
const (
	byPreferredLeader = "the setting preferred_leader"
	byBalancing       = "leader balancing"
)

// calmTime is how long balancing waits after an election that a silent or unfit leader caused. Such troubles come again
// and again, and each transfer interrupts the clients once more.
const calmTime = time.Minute

// balancingCandidates returns the placement's leaders to which balancing may move the leadership of term, given the
// broker group's events. There are none if an administrator gave this member its leadership, or while the
// broker group is not calm.
func (p *preference) balancingCandidates(term offset.Term, events []*state.Event) []string {
	transfer := transferBefore(term, events)
	fromUnfit := transfer != nil && broker.IsFitnessCheck(transfer.Fields["by"])
	if transfer != nil && transfer.Fields["by"] != byBalancing && transfer.Fields["by"] != byPreferredLeader && !fromUnfit {
		p.requestedTerm = term
	}
	if p.requestedTerm == term {
		return nil
	}
	if !p.isCalm(term, events, fromUnfit) {
		return nil
	}
	place := p.member.placement()
	return slices.DeleteFunc(slices.Clone(place.leaders), func(node string) bool {
		start := lastEvent(events, func(e *state.Event) bool { return e.Node == node && e.Kind == broker.EventStarted })
		// A node that gave this leadership away has another cluster file, and would give it away again until it restarts.
		madeTransfer := transfer != nil && transfer.Node == node && sameRun(transfer, start)
		gaveAway := !place.shared && !fromUnfit && madeTransfer
		return node != p.member.node && (gaveAway || unfitToLead(node, start, events))
	})
}

// isCalm reports whether the leadership of term has lasted for calmTime, or began neither with a timeout nor with the
// hand-over of an unfit leader.
func (p *preference) isCalm(term offset.Term, events []*state.Event, fromUnfit bool) bool {
	if p.ledTerm != term {
		p.ledTerm, p.ledSince = term, time.Now()
	}
	election := electionOf(term, events)
	timedOut := election != nil && election.Fields["cause"] == string(raftlog.CauseSilence)
	return (!timedOut && !fromUnfit) || time.Since(p.ledSince) >= calmTime
}

// unfitToLead reports whether the run of node that began with start would refuse leadership, or would refuse sends as
// the leader.
func unfitToLead(node string, start *state.Event, events []*state.Event) bool {
	var diskFull, drained, stopping bool
	for _, e := range events {
		if e.Node != node || !sameRun(e, start) {
			continue
		}
		switch e.Kind {
		case broker.EventDiskFull, broker.EventDiskFree:
			diskFull = e.Kind == broker.EventDiskFull
		case broker.EventDrained, broker.EventUndrained:
			drained = e.Kind == broker.EventDrained
		case broker.EventStopped:
			stopping = start != nil // otherwise it may be of an earlier run
		}
	}
	return diskFull || drained || stopping
}

// sameRun reports whether e was recorded by the run of a member that recorded start, which is nil if that event has
// expired. Event numbers cannot tell: a run can report a full disk before its start. The ids of one run differ only
// after the last dot.
func sameRun(e, start *state.Event) bool {
	return start == nil || strings.HasPrefix(e.ID, start.ID[:strings.LastIndexByte(start.ID, '.')+1])
}

// transferBefore returns the event of the transfer that led to the election of term, or nil if there was none.
func transferBefore(term offset.Term, events []*state.Event) *state.Event {
	election := electionOf(term, events)
	if election == nil {
		return nil
	}
	return lastEvent(events, func(e *state.Event) bool {
		return e.Kind == broker.EventTransferred && e.Fields["led"] == election.Fields["former_term"]
	})
}

// electionOf returns the event of the election of term, or nil.
func electionOf(term offset.Term, events []*state.Event) *state.Event {
	return lastEvent(events, func(e *state.Event) bool {
		return e.Kind == broker.EventElection && e.Fields["term"] == strconv.FormatUint(uint64(term), 10)
	})
}

// lastEvent returns the newest event that matches, or nil.
func lastEvent(events []*state.Event, matches func(*state.Event) bool) *state.Event {
	for _, e := range slices.Backward(events) {
		if matches(e) {
			return e
		}
	}
	return nil
}

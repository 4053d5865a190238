package events

import (
	"maps"
	"strconv"

	"github.com/raftmq/raftmq/broker/state"
)

// Causes of an election that History derives from the former leader's own events. They replace the raftlog.Cause that
// the new leader observed.
const (
	CauseStopped     = "stopped"
	CauseDrained     = "drained"
	CauseTransferred = "transferred"
	CauseDamaged     = "damaged"
	CauseStalled     = "disk stalled"
)

// History returns copies of the events for display, each completed from related events. An election gets the reason why
// the former leader left and the time for which no send was acknowledged. A start gets how the previous process ended,
// and a disk stall its duration. Events that only complete others are omitted. Both all and the result are ordered by
// event number.
func History(all []*state.Event) []state.Event {
	c := correlator{
		ends:       map[leaderTerm][]*state.Event{},
		firstSends: map[string]*state.Event{},
		hidden:     map[*state.Event]bool{},
		lifecycle:  map[string]string{},
		stalls:     map[string]*state.Event{},
		stallEnds:  map[*state.Event]*state.Event{},
	}
	for _, e := range all {
		c.index(e)
	}

	completed := make([]state.Event, 0, len(all))
	for _, e := range all {
		full := *e
		full.Fields = maps.Clone(e.Fields)
		if full.Fields == nil {
			full.Fields = map[string]string{}
		}
		c.complete(e, &full)
		completed = append(completed, full)
	}

	shown := completed[:0]
	for i, e := range all {
		if !c.hidden[e] {
			shown = append(shown, completed[i])
		}
	}
	return shown
}

// leaderTerm identifies a period of leadership by the member's name and the term.
type leaderTerm struct{ node, term string }

// correlator indexes events so that History can find the related ones.
type correlator struct {
	ends       map[leaderTerm][]*state.Event // the events with which a leader may have ended its term
	firstSends map[string]*state.Event       // the kindFirstSend events, by term
	hidden     map[*state.Event]bool         // the events that History omits
	lifecycle  map[string]string             // by member, the kind of its latest Started or Stopped event
	stalls     map[string]*state.Event       // by member, its latest Stalled event
	stallEnds  map[*state.Event]*state.Event // by Stalled event, the event that ended the stall
}

func (c *correlator) index(e *state.Event) {
	if led := e.Fields["led"]; led != "" {
		end := leaderTerm{e.Node, led}
		c.ends[end] = append(c.ends[end], e)
	}
	switch e.Kind {
	case kindFirstSend:
		c.firstSends[e.Fields["term"]] = e
		c.hidden[e] = true
	case Stalled:
		c.stalls[e.Node] = e
	case kindStallEnded:
		if stall := c.stalls[e.Node]; stall != nil && c.stallEnds[stall] == nil {
			c.stallEnds[stall] = e
		}
		c.hidden[e] = true
	}
}

func (c *correlator) complete(e, full *state.Event) {
	switch e.Kind {
	case Election:
		c.refineCause(e, full)
		if first := c.firstSends[e.Fields["term"]]; first != nil {
			full.Fields["last_send"] = first.Fields["last_send"]
			if last, err := strconv.ParseInt(first.Fields["last_send"], 10, 64); err == nil && first.Time >= last {
				full.Fields["gap_ms"] = strconv.FormatInt(first.Time-last, 10)
			}
		}
	case Started:
		if c.lifecycle[e.Node] == Started {
			full.Fields["after"] = "crash"
		} else if c.lifecycle[e.Node] == Stopped {
			full.Fields["after"] = "stop"
		}
		c.lifecycle[e.Node] = e.Kind
	case Stopped:
		c.lifecycle[e.Node] = e.Kind
	case Stalled:
		if stallEnd := c.stallEnds[e]; stallEnd != nil {
			full.Fields["took_ms"] = stallEnd.Fields["took_ms"]
		}
	}
}

// refinedCauses maps the raftlog.Cause that the new leader observed, and the kind of an event of the former leader, to
// a more precise cause.
var refinedCauses = map[string]map[string]string{
	"handed over": {Stopped: CauseStopped, Drained: CauseDrained, Transferred: CauseTransferred, Damaged: CauseDamaged},
	"died":        {Stopped: CauseStopped, Damaged: CauseDamaged},
	"silent":      {Stopped: CauseStopped, Stalled: CauseStalled, Damaged: CauseDamaged},
}

// refineCause sets the cause of election e from the former leader's last event that is consistent with what the new
// leader observed. A disk stall that had ended before the election is not its cause.
func (c *correlator) refineCause(e, full *state.Event) {
	for _, former := range c.ends[leaderTerm{e.Fields["former"], e.Fields["former_term"]}] {
		cause := refinedCauses[e.Fields["cause"]][former.Kind]
		stallEnd := c.stallEnds[former]
		stallWasOver := cause == CauseStalled && stallEnd != nil && stallEnd.Number < e.Number
		if cause == "" || stallWasOver {
			continue
		}
		full.Fields["cause"] = cause
		if former.Kind == Transferred {
			full.Fields["by"] = former.Fields["by"]
			c.hidden[former] = true
		}
	}
}

package msgtrace

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// Kind says what happened in a Step.
type Kind string

// The kinds of steps.
const (
	Sent       Kind = "sent"
	Prepared   Kind = "prepared" // stored as a half message
	Committed  Kind = "committed"
	RolledBack Kind = "rolled_back"
	Abandoned  Kind = "abandoned" // no check of the transaction brought a decision
	Scheduled  Kind = "scheduled" // also with a delay level
	Recalled   Kind = "recalled"
	Pending    Kind = "pending" // the half or scheduled message still waits
	Stored     Kind = "stored"  // in its topic, where consumers see it
	Failed     Kind = "failed"  // a consumer sent it back
	Retried    Kind = "retried" // stored in the retry topic
	Dead       Kind = "dead"
	Resent     Kind = "resent" // by an operator: to Group, or without one to the topic
)

// Step is one event in the life of a message. Fields that do not apply to its kind are zero.
type Step struct {
	Kind     Kind      `json:"kind"`
	Time     time.Time `json:"time,omitzero"`      // rollbacks and recalls have none
	Group    string    `json:"group,omitempty"`    // consumer group
	Attempts int32     `json:"attempts,omitempty"` // that had failed by then
	Due      time.Time `json:"due,omitzero"`
	Producer string    `json:"producer,omitempty"` // producer group of a transaction
	Checks   int       `json:"checks,omitempty"`   // the checks of a pending transaction

	// Where the step stored a copy, if it did.
	OffsetID string `json:"offset_id,omitempty"`
	Broker   string `json:"broker,omitempty"`
	Queue    int32  `json:"queue"`
	Offset   int64  `json:"offset"`
}

// Trace is the life of one message.
type Trace struct {
	Origin
	Steps  []Step     `json:"steps"`
	Groups []Delivery `json:"groups"` // the present status in each consumer group, by name

	copies []Copy
}

// IsInTopic reports whether the step stored the message where all consumer groups see it.
func (s *Step) IsInTopic() bool { return s.Kind == Stored || (s.Kind == Resent && s.Group == "") }

// newTrace returns the trace for copies that are sorted by time. The newest copy that concerns a consumer group decides
// its status, because a retry or a resend may be in another broker group than the original.
func newTrace(copies []Copy) Trace {
	t := Trace{Origin: copies[0].Origin, Groups: []Delivery{}, copies: copies}
	t.Steps = []Step{{Kind: Sent, Time: t.Sent}}
	statuses := map[string]Delivery{}
	previous := map[[2]string]Copy{} // by broker group and consumer group
	for _, c := range copies {
		place := [2]string{c.Broker, c.Group}
		t.Steps, previous[place] = append(t.Steps, stepsOf(c, previous[place])...), c
		for _, s := range c.Statuses {
			if statuses[s.Group].Fate != "taken" { // an offset reset has brought the original back
				statuses[s.Group] = s
			}
		}
	}
	t.Groups = slices.AppendSeq(t.Groups, maps.Values(statuses))
	slices.SortFunc(t.Groups, func(a, b Delivery) int { return cmp.Compare(a.Group, b.Group) })
	return t
}

// stepsOf returns what a copy says, given the one before it.
func stepsOf(c, before Copy) (steps []Step) {
	switch replaces := before.Outcome == ""; {
	case c.Kind == Retried && before.Kind == Failed: // that step has the time of the retry
	case c.Kind == Retried: // the client skipped the delay
		c.Kind, c.Due = Failed, c.Time
		steps = []Step{c.Step}
	case replaces && c.Kind == Scheduled && before.Kind == Scheduled && c.Due.Equal(before.Due): // moved within the log
	case replaces && before.Kind == Prepared && (c.Kind == Stored || c.Kind == Scheduled):
		steps = []Step{{Kind: Committed, Time: c.Time}, c.Step}
	default:
		steps = []Step{c.Step}
	}
	if c.Outcome != "" {
		steps = append(steps, Step{Kind: c.Outcome, Due: c.Due, Checks: c.Checks})
	}
	return steps
}

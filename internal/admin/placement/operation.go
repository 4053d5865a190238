package placement

import (
	"context"
	"errors"
	"math"
	"time"

	"github.com/raftmq/raftmq/internal/topicattr"
)

// Subject names an operation: the resize of a topic or the retirement of a broker group. Each has one at a time.
type Subject struct {
	Topic string `json:"topic,omitempty"`
	Group string `json:"group,omitempty"`
}

func (s Subject) String() string {
	if s.Topic != "" {
		return "the resize of topic " + s.Topic
	}
	return "the retirement of broker group " + s.Group
}

// Intent is what an operator has asked for and consented to. A later intent for the same subject replaces it.
type Intent struct {
	Subject
	Cancel   bool          `json:"cancel,omitempty"`
	Patience time.Duration `json:"patience_ns,omitempty"` // for each phase; 0 is unlimited

	To   topicattr.Layout `json:"to,omitempty"` // the target of a resize; its keys are all broker groups that take part
	Skip []string         `json:"skip,omitempty"`

	Force          bool `json:"force,omitempty"`
	DiscardHistory bool `json:"discard_history,omitempty"`
}

// The states of an operation. The last two are its outcomes.
const (
	Waiting    = "waiting" // it does not affect producers yet
	Running    = "running"
	Cancelling = "cancelling"
	Failed     = "failed" // the catalog's leader has cancelled it
	Done       = "done"
	Cancelled  = "cancelled"
)

// Operation is the catalog's record of an intent. It changes in the same log entry as the phase of its subject.
type Operation struct {
	Intent
	ID      string    `json:"id"`                // chosen by whoever made the intent, so the request can be repeated
	Lineage string    `json:"lineage,omitempty"` // the lineage of the catalog group when it recorded the intent
	Begun   bool      `json:"begun,omitempty"`   // producers are or were affected
	Reason  string    `json:"reason,omitempty"`  // why the catalog's leader has given it up
	Outcome string    `json:"outcome,omitempty"` // "" while it is in progress
	Ended   time.Time `json:"ended,omitzero"`
	Wait    Wait      `json:"wait,omitzero"`
}

// Wait is how far the present phase has got with its waits, so that the next leader goes on from there. It has only
// time that a leader has measured, and so depends on no clock.
type Wait struct {
	For    string        `json:"for"`               // the phase
	Passed time.Duration `json:"passed_ns"`         // the elapsed part of the RouteDelay
	Left   time.Duration `json:"left_ns,omitempty"` // the rest of the time limit; 0 if that is unknown or there is none
}

// InProgress reports whether there is an operation that has not ended. op may be nil.
func (op *Operation) InProgress() bool { return op != nil && op.Outcome == "" }

// State returns the state to show to an operator.
func (op *Operation) State() string {
	switch {
	case op.Outcome == Cancelled && op.Reason != "":
		return Failed
	case op.Outcome != "":
		return op.Outcome
	case op.Cancel:
		return Cancelling
	case op.Begun:
		return Running
	}
	return Waiting
}

// Progress is what the catalog's leader knows of an operation.
type Progress struct {
	Operation *Operation `json:"operation,omitempty"` // nil if the subject has none
	Reports   []Report   `json:"reports,omitempty"`   // the latest of this leader, oldest first
	Overdue   string     `json:"overdue,omitempty"`   // why a phase outlasts the patience, although it goes on
}

// Report is one line of progress.
type Report struct {
	ID   uint64 `json:"id"` // random
	Text string `json:"text"`
}

// unlimited is a patience that never ends, and that a time can still be added to.
const unlimited = time.Duration(math.MaxInt64 / 2)

// Drive takes the steps of op for the catalog's leader. It returns nil once the intent is fulfilled, and an error if
// ctx has ended or the intent must be given up. A cancellation, and a retirement that has begun, outlast their
// patience: overdue is then told why, and "" when they advance again. record stores op.Wait.
func (op *Operation) Drive(ctx context.Context, c Cluster, report, overdue func(string), record func(Wait)) error {
	c.operation = op.ID
	patience := min(op.Patience, unlimited)
	if patience == 0 {
		patience = unlimited
	}

	if op.Group != "" {
		r := &Retirer{
			Cluster:        c,
			Group:          op.Group,
			Force:          op.Force,
			DiscardHistory: op.DiscardHistory,
			Patience:       patience,
			Report:         report,
		}
		run := r.start()
		run.resume(op.Wait, record)
		run.overdue, run.persists = overdue, func() bool { return op.Begun || run.state != Active }
		return run.run(ctx, run.advance)
	}

	run := (&Resizer{Cluster: c, Topic: op.Topic, Skip: op.Skip, Patience: patience, Report: report}).start()
	run.overdue, run.persists = overdue, func() bool { return op.Cancel }
	run.resume(op.Wait, record)

	plan := &Plan{Topic: op.Topic, From: topicattr.Layout{}, To: op.To, Begun: op.Begun}
	for group := range op.To {
		plan.From[group], run.groups[group] = 0, true
	}
	if op.Cancel {
		return run.run(ctx, run.revert)
	}
	return run.complete(ctx, plan)
}

// ErrContinues marks the errors of a command that has stopped watching an operation which the brokers carry out.
var ErrContinues = errors.New("the operation continues")

type continuesError struct{ error }

func (e continuesError) Unwrap() []error { return []error{e.error, ErrContinues} }

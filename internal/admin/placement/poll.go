package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// RouteDelay is how long producers may use an old route. Stock clients ask every 30 s, so it allows for one request
// that fails.
const RouteDelay = 65 * time.Second

const (
	pollInterval    = time.Second
	reportInterval  = 5 * time.Second
	recordInterval  = 5 * time.Second  // the most of a wait that a new leader repeats, or a hundredth of a long patience
	overdueInterval = 15 * time.Second // replaces pollInterval once the patience is over; the wait may take days
)

// WaitingPrefix begins the reports that say what a step waits for.
const WaitingPrefix = "waiting: "

// refusal is an error that no retry can fix.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

func refuse(format string, args ...any) error {
	return refusal{admin.Definite(fmt.Errorf(format, args...))}
}

func isFinal(err error) bool {
	return errors.As(err, new(refusal)) || client.IsCode(err, protocol.InvalidParameter) || client.IsCode(err, protocol.NoPermission)
}

// isCutOff reports whether a request has failed with its connection. That is worth a report only if it happens again.
func isCutOff(err error) bool {
	return errors.Is(err, remoting.ErrNotSent) || errors.Is(err, remoting.ErrConnClosed)
}

// errAgain makes poller.run repeat the step at once.
var errAgain = errors.New("the state has changed")

// errPending makes poller.run wait without a report.
var errPending = errors.New("the operation is in progress")

// longWait is an error which says that a step cannot be done within the patience.
type longWait struct{ error }

// timeoutError says what a step was waiting for when its time ran out.
type timeoutError struct {
	after time.Duration
	cause error
}

func (e *timeoutError) Error() string { return fmt.Sprintf("gave up after %v: %v", e.after, e.cause) }

// poller repeats the steps of an operation.
type poller struct {
	patience time.Duration // for each phase
	report   func(string)
	deadline time.Time
	limit    time.Duration // from the last call of extend to its deadline

	// While persists is set and returns true, run does not give up, but tells overdue why it would.
	persists func() bool
	overdue  func(why string)

	waited   Wait       // without Left
	recorded Wait       // by this leader or an earlier one
	record   func(Wait) // nil in a command
}

// resume makes the poller go on where an earlier leader has stopped, and tell record how far it gets.
func (p *poller) resume(w Wait, record func(Wait)) {
	p.waited = Wait{For: w.For, Passed: w.Passed}
	p.recorded = w
	p.record = record
}

// enter starts the time for a phase, as extend does, unless an earlier leader has done so.
func (p *poller) enter(phase string, fixed time.Duration) {
	if p.waited.For != phase || p.recorded.Left == 0 {
		p.extend(fixed)
	}
	if p.waited.For != phase {
		p.waited = Wait{For: phase}
	}
}

// allow makes sure that the time limit leaves a wait its fixed time, and then a moment to take the next step.
func (p *poller) allow(fixed time.Duration) {
	if end := time.Now().Add(fixed + min(p.patience, electionTime)); end.After(p.deadline) {
		p.deadline = end
	}
}

// recordWait stores the progress of the waits once a new leader would repeat a noticeable part of them.
func (p *poller) recordWait() {
	now := p.waited
	if p.patience < unlimited {
		now.Left = max(time.Until(p.deadline), 1)
	}
	before := p.recorded
	if before.For != now.For {
		before = Wait{}
	}
	before.Left = cmp.Or(before.Left, p.limit) // with which a new leader would begin
	hasAdvanced := now.Passed-before.Passed >= recordInterval
	hasRunDown := now.Left > 0 && before.Left-now.Left >= max(recordInterval, p.patience/100)
	if p.record != nil && (hasAdvanced || hasRunDown) {
		p.recorded = now
		p.record(now)
	}
}

// extend starts the time for a phase, of which fixed passes in any case.
func (p *poller) extend(fixed time.Duration) {
	p.limit, p.recorded.Left = fixed+p.patience, 0
	p.deadline = time.Now().Add(p.limit)
}

// say reports progress. The time that the report takes, for example on blocked output, does not count for the phase.
func (p *poller) say(text string) {
	began := time.Now()
	p.report(text)
	p.deadline = p.deadline.Add(time.Since(began))
}

// run calls step until it returns nil or a final error. Any other error says what the step waits for, and is reported.
func (p *poller) run(ctx context.Context, step func(context.Context) error) error {
	if p.recorded.Left == 0 {
		p.extend(0)
	} else {
		p.deadline = time.Now().Add(p.recorded.Left)
		p.allow(0) // the broker groups have yet to find this leader
	}

	var reported string
	var reportedAt time.Time
	var awaited error
	var wasCutOff bool
	for {
		err := step(ctx)
		switch {
		case err == nil || isFinal(err):
			return err
		case ctx.Err() != nil:
			return endedWaiting(ctx, awaited)
		case errors.Is(err, errAgain):
			continue
		}

		isNews := err != errPending && err.Error() != reported && (wasCutOff || !isCutOff(err))
		wasCutOff = isCutOff(err)
		if !wait.Expired(ctx) {
			awaited = err
		}
		p.recordWait()

		pause, late := p.checkTime(err)
		if late != nil {
			return late
		}
		if pause == pollInterval && isNews && time.Since(reportedAt) >= reportInterval {
			reported, reportedAt = err.Error(), time.Now()
			p.say(WaitingPrefix + reported)
		}
		if !wait.Sleep(ctx, pause) {
			return endedWaiting(ctx, awaited)
		}
	}
}

// endedWaiting returns the error of ctx, and at a deadline also what the step was waiting for.
func endedWaiting(ctx context.Context, awaited error) error {
	if awaited == nil || ctx.Err() != context.DeadlineExceeded {
		return ctx.Err()
	}
	return fmt.Errorf("%v: %w", awaited, ctx.Err())
}

// checkTime returns the pause before the next attempt of a step that waits for cause, or the error to give up with.
func (p *poller) checkTime(cause error) (pause time.Duration, late error) {
	if errors.As(cause, new(longWait)) {
		late = cause
	} else if time.Now().After(p.deadline) {
		late = &timeoutError{p.patience, cause}
	}
	switch {
	case p.persists == nil || !p.persists():
		return pollInterval, late
	case late == nil:
		p.overdue("")
		return pollInterval, nil
	}
	p.overdue(late.Error())
	return overdueInterval, nil
}

// waitingSince returns when the phase's wait for the producers begins: now, less the time that earlier leaders have
// waited.
func (p *poller) waitingSince() time.Time {
	if p.waited.Passed == 0 {
		p.extend(RouteDelay)
	}
	p.allow(RouteDelay - p.waited.Passed)
	return time.Now().Add(-p.waited.Passed)
}

// awaitProducers returns an error unless RouteDelay has passed between since, a result of waitingSince, and now.
func (p *poller) awaitProducers(since, now time.Time) error {
	if p.waited.Passed = min(max(now.Sub(since), 0), RouteDelay); p.waited.Passed < RouteDelay {
		return fmt.Errorf("producers get %v to fetch the route", RouteDelay)
	}
	return nil
}

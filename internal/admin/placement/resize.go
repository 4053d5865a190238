package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// Resizer changes the write queues of a topic, and keeps the order of each key.
type Resizer struct {
	Cluster
	Topic    string
	Skip     []string      // consumer groups that are not waited for; they may see messages out of order
	Patience time.Duration // for each phase, beyond RouteDelay
	Report   func(string)  // is told of the progress

	KeepOptions bool // a resize in progress keeps the Skip and Patience that were recorded for it
}

// Target describes the write queues after a resize. By default the topic keeps its broker groups and the total number
// of its queues.
type Target struct {
	Groups   Selection
	PerGroup int32
	Total    int32
}

// Plan is a resize.
type Plan struct {
	Topic   string           `json:"topic"`
	From    topicattr.Layout `json:"from"`
	To      topicattr.Layout `json:"to"`
	Begun   bool             `json:"-"` // it is in progress
	Reached bool             `json:"-"` // there is nothing to do
}

// ErrCancelled means that a resize was cancelled while Run was working on it.
var ErrCancelled = errors.New("the resize was cancelled")

// errCompleted means that a cancellation came too late.
var errCompleted = errors.New("another command has completed the resize")

// Plan returns the resize that leads to target. It changes nothing. If a resize is in progress, target must be its
// target or zero.
func (r *Resizer) Plan(ctx context.Context, target Target) (*Plan, error) {
	s, err := r.surveyNamed(ctx, r.Topic, target.Groups)
	if err != nil {
		return nil, err
	}
	_, t := s.newest()
	if t == nil {
		return nil, cmp.Or(s.requireEach(s.holders()), s.errNoTopic())
	}
	if err := s.checkResizable(); err != nil {
		return nil, err
	}

	given := !target.Groups.isZero() || target.PerGroup != 0 || target.Total != 0
	op, err := r.recorded(ctx, s)
	if err != nil {
		return nil, err
	}
	rs := t.Resize
	if rs == nil && op.InProgress() { // it waits for consumers, while sends continue
		rs = &Resize{From: s.writeQueues(), To: op.To}
	}
	if rs != nil {
		if rs.Phase == Reverting || !target.allows(rs.To) {
			return nil, r.errOtherResize(rs)
		}
		return &Plan{Topic: r.Topic, From: rs.From, To: rs.To, Begun: true}, nil
	}
	if !given {
		err := refuse("topic %s is not being resized; to begin, give --queues, --total-queues or --groups", r.Topic)
		if op != nil && op.State() == Failed {
			err = fmt.Errorf("%w\nits last resize was cancelled: %s", err, op.Reason)
		}
		return nil, err
	}

	if err := r.requireHolders(ctx, s); err != nil {
		return nil, err
	}
	plan := &Plan{Topic: r.Topic, From: s.writeQueues()}
	if plan.To, err = target.layout(s); err != nil {
		return nil, err
	}
	for group := range plan.To {
		plan.From[group] += 0
	}
	for group := range plan.From {
		plan.To[group] += 0
	}
	plan.Reached = s.hasLayout(plan.To) && s.agrees()
	return plan, r.checkLayout(ctx, s, plan.To, slices.Sorted(maps.Keys(plan.To)))
}

func (r *Resizer) errOtherResize(rs *Resize) error {
	return refuse("%s", RemarkOtherResize(Intent{
		Subject: Subject{Topic: r.Topic},
		To:      rs.To,
		Cancel:  rs.Phase == Reverting,
	}))
}

// RemarkOtherResize says that the resize in progress, which is w, is in the way of another.
func RemarkOtherResize(w Intent) string {
	if w.Cancel {
		return fmt.Sprintf("a resize of topic %s is being cancelled; finish that with raftmq topic resize %[1]s --cancel", shell.Quote(w.Topic))
	}
	return fmt.Sprintf("topic %s is being resized to %s; continue with raftmq topic resize %[1]s, or add --cancel", shell.Quote(w.Topic), w.To)
}

// RemarkTopicGone is the reason why a resize has ended that could be neither completed nor cancelled.
const RemarkTopicGone = "the topic was deleted, or all its broker groups were retired"

const remarkUnchanged = "the topic has its old queues and accepts sends"

func (r *Resizer) errCompleted(layout string) error {
	return refusal{fmt.Errorf("%w: topic %s accepts sends to the queues %s", errCompleted, r.Topic, layout)}
}

func (t Target) layout(s *survey) (_ topicattr.Layout, err error) {
	groups := s.groups(func(s *Status) bool { return isActive(s) && isWritable(s) })
	if !t.Groups.isZero() || len(groups) == 0 {
		if groups, err = s.choose(t.Groups); err != nil {
			return nil, err
		}
	}
	total := s.writeQueues().Total()
	if t.PerGroup != 0 {
		total = int64(t.PerGroup) * int64(len(groups))
	} else if t.Total != 0 {
		total = int64(t.Total)
	}
	if total < int64(len(groups)) {
		return nil, refuse("%d queues are too few for %d broker groups; choose fewer with --groups", total, len(groups))
	}
	return spread(groups, total), nil
}

// allows reports whether l has all that t asks for.
func (t Target) allows(l topicattr.Layout) bool {
	groups := l.Groups()
	hasGroupCount := t.Groups.Count == 0 || t.Groups.Count == len(groups)
	hasGroupNames := len(t.Groups.Names) == 0 || slices.Equal(slices.Sorted(slices.Values(t.Groups.Names)), groups)
	hasQueuesPerGroup := t.PerGroup == 0 || !slices.ContainsFunc(groups, func(g string) bool { return l[g] != t.PerGroup })
	hasTotal := t.Total == 0 || int64(t.Total) == l.Total()
	return hasGroupCount && hasGroupNames && hasQueuesPerGroup && hasTotal
}

// hasLayout reports whether the topic has the fixed layout l, and the write queues that go with it.
func (s *survey) hasLayout(l topicattr.Layout) bool {
	_, t := s.newest()
	return t.Layout == l.String() && s.writeQueues().String() == t.Layout
}

// agrees reports whether all broker groups have the same version of the placement. They differ while a change spreads,
// if one has created the topic on first use since, and if an adoption has merged them in the middle of a resize.
func (s *survey) agrees() bool {
	_, t := s.newest()
	return len(s.groups(func(s *Status) bool { return hasTopic(s) && s.Topic.Version != t.Version })) == 0
}

// resizing is one call of Drive or Revert.
type resizing struct {
	*Resizer
	poller
	groups map[string]bool // those to ask; all if it is empty
	begun  bool            // a resize has been seen in progress
	last   *Resize         // the last that was seen

	// What this call has observed of one version of the placement.
	version   int64
	published time.Time          // since when the NameServers have it
	ends      map[string][]int64 // by broker group, the offsets that consumer groups have to reach
}

func (r *Resizer) start() *resizing {
	return &resizing{Resizer: r, poller: r.poller(), groups: map[string]bool{}}
}

// complete takes the steps of a plan.
func (r *resizing) complete(ctx context.Context, plan *Plan) error {
	r.begun = plan.Begun
	for group := range plan.To {
		r.groups[group] = true
	}
	return r.run(ctx, func(ctx context.Context) error { return r.advance(ctx, plan) })
}

// Drive is Run, but takes the steps in this process. If ctx ends, the resize stays as it is.
func (r *Resizer) Drive(ctx context.Context, plan *Plan) error {
	err := r.start().complete(ctx, plan)
	if !errors.As(err, new(*timeoutError)) {
		return err
	}
	r.Report(err.Error())
	if _, failed := r.Revert(ctx); errors.Is(failed, errCompleted) {
		return fmt.Errorf("%w\n%w", err, failed)
	} else if failed != nil {
		return fmt.Errorf("%w\nthe topic may refuse sends until raftmq topic resize %s --cancel succeeds: %w", err, shell.Quote(r.Topic), failed)
	}
	return fmt.Errorf("%w\n%s", err, remarkUnchanged)
}

// Revert is Cancel, but takes the steps in this process.
func (r *Resizer) Revert(ctx context.Context) (found bool, err error) {
	s, err := r.surveyAll(ctx, r.Topic)
	if err == nil && len(s.groups(hasTopic)) == 0 {
		err = s.errNoTopic()
	}
	if err != nil {
		return false, err
	}
	run := r.start()
	err = run.run(ctx, run.revert)
	return run.begun, err
}

// look surveys the topic. It returns errAgain if the placement has changed since the last call.
func (r *resizing) look(ctx context.Context) (*survey, *TopicStatus, error) {
	s, err := r.survey(ctx, r.Topic, func(group string) *StatusRequest {
		if len(r.groups) > 0 && !r.groups[group] {
			return nil
		}
		return &StatusRequest{Ends: r.ends[group]}
	})
	if err != nil {
		return nil, nil, err
	}

	_, t := s.newest()
	if t == nil {
		for group := range r.groups {
			if err := s.require(group); err != nil {
				return nil, nil, err
			}
		}
		return nil, nil, s.errNoTopic()
	}
	if t.Resize != nil {
		r.begun, r.last = true, t.Resize
		for group := range t.Resize.To {
			r.groups[group] = true
		}
	}
	if t.Version == r.version {
		return s, t, nil
	}

	r.version = t.Version
	r.published = time.Time{}
	r.ends = nil
	r.enter(fmt.Sprint("version ", r.version), 0)
	if t.Resize != nil {
		r.say(describePhase(t.Resize))
	}
	return nil, nil, errAgain
}

func describePhase(rs *Resize) string {
	switch rs.Phase {
	case Switching:
		return "the write queues are now " + rs.To.String() + "; sends are still refused"
	case Reverting:
		return "the write queues are " + rs.From.String() + " again; sends are still refused"
	}
	return "sends are refused"
}

// change replaces the placement, and returns errAgain if that has succeeded.
func (r *resizing) change(ctx context.Context, s *survey, write topicattr.Layout, fixed string, next *Resize) error {
	if err := r.place(ctx, s, write, fixed, next); err != nil {
		return err
	}
	return errAgain
}

// reconcile writes the newest placement again, so that all broker groups have it.
func (r *resizing) reconcile(ctx context.Context, s *survey, t *TopicStatus) error {
	write := s.writeQueues()
	if t.Layout != "" {
		write, _ = topicattr.ParseLayout(t.Layout) // the broker has validated it
	} else if t.Resize != nil {
		write = t.Resize.From
	}
	return r.change(ctx, s, write, t.Layout, t.Resize)
}

func (rs Resize) in(phase string) *Resize {
	rs.Phase = phase
	return &rs
}

// advance takes the next step of a resize if it is due.
func (r *resizing) advance(ctx context.Context, plan *Plan) error {
	before := time.Now()
	s, t, err := r.look(ctx)
	if err != nil {
		return err
	}
	rs := t.Resize
	switch {
	case rs == nil && s.hasLayout(plan.To) && s.agrees():
		return nil
	case rs == nil && r.begun && t.Layout != plan.To.String(), rs != nil && rs.Phase == Reverting:
		return refusal{ErrCancelled}
	case rs != nil && rs.To.String() != plan.To.String():
		return r.errOtherResize(rs)
	}

	for _, group := range slices.Sorted(maps.Keys(r.groups)) { // invariant 1
		if err := s.require(group); err != nil && !(rs == nil && r.begun) {
			return err
		}
	}

	switch {
	case !s.agrees():
		return r.reconcile(ctx, s, t)
	case rs == nil && r.begun: // it is complete, and a broker group has gone down since
		return nil
	case rs == nil:
		if err := r.awaitConsumers(s); err != nil { // a consumer group that is stopped or far behind causes no outage
			return err
		}
		from := maps.Clone(plan.From)
		maps.Copy(from, s.writeQueues())
		if fixed, _ := topicattr.ParseLayout(t.Layout); fixed != nil { // it differs if the topic was deleted in one broker group
			for group := range from {
				from[group] = fixed[group]
			}
		}
		return r.change(ctx, s, from, t.Layout, &Resize{Phase: Pausing, From: from, To: plan.To, Previous: t.Layout})
	case rs.Phase == Pausing:
		if err := r.awaitConsumers(s); err != nil { // until the switch, cancelling takes no time
			return err
		}
		return r.change(ctx, s, rs.To, rs.To.String(), rs.in(Switching))
	}

	if err := r.awaitRoutes(ctx, before); err != nil { // invariant 2
		return err
	}
	if err := r.awaitConsumers(s); err != nil { // invariant 3: scheduled and half messages have arrived meanwhile
		return err
	}
	return r.change(ctx, s, rs.To, rs.To.String(), nil)
}

// revert takes the next step of a cancellation if it is due. It waits for no consumer group, because no message was
// sent to the new queues.
func (r *resizing) revert(ctx context.Context) error {
	s, t, err := r.look(ctx)
	if err != nil {
		return err
	}
	switch rs := t.Resize; {
	case rs == nil && r.last != nil && t.Layout != r.last.Previous:
		return r.errCompleted(t.Layout)
	case rs == nil && !s.agrees():
		return r.reconcile(ctx, s, t)
	case rs == nil:
		return nil
	case rs.Phase == Switching:
		return r.change(ctx, s, rs.From, rs.Previous, rs.in(Reverting))
	case rs.Phase == Reverting && !s.agrees():
		return r.reconcile(ctx, s, t)
	case rs.Phase == Reverting:
		if err := r.awaitRoutes(ctx, time.Now()); err != nil { // some producers have the new queues
			return err
		}
	}
	return r.change(ctx, s, t.Resize.From, t.Resize.Previous, nil)
}

// awaitRoutes returns an error unless all producers had this version of the placement at the time now.
func (r *resizing) awaitRoutes(ctx context.Context, now time.Time) error {
	if r.published.IsZero() {
		if err := r.requirePublished(ctx, r.Topic, r.version); err != nil {
			return err
		}
		r.published = r.waitingSince()
	}
	return r.awaitProducers(r.published, now)
}

// awaitConsumers returns an error until all consumer groups have consumed what the topic held at the first call for
// this version. Later messages do not count, so that a steady stream of them cannot hold up the resize.
func (r *resizing) awaitConsumers(s *survey) error {
	first, lag := r.ends == nil, map[string]int64{}
	if first {
		r.ends = map[string][]int64{}
	}
	for _, group := range s.groups(hasTopic) {
		t := s.status[group].Topic
		if first {
			r.ends[group] = t.Ends
		}
		for consumers, n := range t.Lag {
			lag[consumers] += n
		}
	}
	var behind []string
	for _, consumers := range slices.Sorted(maps.Keys(lag)) {
		if !slices.Contains(r.Skip, consumers) {
			behind = append(behind, fmt.Sprintf("consumer group %s has %d messages to consume", consumers, lag[consumers]))
		}
	}
	if len(behind) > 0 {
		return errors.New(strings.Join(behind, "; "))
	}
	return nil
}

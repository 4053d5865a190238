package placement

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/raftmq/raftmq/client"
)

// coordinator is the catalog's leader, as a command that is concerned with one subject sees it.
type coordinator struct {
	Cluster
	poller
	group   string // the catalog group
	subject Subject
}

// coordinator returns nil if the catalog group, or a broker group that involved accepts, is below feature level 13.
// The command must then take the steps itself.
func (c Cluster) coordinator(s *survey, subject Subject, p poller, involved func(group string) bool) *coordinator {
	var found *coordinator
	for group, status := range s.status {
		if !status.Operations && involved(group) {
			return nil
		}
		if status.Operations && status.CatalogGroup == group {
			found = &coordinator{Cluster: c, poller: p, group: group, subject: subject}
		}
	}
	return found
}

func noGroup(string) bool  { return false }
func anyGroup(string) bool { return true }

// awaitCatalog surveys the broker groups until the catalog group, if there is one, is among those that answer.
func (c Cluster) awaitCatalog(ctx context.Context, topic string, p poller) (s *survey, _ error) {
	err := p.run(ctx, func(ctx context.Context) (err error) {
		if s, err = c.surveyAll(ctx, topic); err != nil {
			return err
		}
		for _, status := range s.status {
			if status.Operations {
				return s.require(status.CatalogGroup)
			}
		}
		return nil
	})
	return s, err
}

// ask sends a request with the code that fits the subject.
func (c *coordinator) ask(ctx context.Context, resize, retirement int32, request, result any) error {
	brokers, err := c.Client.Admin().Cluster(ctx, c.Name)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(brokers, func(b client.ClusterBroker) bool { return b.Name == c.group })
	if at < 0 {
		return fmt.Errorf("the catalog group %s is not registered", c.group)
	}
	code := resize
	if c.subject.Topic == "" {
		code = retirement
	}
	return c.call(ctx, brokers[at].Leader(), code, c.subject.Topic, request, result)
}

func (c *coordinator) progress(ctx context.Context) (p Progress, _ error) {
	err := c.ask(ctx, CodeResizeProgress, CodeRetireProgress, c.subject, &p)
	return p, err
}

// submit records an intent, unless the leader is at work on the same one: a new intent restarts the wait for the
// producers. With begun, it may only continue an operation. With keep, any intent in progress counts as the same.
func (c *coordinator) submit(ctx context.Context, intent Intent, begun, keep bool) error {
	intent.Subject, intent.Patience = c.subject, c.patience
	op, sent := Operation{Intent: intent, ID: rand.Text(), Begun: begun}, false
	err := c.run(ctx, func(ctx context.Context) error {
		p, err := c.progress(ctx)
		if err != nil {
			return err
		}
		isAtWork := p.Operation.InProgress() && p.Overdue == ""
		if isAtWork && (keep || reflect.DeepEqual(p.Operation.Intent, intent)) {
			return nil
		}
		sent = true
		return c.ask(ctx, CodeResize, CodeRetire, op, nil)
	})
	if err != nil && sent && !isFinal(err) {
		return fmt.Errorf("%w\nthe request may have been recorded; see: raftmq cluster status", err)
	}
	return err
}

// await reports the progress of the subject's operation, and returns it when it has ended.
func (c *coordinator) await(ctx context.Context) (op *Operation, _ error) {
	shown := map[uint64]bool{}
	err := c.run(ctx, func(ctx context.Context) error {
		p, err := c.progress(ctx)
		if err != nil {
			return err
		}
		for _, report := range p.Reports {
			if !shown[report.ID] {
				shown[report.ID] = true
				c.report(report.Text)
			}
		}
		c.extend(electionTime)
		switch op = p.Operation; {
		case !op.InProgress():
			return nil
		case p.Overdue != "":
			return refusal{errors.New(p.Overdue)}
		}
		return errPending
	})

	switch {
	case err != nil:
		return nil, continuesError{err}
	case op == nil:
		return nil, fmt.Errorf("the cluster catalog has no record of %s any more; run the command again", c.subject)
	}
	_, _ = c.surveyAll(ctx, c.subject.Topic) // makes the broker groups sync; one that fails does so by itself
	return op, nil
}

// electionTime is how long a command waits for the catalog's leader even if it has no patience.
const electionTime = 10 * time.Second

func (r *Resizer) poller() poller { return poller{patience: r.Patience, report: r.Report} }
func (r *Retirer) poller() poller { return poller{patience: r.Patience, report: r.Report} }

// recorded returns the topic's last operation, or nil.
func (r *Resizer) recorded(ctx context.Context, s *survey) (*Operation, error) {
	c := r.coordinator(s, Subject{Topic: r.Topic}, r.poller(), noGroup)
	if c == nil {
		return nil, nil
	}
	p, err := c.progress(ctx)
	return p.Operation, err
}

// Run has the catalog's leader begin or continue a resize, and returns once the topic accepts sends again. If a phase
// takes too long, the resize is cancelled. Where the brokers cannot take the steps, Run is Drive.
func (r *Resizer) Run(ctx context.Context, plan *Plan) error {
	s, err := r.awaitCatalog(ctx, r.Topic, r.poller())
	if err != nil {
		return err
	}
	c := r.coordinator(s, Subject{Topic: r.Topic}, r.poller(), func(group string) bool {
		_, takesPart := plan.To[group]
		return takesPart
	})
	if c == nil {
		return r.Drive(ctx, plan)
	}
	if err := c.submit(ctx, Intent{To: plan.To, Skip: r.Skip}, plan.Begun, plan.Begun && r.KeepOptions); err != nil {
		return err
	}
	switch op, err := c.await(ctx); {
	case err != nil:
		return err
	case op.To.String() != plan.To.String():
		return fmt.Errorf("another command has started a resize of topic %s to %s since", r.Topic, op.To)
	case op.Outcome == Done:
		return nil
	case op.Reason == RemarkTopicGone:
		return errors.New(op.Reason)
	case op.Reason != "":
		return fmt.Errorf("%s\n%s", op.Reason, remarkUnchanged)
	}
	return ErrCancelled
}

// Cancel ends a resize, and returns once the topic accepts sends to its old queues again. Broker groups that are down
// follow when they return. It reports whether there was a resize. Where the brokers cannot take the steps, it is
// Revert.
func (r *Resizer) Cancel(ctx context.Context) (found bool, err error) {
	if _, err := r.surveyAll(ctx, r.Topic); err != nil { // a wrong address fails at once
		return false, err
	}
	s, err := r.awaitCatalog(ctx, r.Topic, r.poller())
	if err != nil {
		return false, err
	}
	op, err := r.recorded(ctx, s)
	if err != nil {
		return false, err
	}
	c := r.coordinator(s, Subject{Topic: r.Topic}, r.poller(), func(group string) bool { return hasTopic(s.status[group]) })
	if c == nil || !op.InProgress() {
		return r.Revert(ctx)
	}
	if err := c.submit(ctx, Intent{Cancel: true}, false, op.Cancel); err != nil {
		return true, err
	}
	if op, err = c.await(ctx); err == nil && op.Outcome == Done {
		err = r.errCompleted(op.To.String())
	}
	return true, err
}

// Run has the catalog's leader begin or continue the retirement, and returns once the broker group is retired. Where
// the brokers cannot take the steps, Run is Drive.
func (r *Retirer) Run(ctx context.Context) error {
	s, err := r.awaitCatalog(ctx, "", r.poller())
	if err != nil {
		return err
	}
	c := r.coordinator(s, Subject{Group: r.Group}, r.poller(), anyGroup)
	if c == nil {
		return r.Drive(ctx)
	}
	if err := c.submit(ctx, Intent{Force: r.Force, DiscardHistory: r.DiscardHistory}, false, false); err != nil {
		return err
	}
	switch op, err := c.await(ctx); {
	case err != nil || op.Outcome == Done:
		return err
	case op.Reason != "":
		return errors.New(op.Reason)
	}
	return errRetirementCancelled
}

// Cancel makes the broker group active again. Topics that were copied to other broker groups stay there. It reports
// whether there was a retirement.
func (r *Retirer) Cancel(ctx context.Context) (found bool, err error) {
	s, err := r.awaitCatalog(ctx, "", r.poller())
	if err != nil {
		return false, err
	}
	c := r.coordinator(s, Subject{Group: r.Group}, r.poller(), noGroup)
	if c == nil {
		return r.Revert(ctx)
	}
	if p, err := c.progress(ctx); err != nil {
		return false, err
	} else if !p.Operation.InProgress() {
		return r.Revert(ctx)
	}
	if err = c.submit(ctx, Intent{Cancel: true}, false, false); err == nil {
		_, _ = r.surveyAll(ctx, "") // makes the broker group sync, if it is up
	}
	return true, err
}

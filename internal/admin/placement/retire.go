package placement

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/remedy"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// quietTime is how long a closed broker group must hold and store nothing. One look is not enough, because a message
// that moves between a queue and a staging topic can escape it.
const quietTime = 5 * time.Second

// lostTime is how long a broker group must have no leader before a forced retirement skips all steps. An election or a
// restart takes less.
const lostTime = 30 * time.Second

// Retirer takes a broker group out of the cluster for good.
type Retirer struct {
	Cluster
	Group    string
	Force    bool          // give up the messages that the broker group still holds, and retire it even if it is down
	Patience time.Duration // for each phase, beyond RouteDelay
	Report   func(string)  // is told of the progress

	DiscardHistory bool // give up the consumed messages that are within their retention
}

var errRetirementCancelled = refuse("the retirement was cancelled")

// retiring is one call of Drive.
type retiring struct {
	*Retirer
	poller

	state      string    // the last that was seen
	since      time.Time // when the wait for the producers began
	stored     int64     // Holdings.Stored
	lostSince  time.Time // zero if the broker group has a leader
	emptySince time.Time // zero if the broker group holds something
}

// look asks all broker groups for their state. It returns the leader through which to change the catalog, and whether
// the broker group is retired.
func (r *Retirer) look(ctx context.Context) (s *survey, via string, retired bool, err error) {
	if s, err = r.surveyAll(ctx, ""); err != nil {
		return nil, "", false, err
	}
	if own := s.status[r.Group]; own != nil && own.CatalogGroup == "" {
		return nil, "", false, refuse("broker group %s follows no cluster catalog; add another broker group, or run raftmq cluster adopt", r.Group)
	}
	following := s.groups(func(s *Status) bool { return s.CatalogGroup != "" })
	if len(following) == 0 {
		return nil, "", false, errors.Join(s.err(), errors.New("no broker group that answers follows a cluster catalog"))
	}
	status := s.status[following[0]]
	if status.CatalogGroup == r.Group {
		return nil, "", false, refuse("%s", RemarkCatalogGroup(r.Group))
	}
	return s, s.leaders[following[0]], slices.Contains(status.Retired, r.Group), nil
}

// RemarkCatalogGroup says why the catalog group cannot be retired, and what to do.
func RemarkCatalogGroup(group string) string {
	return "broker group " + group + " holds the cluster catalog; move that first: put another broker group at the top of the cluster file, " +
		"and restart all nodes; below feature level 13, also run raftmq cluster adopt"
}

// RemarkStaticTopic says why a broker group that hosts a part of a static topic cannot be retired, and what to do.
func RemarkStaticTopic(topic, group string) string {
	return "broker group " + group + " hosts logical queues of static topic " + topic + ", which cannot move; delete the topic first"
}

// Check returns an error if Run would be refused. It changes nothing.
func (r *Retirer) Check(ctx context.Context) error {
	s, _, retired, err := r.look(ctx)
	switch {
	case err != nil || retired:
		return err
	case s.leaders[r.Group] == "" && r.Force:
		return nil
	case s.leaders[r.Group] == "":
		return refuse("no broker group %s is registered; %s", r.Group, remedy.Advise("start it, unless it is gone for good", remedy.ForceRetirement.For(r.Group)))
	case s.status[r.Group] == nil || !isActive(s.status[r.Group]):
		return s.require(r.Group)
	}
	_, err = r.checkStart(ctx, s)
	return err
}

// checkStart returns the topics of an active broker group, or an error if its retirement must not begin.
func (r *Retirer) checkStart(ctx context.Context, s *survey) ([]HeldTopic, error) {
	var h Holdings
	if err := r.call(ctx, s.leaders[r.Group], CodeHoldings, "", struct{}{}, &h); err != nil {
		return nil, err
	}
	var ordered []string
	for _, t := range h.Topics {
		if t.Static {
			return nil, refuse("%s", RemarkStaticTopic(t.Name, r.Group))
		}
		if t.Ordered == OrderedByCompaction {
			return nil, errCompacted(t.Name)
		}
		if t.Ordered != "" {
			ordered = append(ordered, fmt.Sprintf("topic %s is ordered, because %s", t.Name, t.Ordered))
		}
	}
	if len(ordered) > 0 {
		return nil, refuse("%s\nmove the write queues out of %s first, with raftmq topic resize TOPIC --groups NAMES", strings.Join(ordered, "\n"), r.Group)
	}
	return h.Topics, nil
}

func (r *Retirer) start() *retiring { return &retiring{Retirer: r, poller: r.poller()} }

// Drive is Run, but takes the steps in this process. After an error the broker group stays in the state that it has
// reached.
func (r *Retirer) Drive(ctx context.Context) error {
	run := r.start()
	return run.run(ctx, run.advance)
}

// Revert is Cancel for a retirement that the catalog's leader does not carry out.
func (r *Retirer) Revert(ctx context.Context) (found bool, err error) {
	p := r.poller()
	err = p.run(ctx, func(ctx context.Context) error {
		s, via, retired, err := r.look(ctx)
		if err != nil {
			return err
		}
		switch status := s.status[r.Group]; {
		case retired:
			return refuse("broker group %s is retired, which is final", r.Group)
		case s.leaders[r.Group] == "":
			return refuse("no broker group %s is registered", r.Group)
		case status == nil:
			return s.require(r.Group)
		case isActive(status):
			return nil
		default:
			found = true
			return r.setState(ctx, via, StateChange{From: status.State, To: Active})
		}
	})
	return found, err
}

// setState returns errAgain if the change has succeeded.
func (r *Retirer) setState(ctx context.Context, via string, change StateChange) error {
	change.Group, change.Operation = r.Group, r.operation
	if err := r.call(ctx, via, CodeSetState, "", change, nil); err != nil {
		return err
	}
	return errAgain
}

// advance takes the next step of the retirement if it is due.
func (r *retiring) advance(ctx context.Context) error {
	s, via, retired, err := r.look(ctx)
	if err != nil || retired {
		return err
	}
	if s.leaders[r.Group] == "" && r.Force {
		return r.retireLost(ctx, via)
	}

	r.lostSince = time.Time{}
	if err := s.require(r.Group); err != nil {
		return err
	}
	if err := r.observe(s.status[r.Group].State); err != nil {
		return err
	}

	var h Holdings
	var next string
	switch r.state {
	case Active:
		h.Topics, err = r.checkStart(ctx, s)
		next = Draining
	case Draining: // refusing at once would fail asynchronous sends, and lose one-way sends
		if err = r.awaitProducers(r.since, time.Now()); err == nil {
			err = r.call(ctx, s.leaders[r.Group], CodeHoldings, "", struct{}{}, &h)
		}
		next = Closed
	default:
		if err = r.call(ctx, s.leaders[r.Group], CodeHoldings, "", HoldingsRequest{r.DiscardHistory}, &h); err == nil && !r.Force {
			err = r.awaitEmpty(&h) // invariant 6
		}
		next = Retired
	}
	if err == nil {
		err = r.copyTopics(ctx, s, h.Topics) // before each step, for those that were created since
	}
	if err != nil {
		return err
	}
	return r.setState(ctx, via, StateChange{From: r.state, To: next})
}

// retireLost retires the broker group, whatever its state, once it has had no leader for lostTime.
func (r *retiring) retireLost(ctx context.Context, via string) error {
	if r.lostSince.IsZero() {
		r.lostSince = time.Now()
		r.extend(lostTime + RouteDelay) // if it returns, it may be draining
	}
	if time.Since(r.lostSince) < lostTime {
		return fmt.Errorf("no leader of %s is registered; if that lasts for %v, it is retired with all its topics", r.Group, lostTime)
	}
	return r.setState(ctx, via, StateChange{To: Retired, Force: true})
}

// observe notes the state of the broker group.
func (r *retiring) observe(state string) error {
	if state == r.state {
		return nil
	}
	r.state, r.emptySince = state, time.Time{}
	switch state {
	case Active:
		return errRetirementCancelled
	case Draining:
		r.enter(state, 0)
		r.since = r.waitingSince()
		r.say("routes no longer offer " + r.Group + " to producers")
	default:
		r.enter(state, quietTime)
		r.allow(quietTime)
		r.say(r.Group + " refuses sends")
	}
	return nil
}

// awaitEmpty returns an error until the broker group has held and stored nothing for quietTime.
func (r *retiring) awaitEmpty(h *Holdings) error {
	if h.KeptFor > r.Patience {
		r.emptySince = time.Time{}
		advice := remedy.Advise("wait until they have expired", remedy.DiscardHistory)
		return longWait{fmt.Errorf("%s\nthey stay readable while %s runs; %s", strings.Join(h.Remaining, "\n"), r.Group, advice)}
	}
	if len(h.Remaining) > 0 {
		r.emptySince = time.Time{}
		return errors.New(strings.Join(h.Remaining, "; "))
	}
	if r.emptySince.IsZero() || h.Stored != r.stored {
		r.emptySince, r.stored = time.Now(), h.Stored
	}
	if time.Since(r.emptySince) < quietTime {
		return fmt.Errorf("%s has nothing to deliver, and that must stay so for %v", r.Group, quietTime)
	}
	return nil
}

// requireOthers returns an error if a broker group that has the topic has not answered s. The route lacks it then.
func (r *retiring) requireOthers(ctx context.Context, s *survey, topic string) error {
	catalogGroup := s.status[r.Group].CatalogGroup
	if status := s.status[catalogGroup]; status == nil || !status.Operations {
		return r.requireAll(ctx, s)
	}
	var status Status
	if err := r.call(ctx, s.leaders[catalogGroup], CodeStatus, topic, StatusRequest{}, &status); err != nil {
		return err
	}
	return (&survey{topic: topic, status: s.status, failed: s.failed}).requireEach(status.Holders)
}

// copyTopics creates the topics that no other active broker group can be sent to, each in the one with the fewest
// queues.
func (r *retiring) copyTopics(ctx context.Context, s *survey, topics []HeldTopic) error {
	for _, t := range topics {
		route, err := r.Client.RefreshRoute(ctx, t.Name)
		if err != nil {
			return err
		}

		others, placed := &survey{status: maps.Clone(s.status)}, false
		maps.DeleteFunc(others.status, func(group string, status *Status) bool {
			if group == r.Group || !isActive(status) {
				return true
			}
			return status.ReadOnly && !t.ReadOnly
		})
		for _, b := range route.Brokers {
			if b.Perm&protocol.PermWrite == 0 && !t.ReadOnly {
				delete(others.status, b.Name)
			}
			placed = placed || (b.WriteQueues > 0 && others.status[b.Name] != nil)
		}
		if placed {
			continue
		}

		if err := r.requireOthers(ctx, s, t.Name); err != nil {
			return err
		}
		chosen, err := others.choose(Selection{Count: 1})
		if err != nil {
			return fmt.Errorf("no other broker group can take the sends to topic %s: each is read-only, has the topic read-only, or is being retired", t.Name)
		}

		change := client.TopicChange{Name: t.Name, ReadQueues: &t.Read, WriteQueues: &t.Write}
		if _, err := r.Client.Admin().ChangeTopic(ctx, []string{s.leaders[r.Group], s.leaders[chosen[0]]}, change); err != nil {
			return err
		}
		others.status[chosen[0]].Load += int64(t.Write)
		r.say(fmt.Sprintf("topic %s could be sent to only in %s, and is now in %s too", t.Name, r.Group, chosen[0]))
	}
	return nil
}

package agent

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

// stepTime limits one attempt at a phase, after which the leader reports and reads the layout again. Copying continues
// between attempts.
const stepTime = 5 * time.Second

// lead works on a move whenever this node's member is the leader, until ctx ends.
func (a *Agent) lead(ctx context.Context, m layout.Move) {
	defer func() {
		if b, _ := a.host.Broker(m.Group); b != nil && b.Node() != nil {
			b.Node().LimitCopy(m.To, raftlog.CopyLimits{})
		}
	}()

	for wait.Sleep(ctx, checkInterval) {
		b, _ := a.host.Broker(m.Group)
		if b == nil || b.State() == nil {
			continue
		}
		a.limitCopy(b.Node(), m) // on followers too, which may be elected at any moment
		now, changed := b.Node().Leadership()
		if g := a.Layout().Group(m.Group); !now.Self || g == nil || g.IsOutdated(b.Node().Lineage()) {
			continue
		}

		term, cancel := context.WithCancel(ctx)
		watching := make(chan struct{})
		go func() {
			defer close(watching)
			select {
			case <-changed:
				cancel()
			case <-term.Done():
			}
		}()
		a.leadTerm(term, b.Node(), m)
		cancel()
		<-watching
	}
}

// limitCopy passes the limits of the newest layout to a member.
func (a *Agent) limitCopy(node *raftlog.Node, m layout.Move) {
	l := a.Layout()
	node.LimitCopy(m.To, raftlog.CopyLimits{Rate: l.Rate, IgnoreSpace: l.IgnoresSpace(m), Joining: true})
}

// leadTerm alternates between the catalog and Raft until the term ends (invariant 4).
func (a *Agent) leadTerm(term context.Context, node *raftlog.Node, m layout.Move) {
	for step := (layout.Step{Move: m}); ; {
		if a.exchange(term, &layout.Report{Step: &step}) == nil && a.stored.Load() {
			l := a.Layout()
			now, g := current(l, m)
			if g == nil {
				return
			}
			a.limitCopy(node, m)
			step = layout.Step{Move: now, Lineage: node.Lineage()}
			if err := attempt(term, node, l, now); err != nil {
				step.Waiting, step.NoMajority = err.Error(), errors.Is(err, raftlog.ErrNoMajority)
			} else {
				step.Done = true
			}
		}
		if !wait.Sleep(term, checkInterval) {
			return
		}
	}
}

// attempt returns nil if the leader's part of the current phase is done and committed.
func attempt(term context.Context, node *raftlog.Node, l *layout.Layout, m layout.Move) (err error) {
	ctx, cancel := context.WithTimeout(term, stepTime)
	defer cancel()
	switch g := l.Group(m.Group); {
	case g.IsOutdated(node.Lineage()):
		err = raftlog.ErrNotLeader
	case m.Phase == layout.Removing && m.From == "":
		err = removeHeld(ctx, node, g.Member(m.To))
	case m.Phase == layout.Removing:
		err = removeOld(ctx, node, l, g)
	case m.To != "": // also while the old member drains, since the new one may stop or lose its disk
		if err = addNew(ctx, node, g.Member(m.To)); err == nil && m.From != "" {
			err = checkVoters(node, l, g)
		}
	}
	if err != nil {
		return err
	}
	return awaitCommit(ctx, node)
}

// addNew makes the instance that runs on a node its only member in Raft.
func addNew(ctx context.Context, node *raftlog.Node, to *layout.Member) error {
	self, began := node.Status().Self, time.Now()
	if self.Name() != to.Node { // a new member that leads has its vote, and cannot dial itself
		if err := node.AddMember(ctx, to.Node, to.Raft, !to.NonVoter); errors.Is(err, context.DeadlineExceeded) && len(membersOn(node, to.Node)) > 0 {
			for _, m := range membersOn(node, to.Node) {
				if m.Paused != "" {
					return errors.New("paused: " + m.Paused)
				}
			}
			return fmt.Errorf("the member on %s is catching up", to.Node)
		} else if err != nil {
			return err
		}
	}

	if to.NonVoter { // it was added without waiting for its answer
		wait.Sleep(ctx, time.Second)
	}
	// If the node has lost its disk, its earlier instances are still listed. They have been silent for longer.
	instances := membersOn(node, to.Node)
	if at := slices.IndexFunc(instances, func(m raftlog.Member) bool { return m.ID == self }); at >= 0 {
		instances[at].LastContact = time.Now()
	}

	slices.SortFunc(instances, func(a, b raftlog.Member) int { return b.LastContact.Compare(a.LastContact) })
	for _, lost := range instances[min(1, len(instances)):] {
		if !instances[0].Voter && !to.NonVoter {
			return fmt.Errorf("the member on %s has no vote yet", to.Node)
		}
		if to.NonVoter && !instances[0].LastContact.After(began) {
			return fmt.Errorf("the member on %s has not answered yet", to.Node)
		}
		if err := node.RemoveMember(ctx, string(lost.ID)); err != nil {
			return err
		}
	}
	return nil
}

// removeHeld stops the copy of a cancelled repair. An instance that has its vote stays.
func removeHeld(ctx context.Context, node *raftlog.Node, held *layout.Member) error {
	for _, m := range membersOn(node, held.Node) {
		if string(m.ID) == held.Held && !m.Voter && !held.NonVoter {
			return node.RemoveMember(ctx, held.Held)
		}
	}
	return nil
}

func removeOld(ctx context.Context, node *raftlog.Node, l *layout.Layout, g *layout.Group) error {
	for _, old := range membersOn(node, g.Move.From) {
		if g.Member(g.Move.From).Intent == layout.Forget {
			return fmt.Errorf("%s is a member again", g.Move.From)
		}
		if old.Leader {
			return fmt.Errorf("%s still leads, and no other member has taken over", g.Move.From)
		}
		if err := checkVoters(node, l, g); err != nil {
			return err
		}
		if err := node.RemoveMember(ctx, string(old.ID)); err != nil {
			return err
		}
	}
	return nil
}

// checkVoters enforces invariant 3. If the old member has no vote, as after raftmq raft recover, the move takes none
// away.
func checkVoters(node *raftlog.Node, l *layout.Layout, g *layout.Group) error {
	actual := voters(node.Status().Members)
	if !slices.Contains(actual, g.Move.From) {
		return nil
	}
	for _, name := range l.RequiredVoters(g) {
		if !slices.Contains(actual, name) {
			return fmt.Errorf("the member on %s is not a voter; start or remove its node, or add it with raftmq raft add-peer", name)
		}
	}
	return nil
}

// awaitCommit returns nil once the members that this leader lists now are committed, and a quorum has confirmed that it
// still leads.
func awaitCommit(ctx context.Context, node *raftlog.Node) error {
	before := node.Status()
	if err := node.WaitApplied(ctx, before.LastIndex); err != nil {
		return fmt.Errorf("the change of the members is not committed yet: %w", err)
	}
	confirmed := make(chan bool, 1)
	node.ConfirmLeader(func(leads bool) { confirmed <- leads })
	select {
	case leads := <-confirmed:
		if leads && node.Status().Term == before.Term {
			return ctx.Err()
		}
		return raftlog.ErrNotLeader
	case <-ctx.Done():
		return ctx.Err()
	}
}

func membersOn(node *raftlog.Node, name string) []raftlog.Member {
	return slices.DeleteFunc(node.Status().Members, func(m raftlog.Member) bool { return m.ID.Name() != name })
}

func voters(members []raftlog.Member) (nodes []string) {
	for _, m := range members {
		if m.Voter {
			nodes = append(nodes, m.ID.Name())
		}
	}
	return slices.Compact(nodes)
}

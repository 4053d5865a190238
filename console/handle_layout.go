package console

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

const layoutPath = "/v1/layout"

var errNoLayout = errors.New("this node has no layout of the cluster")

func (h *nodeHandler) getLayout(w http.ResponseWriter, _ *http.Request) {
	if h.layout == nil || h.layout() == nil {
		reply(w, http.StatusNotFound, failure(errNoLayout))
		return
	}
	reply(w, http.StatusOK, h.layout())
}

// Layout returns a node's copy of the cluster's layout. It is for the raftmq program only.
func Layout(ctx context.Context, c Client) (*layout.Layout, error) {
	l := &layout.Layout{}
	return l, c.call(ctx, http.MethodGet, layoutPath, nil, l)
}

const (
	// layoutChangeTimeout limits the waits for the catalog, without which most membership changes work too.
	layoutChangeTimeout = 3 * time.Second
	// memberStartTimeout is how long a node may take to start a member that the layout has given it.
	memberStartTimeout = 15 * time.Second
)

// layoutUpdater keeps the layout in step with the membership routes. Those change Raft themselves, and the layout
// follows. The catalog is asked only for what it cannot see in Raft. Both functions may be nil.
type layoutUpdater struct {
	layout  func() *layout.Layout
	request func(context.Context, layout.Command) error
}

// group returns the layout and its entry for the broker group that n leads, or nils.
func (w layoutUpdater) group(n *raftlog.Node) (*layout.Layout, *layout.Group) {
	if w.layout == nil || w.request == nil {
		return nil, nil
	}
	if l, st := w.layout(), n.Status(); l != nil && l.Cluster != "" && st.State == "leader" {
		return l, l.Group(st.Group)
	}
	return nil, nil
}

// send repeats a command for a moment, since the catalog may have a new leader or lack a report.
func (w layoutUpdater) send(ctx context.Context, c layout.Command) (err error) {
	ctx, cancel := context.WithTimeout(ctx, layoutChangeTimeout)
	defer cancel()
	for err = w.request(ctx, c); err != nil && wait.Sleep(ctx, 2*electionPoll); {
		if again := w.request(ctx, c); again == nil || !wait.Expired(ctx) {
			err = again
		}
	}
	return err
}

// add calls change, which adds a member in Raft. Before that it has the node start the member, if the layout keeps it
// from running, and passes the limits to the repair that copies to it.
func (w layoutUpdater) add(ctx context.Context, n *raftlog.Node, asked NewMember, change func() error) error {
	l, g := w.group(n)
	if g == nil || !needsLayoutChange(l, g, asked, hasInstance(n, asked.Node)) {
		return change()
	}

	c := layout.Command{AddMember: &layout.MemberChange{
		Group:    g.Name,
		Node:     asked.Node,
		Raft:     asked.Address,
		NonVoter: !asked.Voter,
	}}
	c.IgnoreSpace = asked.IgnoreSpace
	if asked.Rate > 0 {
		c.Rate = &asked.Rate
	}
	unsent, isRemoved := w.send(ctx, c), g.Member(asked.Node) != nil && !g.RunsOn(asked.Node)
	switch {
	case unsent != nil && isRemoved:
		return fmt.Errorf("%s was removed, and the catalog has not taken it back: %w", asked.Node, unsent)
	case unsent != nil:
		if err := change(); err != nil {
			return fmt.Errorf("%w; the catalog has not added it either: %v", err, unsent)
		}
		return nil
	}

	starting, cancel := context.WithTimeout(ctx, memberStartTimeout)
	defer cancel()
	_ = wait.Until(starting, func() bool { return hasInstance(n, asked.Node) || n.Status().State != "leader" }) // change says what is missing
	if err := change(); err != nil {
		return fmt.Errorf("%w; the cluster keeps trying, see raftmq cluster moves", err)
	}
	return nil
}

func needsLayoutChange(l *layout.Layout, g *layout.Group, asked NewMember, isInRaft bool) bool {
	m := g.Member(asked.Node)
	if m == nil { // a node of raftmq node add has no peer block from which to start the member
		host, _, _ := net.SplitHostPort(asked.Address)
		return l.Has(asked.Node) && l.Node(asked.Node).RaftHost == host
	}
	wasRemoved := !slices.Contains(g.Wanted(), m.Node) || (m.Established && !isInRaft)
	isPromotedEarly := m.NonVoter && asked.Voter && m.Step != 0
	hasCopyOptions := asked.Rate > 0 || asked.IgnoreSpace
	return wasRemoved || m.Held != "" || isPromotedEarly || hasCopyOptions
}

func hasInstance(n *raftlog.Node, node string) bool { return len(instancesOn(n.Status(), node)) > 0 }

func instancesOn(st raftlog.Status, node string) []raftlog.Member {
	return slices.DeleteFunc(slices.Clone(st.Members), func(m raftlog.Member) bool { return m.ID.Name() != node })
}

// isAwaited reports whether the layout still has to add the member on a node, and would undo its removal or demotion.
func (w layoutUpdater) isAwaited(n *raftlog.Node, node string) bool {
	_, g := w.group(n)
	if g == nil || g.Provisional || !slices.Contains(g.Wanted(), node) {
		return false
	}
	m := g.Member(node)
	return !m.Established || m.Step != 0 || m.Intent != "" || g.Lineage != n.Lineage()
}

// soleInstance returns the Raft member that a name or an id stands for, or nil unless it is the only one on its node.
func soleInstance(st raftlog.Status, member string) *raftlog.Member {
	if all := instancesOn(st, nodeOf(member)); len(all) == 1 && (member == nodeOf(member) || member == string(all[0].ID)) {
		return &all[0]
	}
	return nil
}

// settle gives the layout a moment to learn that a node's only instance has become a voter.
func (w layoutUpdater) settle(ctx context.Context, n *raftlog.Node, member string) {
	node := nodeOf(member)
	if m := soleInstance(n.Status(), member); m != nil && m.Voter {
		ctx, cancel := context.WithTimeout(ctx, layoutChangeTimeout)
		defer cancel()
		_ = wait.Until(ctx, func() bool { return !w.isAwaited(n, node) }) // the catalog may have no leader
	}
}

// isReplaced reports whether id, which is no member, is an instance that the automatic repair has removed. Scripts
// that replace a wiped member by hand remove it too.
func (w layoutUpdater) isReplaced(n *raftlog.Node, id string) bool {
	_, g := w.group(n)
	return g != nil && g.HasReplaced(nodeOf(id), id)
}

// remove removes a member from Raft, and from the layout if that awaits it, as it does after a recovery.
func (w layoutUpdater) remove(ctx context.Context, n *raftlog.Node, member string) error {
	w.settle(ctx, n, member)
	node, err := nodeOf(member), n.RemoveMember(ctx, member)
	if errors.Is(err, raftlog.ErrNoMember) && w.isReplaced(n, member) {
		return nil
	}
	isGone := err == nil || (errors.Is(err, raftlog.ErrNoMember) && member == node)
	if !isGone || hasInstance(n, node) || !w.isAwaited(n, node) {
		return err
	}
	if err := w.send(ctx, layout.Command{RemoveMember: &layout.MemberChange{Group: n.Status().Group, Node: node}}); err != nil {
		return fmt.Errorf("%s is no Raft member, but the cluster will add it again unless you repeat this request: %w", node, err)
	}
	return nil
}

// demote takes a member's vote away in Raft, and in the layout if that would give it back.
func (w layoutUpdater) demote(ctx context.Context, n *raftlog.Node, member string) error {
	w.settle(ctx, n, member)
	node := nodeOf(member)
	willBePromoted := func() bool {
		_, g := w.group(n)
		return g != nil && g.RunsOn(node) && !g.Member(node).NonVoter && w.isAwaited(n, node)
	}
	if err := n.DemoteMember(ctx, member); err != nil || soleInstance(n.Status(), member) == nil || !willBePromoted() {
		return err
	}
	err := w.send(ctx, layout.Command{DemoteMember: &layout.MemberChange{Group: n.Status().Group, Node: node}})
	if err == nil {
		arriving, cancel := context.WithTimeout(ctx, layoutChangeTimeout)
		defer cancel()
		err = wait.Until(arriving, func() bool { return !willBePromoted() })
	}
	if err != nil {
		return fmt.Errorf("%s has no vote, but the cluster will promote it again unless you repeat this request: %w", node, err)
	}
	if m := soleInstance(n.Status(), member); m != nil && m.Voter { // it was promoted meanwhile
		return n.DemoteMember(ctx, member)
	}
	return nil
}

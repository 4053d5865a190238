package layout

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/hostport"
	"github.com/raftmq/raftmq/internal/reqcode"
)

// The requests of the raftmq commands. Both have a Command as their body, and return a Status.
const (
	// CodeShow returns the status, as it would be after the command. It changes nothing.
	CodeShow int32 = reqcode.LayoutShow
	// CodeChange carries out the command.
	CodeChange int32 = reqcode.LayoutChange
)

// Command is a change of the layout. At most one of its changes is set. Repeating a command has no further effect.
type Command struct {
	AddNode     *Node     `json:"addNode,omitempty"` // or sets the zone of an existing one
	RemoveNodes []string  `json:"removeNodes,omitempty"`
	KeepNodes   []string  `json:"keepNodes,omitempty"` // removes all others
	Balance     bool      `json:"balance,omitempty"`
	Cancel      bool      `json:"cancel,omitempty"`
	AddGroup    *NewGroup `json:"addGroup,omitempty"`

	// These need ReconcileLevel. An earlier release takes them for an empty command; see Status.Reconciles.
	Members      *MemberCount  `json:"members,omitempty"`
	AddMember    *MemberChange `json:"addMember,omitempty"` // or promotes an existing one
	RemoveMember *MemberChange `json:"removeMember,omitempty"`
	RepairMember *MemberChange `json:"repairMember,omitempty"`
	DemoteMember *MemberChange `json:"demoteMember,omitempty"` // only keeps the cluster from promoting it

	// These accompany a change, or on their own change the moves that exist.
	Rate        *int64 `json:"rate,omitempty"`        // bytes per second of each move; 0 is unlimited, and nil keeps the limit
	IgnoreSpace bool   `json:"ignoreSpace,omitempty"` // neither refuse nor pause for lack of disk space
}

// IsZero reports whether the command asks for no change.
func (c *Command) IsZero() bool {
	hasCopyOptions := c.Rate != nil || c.IgnoreSpace
	return !c.places() && c.Member() == nil && !c.Cancel && !hasCopyOptions
}

// Member returns the member that the command is about, or nil.
func (c *Command) Member() *MemberChange {
	return cmp.Or(c.AddMember, c.RemoveMember, c.RepairMember, c.DemoteMember)
}

// plans reports whether the command chooses nodes for members of existing broker groups.
func (c *Command) plans() bool {
	return len(c.RemoveNodes)+len(c.KeepNodes) > 0 || c.Balance || c.Members != nil
}

// places reports whether the command takes the cluster beyond what its cluster file says.
func (c *Command) places() bool { return c.plans() || c.AddNode != nil || c.AddGroup != nil }

// NewGroup is a broker group to create. Without Nodes it gets as many members as the catalog group, on the emptiest
// nodes.
type NewGroup struct {
	Name  string   `json:"name"`
	Nodes []string `json:"nodes,omitempty"`
}

// NotReadyError refuses a command for a reason that may pass within seconds, such as an election.
type NotReadyError struct{ Reason string }

func (e *NotReadyError) Error() string { return e.Reason }

func notReady(format string, args ...any) error { return &NotReadyError{fmt.Sprintf(format, args...)} }

var (
	nameForm  = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$`)
	validZone = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)
)

// IsName reports whether text can name a node or a broker group, in a cluster file as in a command.
func IsName(text string) bool { return nameForm.MatchString(text) }

// CheckVoters returns an error unless a broker group has a leader, and no voters but its members. With exactly, each
// member must be a voter, too.
func (o *Observed) CheckVoters(g *Group, exactly bool) error {
	if err := o.checkLeader(g); err != nil {
		return err
	}
	voters, listed := o.leader(g).Voters, g.Wanted()
	if m := g.Move; m != nil {
		voters, listed = without(voters, m.From, m.To), without(listed, m.To)
	}
	// Members of an earlier layout may be missing, because the broker group was recovered. Moves replace them.
	if len(without(voters, listed...)) > 0 || (exactly && len(without(listed, voters...)) > 0) {
		return notReady("the voters of broker group %s are %s, but the cluster file lists %s; correct the file and reload it",
			g.Name, strings.Join(voters, ", "), strings.Join(listed, ", "))
	}
	return nil
}

func (o *Observed) checkLeader(g *Group) error {
	switch leader := o.leader(g); {
	case leader.Term == 0:
		return notReady("broker group %s has no leader, or its leader runs a release before 0.6; a move needs a majority of its members", g.Name)
	case leader.Level < Level:
		return notReady("broker group %s has a member that has not run release 0.6 yet; upgrade all nodes first", g.Name)
	}
	return nil
}

// draft is the copy of a layout that a command changes.
type draft struct{ *Layout }

// Apply returns the layout after a command, or nil if the command changes nothing.
func Apply(l *Layout, c *Command, o *Observed) (*Layout, error) {
	needsAllReports := c.plans() || c.AddGroup != nil || c.Cancel
	if o.Reconciles && needsAllReports && !o.HasHeardAll(l) {
		return nil, ErrUnheard // running nodes would count as down
	}

	next := draft{l.successor()}
	next.retire(o)
	ignoresSpaceOfMoves := c.IgnoreSpace && c.AddGroup == nil && c.Member() == nil
	if c.plans() || ignoresSpaceOfMoves {
		next.IgnoreSpace = c.IgnoreSpace // new moves do not inherit it
	}

	var err error
	switch {
	case c.AddNode != nil:
		if err = next.addNode(*c.AddNode, o.Floating); err == nil {
			err = next.setViews(next.Node(c.AddNode.Name), c.AddNode.Views)
		}
	case len(c.RemoveNodes) > 0:
		err = next.removeNodes(c.RemoveNodes, o)
	case len(c.KeepNodes) > 0:
		err = next.keepNodes(c.KeepNodes, o)
	case c.Balance:
		err = next.balance(o)
	case c.Cancel:
		next.cancel(o)
	case c.Members != nil:
		err = next.setCount(c.Members, o)
	case c.AddMember != nil:
		err = next.changeMember(Add, c.AddMember, c.IgnoreSpace, o)
	case c.RemoveMember != nil:
		err = next.changeMember(Remove, c.RemoveMember, false, o)
	case c.RepairMember != nil:
		err = next.changeMember(Repair, c.RepairMember, c.IgnoreSpace, o)
	case c.DemoteMember != nil:
		err = next.demote(c.DemoteMember, o)
	case c.AddGroup != nil:
		err = next.addGroup(c.AddGroup, c.IgnoreSpace, o)
	}
	if err == nil && c.Rate != nil {
		err = next.setRate(*c.Rate, o)
	}
	if err != nil {
		return nil, err
	}

	next.finish()
	if err := cmp.Or(next.checkPorts(), next.checkViews(l)); err != nil {
		return nil, err
	}
	changed := next.ifChanged(l)
	if changed != nil && c.places() {
		changed.Seeded = false
	}
	return changed, nil
}

func (l draft) checkPorts() error {
	for _, g := range l.Final().Groups {
		for _, m := range g.Members {
			if max(portOf(m.Raft), m.clientPort()) > portMax {
				return fmt.Errorf("node %s has no free port for a member of broker group %s", m.Node, g.Name)
			}
		}
	}
	return nil
}

// requireNodes returns an error unless all names are nodes of the cluster.
func (l draft) requireNodes(names []string) error {
	for _, name := range names {
		if !l.Has(name) {
			return fmt.Errorf("the cluster has no node %q; its nodes are %s", name, strings.Join(l.nodeNames(), ", "))
		}
	}
	return nil
}

func (l *Layout) nodeNames() (names []string) {
	for _, n := range l.Nodes {
		if n.State != Removed {
			names = append(names, n.Name)
		}
	}
	return names
}

// CheckZone returns an error unless zone is empty or a name for a zone. Every label value of Kubernetes is one.
func CheckZone(zone string) error {
	if zone != "" && !validZone.MatchString(zone) {
		return fmt.Errorf("%q is not a name for a zone: use 1 to 64 letters, digits, dots, dashes and underscores", zone)
	}
	return nil
}

func (l draft) addNode(n Node, floating bool) error {
	if err := CheckZone(n.Zone); err != nil {
		return err
	}
	if err := l.checkFloating(n); floating && err != nil {
		return err
	}
	if known := l.Node(n.Name); known != nil {
		return known.update(n)
	}

	n.RaftHost, n.State = cmp.Or(n.RaftHost, n.Host), Active
	like, used := l.Nodes[0], l.usedPorts(n.Host)
	if floating { // a node that inherits the address of a removed one must serve its gRPC clients on the same port
		used = l.usedPorts(n.RaftHost)
	}
	switch {
	case !IsName(n.Name):
		return fmt.Errorf("%q is not a name for a node: use 1 to 64 letters, digits, dashes and underscores", n.Name)
	case n.Host == "":
		return fmt.Errorf("the cluster has no node %q; to add it, give its address with --host", n.Name)
	case !hostport.IsHost(n.Host) || !hostport.IsHost(n.RaftHost):
		return errors.New("a host is an IP address or a name")
	case isLoopback(n.RaftHost) != isLoopback(like.RaftHost):
		return fmt.Errorf("%s and node %s at %s cannot reach each other: either all nodes have loopback addresses, or none", n.RaftHost, like.Name, like.RaftHost)
	case n.Port < 0 || n.Port > portMax-portStride:
		return fmt.Errorf("port %d is not between 1 and %d", n.Port, portMax-portStride)
	}

	if n.Port == 0 {
		n.Admin, n.GRPC = listenAddress(like.Admin, n.Host, 1, used), listenAddress(like.GRPC, n.Host, portStride, used)
		l.Nodes = append(l.Nodes, n)
		return nil
	}
	for port := n.Port; port < n.Port+portStride; port++ {
		if used[port] {
			return fmt.Errorf("port %d on %s is already used by this cluster; choose another --port", port, n.Host)
		}
	}

	n.Admin, n.GRPC = atPort(listenAddress(like.Admin, n.Host, 1, used), n.Port+4), atPort(listenAddress(like.GRPC, n.Host, 1, used), n.Port+5)
	l.Nodes = append(l.Nodes, n)
	return nil
}

func atPort(address string, port int) string {
	if address == "" {
		return ""
	}
	host, _ := split(address)
	return join(host, port)
}

// update handles raftmq node add for a name that is known.
func (n *Node) update(asked Node) error {
	switch {
	case cmp.Or(asked.Host, n.Host) != n.Host || cmp.Or(asked.RaftHost, n.RaftHost) != n.RaftHost || cmp.Or(asked.Port, n.Port) != n.Port:
		return fmt.Errorf("the name %s belongs to a node at %s, whose addresses cannot be changed; choose another name", n.Name, n.Host)
	case n.State == Leaving:
		return fmt.Errorf("node %s is being removed; to keep it, run raftmq cluster moves --cancel", n.Name)
	}
	if asked.Zone != "" && asked.Zone != n.Zone {
		n.Zone, n.ZoneDeclared = asked.Zone, false
	}
	n.State = Active
	return nil
}

func (l draft) keepNodes(names []string, o *Observed) error {
	if err := l.requireNodes(names); err != nil {
		return err
	}
	if others := without(l.nodeNames(), names...); len(others) > 0 {
		return l.removeNodes(others, o)
	}
	return nil
}

func (l draft) removeNodes(names []string, o *Observed) error {
	for _, name := range names {
		n := l.Node(name)
		if n == nil {
			return l.requireNodes([]string{name})
		}
		if n.State == Active {
			n.State = Leaving
		}
	}
	for i := range l.Groups {
		g := &l.Groups[i]
		if g.Move != nil && slices.Contains(names, g.Move.To) {
			l.cancelMove(g)
		}
		if _, err := l.changeable(g.Name, o); err == nil {
			l.removeDeadInstead(g, o)
		}
	}
	return l.plan(o)
}

func (l draft) balance(o *Observed) error {
	for _, n := range l.Nodes {
		if n.State == Active && !o.isUp(n.Name) {
			return notReady("node %s is not running, or runs a release before 0.6; start it or remove it first", n.Name)
		}
	}
	l.Balancing = true
	return l.plan(o)
}

// plan replaces the pending moves.
func (l draft) plan(o *Observed) (err error) {
	if _, err := Plan(l.Layout, l.Balancing, func(string) bool { return true }); err != nil {
		return err
	}
	if l.Pending, err = Plan(l.Layout, l.Balancing, o.isUp); err != nil {
		return notReady("%s, or start the nodes that are down", err)
	}
	if err := l.fitPending(o); err != nil {
		return err
	}

	l.dropPending(func(m Move) bool { return l.Node(m.From).State == Active && o.isLost(l.Group(m.Group)) })
	// A member that is down is a missing copy, so it is replaced first.
	slices.SortStableFunc(l.Pending, func(a, b Move) int { return oneIf(o.isUp(a.From)) - oneIf(o.isUp(b.From)) })

	for _, m := range l.Pending {
		g := l.Group(m.Group)
		if o.isSuspended(g) {
			continue // its move waits, and the others go ahead
		}
		if err := o.checkLeader(g); err != nil {
			return err
		}
		if err := o.CheckVoters(g, true); g.Provisional && err != nil {
			return err
		}
		for _, voter := range o.leader(g).Voters { // a move to its node would take a voter away and add none
			if g.Member(voter) == nil {
				return notReady("%s is a voter of broker group %s, but not its peer in the cluster file; add it on all nodes and reload the file", voter, g.Name)
			}
		}
	}
	return nil
}

// cancel drops the pending moves and turns back those under way. The leaving nodes stay in the cluster.
func (l draft) cancel(o *Observed) {
	l.Pending = nil
	for i := range l.Nodes {
		if n := &l.Nodes[i]; n.State == Leaving {
			n.State = Active
		}
	}
	for i := range l.Groups {
		l.cancelMove(&l.Groups[i])
		l.cancelIntents(&l.Groups[i], o)
	}
}

// cancelMove makes a move remove its new member instead of the old one, unless the leader may already have removed
// that.
func (l draft) cancelMove(g *Group) {
	if m := g.Move; m != nil && m.To != "" && m.Phase != Removing {
		g.Move = &Move{Group: g.Name, From: m.To, Phase: Draining, ID: l.Version}
	}
}

// membersMax is the most members of a new broker group.
const membersMax = 7

func (l draft) addGroup(asked *NewGroup, ignoreSpace bool, o *Observed) error {
	nodes := asked.Nodes
	g := l.Group(asked.Name)
	exists := g != nil && (!g.Retired || (g.Creation != nil && !g.isCancelled()))
	if exists && (len(nodes) == 0 || slices.Equal(nodes, g.founders())) {
		return nil
	} else if _, known := o.Retired[asked.Name]; known || (g != nil && !g.isCancelled()) {
		return fmt.Errorf("the cluster has or had a broker group %s; choose another name", asked.Name)
	}
	if !IsName(asked.Name) {
		return fmt.Errorf("%q is not a name for a broker group: use 1 to 64 letters, digits, dashes and underscores", asked.Name)
	}
	if strings.EqualFold(asked.Name, SetAsideDir) {
		return fmt.Errorf("%s is the name of a directory on each node; choose another name", asked.Name)
	}

	p, err := l.plannerAfterMoves(o)
	if err = cmp.Or(err, l.requireNodes(nodes)); err != nil {
		return err
	}
	p.space.size[asked.Name] = o.leader(&l.Groups[0]).EmptyBytes
	for size := len(l.Groups[0].voters()); len(asked.Nodes) == 0 && len(nodes) < size; {
		next := p.anyTarget(asked.Name, nodes)
		if next == "" {
			return notReady("too few nodes: a broker group needs %d, and %d are running", size, len(p.targets))
		}
		nodes = append(nodes, next)
	}
	if (len(nodes)%2 == 0 && len(asked.Nodes) > 0) || len(nodes) > membersMax {
		return fmt.Errorf("a broker group needs 1, 3, 5 or 7 nodes, not %d", len(nodes))
	}

	if g == nil {
		l.Groups = append(l.Groups, Group{Name: asked.Name, Unlisted: true})
		g = l.Group(asked.Name)
	}
	if o.Reconciles {
		g.Retired, g.Creation = false, &Creation{Pinned: len(asked.Nodes) > 0}
	}
	for i, node := range nodes {
		switch {
		case slices.Contains(nodes[:i], node):
			return fmt.Errorf("node %s is listed twice", node)
		case l.Node(node).State == Leaving:
			return fmt.Errorf("node %s is being removed", node)
		case !o.isUp(node):
			return notReady("node %s is not running, or runs a release before 0.6", node)
		case !l.canFound(g, node, o):
			return notReady("node %s has not deleted its earlier member yet", node)
		case !ignoreSpace && !p.space.fits(asked.Name, node):
			return p.space.check([]Move{{Group: asked.Name, To: node}})
		}
		l.addMember(g, node)
	}
	return nil
}

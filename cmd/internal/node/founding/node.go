package founding

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"path"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/keyring"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/nodes/nodefile"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog"
)

const (
	// catalogTime limits the wait for an answer of the catalog's leader.
	catalogTime = 5 * time.Second
	// searchInterval is how often a node that cannot reach the catalog looks for a newer layout.
	searchInterval = 10 * time.Second
)

// Agent is what a Node needs of its agent.Agent.
type Agent interface {
	Layout() *layout.Layout
	Save(*layout.Layout) error
	Ask(context.Context) error
}

// Member is what a Node needs to know of a local member.
type Member struct {
	broker.CatalogStatus
	Group         string
	Fenced        bool
	Serving       bool // its state is current
	RequiresLogin bool
}

// Options configure a Node.
type Options struct {
	Name    string
	FS      vfs.FS
	Dir     string                                                      // the node's directory
	Config  func() *config.Loaded                                       // as it was read last
	Secret  func(group string) []byte                                   // the Raft secret
	Members func() []Member                                             // those that run here
	Dial    func(ctx context.Context, address string) (net.Conn, error) // nil: TCP
	Logger  hclog.Logger
	// WhileStopped calls do while the node's member of a broker group, if it has one, does not use its directory.
	WhileStopped func(ctx context.Context, group string, do func() error) error
	// Edited returns the configuration that the cluster file has now, reloaded or not. It returns the same pointer
	// while the file is unchanged, and nil if it is invalid. Calls do not overlap. Optional.
	Edited func() *config.Loaded
}

// Node is the identity of a node, and its view of the other nodes.
type Node struct {
	// Agent must be set before any method is called.
	Agent Agent

	options  Options
	started  int64
	answered atomic.Bool  // the catalog has answered since Run last looked
	refusal  atomic.Value // a string: the last layout.Answer.Refused
	id       atomic.Pointer[nodefile.Identity]

	writing wait.Lock // held while id changes
	stored  nodefile.Identity

	duplicate duplicate
	surveys   surveys
	users     borrowedUsers
	standby   standby
	awaited   sync.Map // the keys are broker groups; see Awaited

	edited     atomic.Pointer[editedFile]
	lastRoster atomic.Pointer[roster]
	invitation atomic.Pointer[invitation] // the last that this node has accepted
	admitted   atomic.Bool                // a catalog has accepted a report of this process
}

// New reads the node's identity, or makes a new one. It writes nothing.
func New(o Options) *Node {
	n := &Node{options: o, started: time.Now().UnixNano(), writing: wait.NewLock()}
	n.surveys.turn = wait.NewLock()
	n.users.turn = wait.NewLock()
	n.standby.looking = wait.NewLock()
	var err error
	if n.stored, err = nodefile.Read(o.FS, o.Dir); err != nil {
		o.Logger.Warn("cannot read the node's identity; it gets a new node id", "error", err)
	}
	id := n.stored
	id.NodeID = cmp.Or(id.NodeID, rand.Text())
	if l := o.Config().Layout(); l != nil {
		id.Cluster = cmp.Or(id.Cluster, l.Cluster)
	}
	n.id.Store(&id)
	n.findRestored()
	n.edited.Store(&editedFile{o.Config(), o.Config().FileLayout()})
	return n
}

func (n *Node) config() *config.Loaded {
	return n.options.Config().WithRegistered(n.Agent.Layout(), n.options.Name)
}

// layout returns the cached layout, unless that is left over from another cluster.
func (n *Node) layout() *layout.Layout {
	if l := n.Agent.Layout(); l != nil && !differ(l.Cluster, n.id.Load().Cluster) {
		return l
	}
	return nil
}

func differ(a, b identity.ClusterID) bool { return a != "" && b != "" && a != b }

// record stores the identity, with another cluster if that is not empty. A full disk must not stop the node, so after a
// failure the next report tries again.
func (n *Node) record(cluster identity.ClusterID) {
	n.writing.Lock()
	defer n.writing.Unlock()
	id := *n.id.Load()
	if cluster != "" && cluster != id.Cluster {
		n.options.Logger.Info("this node belongs to a cluster", "clusterID", cluster, "nodeID", id.NodeID)
		id.Cluster = cluster
	}
	id.AccessControl = !hasID(n.layout()) && requireLogin(n.options.Members(), id.AccessControl)
	n.id.Store(&id)
	if id == n.stored {
		return
	}
	if err := nodefile.Write(n.options.FS, n.options.Dir, id); err != nil {
		n.options.Logger.Debug("cannot store the node's identity", "error", err)
		return
	}
	n.stored = id
}

func hasID(l *layout.Layout) bool { return l != nil && l.Cluster != "" }

// requireLogin reports whether any member has authentication on. What was known before stands until all are current.
func requireLogin(members []Member, before bool) bool {
	if len(members) == 0 {
		return before
	}
	return slices.ContainsFunc(members, func(m Member) bool { return m.RequiresLogin || (before && !m.Serving) })
}

// Identify adds the node's identity to a report for the catalog's leader. It also keeps invariant 3.
func (n *Node) Identify(r *layout.Report) {
	var ofData identity.ClusterID
	for _, m := range n.options.Members() {
		if id := identity.ClusterID(m.Cluster); id != "" && (ofData == "" || id == n.id.Load().Cluster) {
			ofData = id
		}
	}
	n.record(ofData)
	id := n.id.Load()
	r.Cluster = id.Cluster
	r.NodeID = id.NodeID
	r.Started = n.started
	r.Duplicate = n.duplicate.refused.Load() || n.duplicate.displaced.Load()
	if n.layout() == nil {
		r.ID = ""
		r.Version = 0
		r.Cached = nil
	}
}

// Accept checks whether the catalog's leader has admitted this node, and records the cluster id if the node has none.
// An error is the leader's reason to refuse the node; the agent then ignores the rest of the answer.
func (n *Node) Accept(a *layout.Answer) error {
	n.answered.Store(true)
	if a.Final {
		n.duplicate.refused.Store(true)
	}
	if before := n.refusal.Swap(a.Refused); a.Refused != "" {
		if before != a.Refused {
			n.options.Logger.Error("the cluster refuses this node", "reason", a.Refused)
		}
		return errors.New(a.Refused)
	}
	n.admitted.Store(true)
	if a.Layout != nil && n.id.Load().Cluster == "" {
		n.record(a.Layout.Cluster)
	}
	return nil
}

// description is what a node tells another one. docs/format/catalog.md specifies it.
type description struct {
	Node string `json:"node"`
	nodefile.Identity
	Started   int64             `json:"started,omitempty"` // as in layout.Report
	Layout    *layout.Layout    `json:"layout,omitempty"`
	Lineages  map[string]string `json:"lineages,omitempty"`  // by broker group, of the members that are not empty
	Fenced    []string          `json:"fenced,omitempty"`    // the broker groups of the members that know that they are
	Following bool              `json:"following,omitempty"` // a member has a copy of a catalog
}

func (n *Node) describe() description {
	o := &n.options
	d := description{
		Node:     o.Name,
		Identity: *n.id.Load(),
		Started:  n.started,
		Layout:   n.layout(),
		Lineages: map[string]string{},
	}
	for _, g := range n.config().Groups(o.Name) {
		if lineage, err := raftlog.StoredLineage(o.FS, path.Join(o.Dir, g.Name)); err != nil || lineage != "" { // damaged is not empty
			d.Lineages[g.Name] = lineage
		}
	}
	d.Fenced = n.fencedGroups()
	d.Following = slices.ContainsFunc(o.Members(), func(m Member) bool { return m.Following })
	return d
}

// Attach connects a member of this node. peers returns the current members of its broker group.
func (n *Node) Attach(o *broker.Options, peers func() []raftlog.Peer) {
	o.Host.Describe = func() []byte {
		text, _ := json.Marshal(n.describe()) // plain structs always encode
		return text
	}
	o.Host.AccessControl, o.Host.Invited = n.hasAccessControl, n.acceptInvitation
	o.Host.Awaited, o.Host.Creating, o.Host.Planned = n.expected, n.creating, n.planned
	for _, p := range peers() {
		if p.Name == o.Node {
			own, secrets := contact{o.Node, o.Name, p.Address}, keyring.Of(o.Raft.Secrets, o.Raft.Secret)
			o.Host.CurrentContact = func() string { return own.sign(secrets.Own()) }
		}
	}
	o.Raft.Founder = &founder{node: n, group: o.Name, peers: peers}
}

func (n *Node) hasAccessControl() bool {
	if l := n.layout(); hasID(l) {
		return l.AccessControl
	}
	return n.id.Load().AccessControl
}

// Start gets the cluster's layout before any member runs, unless the node has the data of all its members. It returns
// an error if another node runs under this name.
func (n *Node) Start(ctx context.Context) error {
	own := n.describe()
	if members := len(n.config().Groups(own.Node)); members > 0 && members == len(own.Lineages) {
		return nil
	}
	s := n.survey(ctx)
	for _, other := range s.nodes {
		if other.Node == own.Node && other.NodeID != own.NodeID {
			return fmt.Errorf("node %s is already running, with another data directory than %s; stop it first, or give this node a name of its own", own.Node, n.options.Dir)
		}
	}
	if err := n.adopt(s.layout); err != nil {
		n.options.Logger.Warn("starting without the cluster's layout", "error", err)
	}
	if s.oldRelease {
		n.reachesCatalog(ctx) // only its leader hands out the layout
	}
	return nil
}

func (n *Node) reachesCatalog(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, catalogTime)
	defer cancel()
	return n.Agent.Ask(ctx) == nil
}

// adopt caches a layout that another node has cached, if it is newer. A node whose name is mistyped stores nothing.
func (n *Node) adopt(l *layout.Layout) error {
	name := n.options.Name
	c := n.options.Config()
	if !isNewer(l, n.layout()) {
		return nil
	}
	if isKnown := l.Node(name) != nil || len(c.Join) > 0 || slices.Contains(c.Nodes(), name); !isKnown {
		return nil
	}
	if differ(l.Cluster, n.id.Load().Cluster) { // the node has learned its cluster since the survey
		return nil
	}
	n.record(l.Cluster)
	return n.Agent.Save(l)
}

// Run looks for a newer layout while the catalog does not answer, because its members may have moved. It also checks
// the node's own address, invites the nodes that have moved, keeps Restorable current, and returns when ctx ends.
func (n *Node) Run(ctx context.Context) {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { n.followFile(ctx) })
	n.checkOwnAddress(ctx)
	for wait.Sleep(ctx, searchInterval) {
		n.checkOwnAddress(ctx)
		if !n.answered.Swap(false) {
			_ = n.adopt(n.survey(ctx).layout) // the agent reports a layout that it cannot save
		}
		if n.standby.store != nil && n.isStandby() {
			n.followPromotion(ctx)
			n.lookAtBucket(ctx)
		}
	}
}

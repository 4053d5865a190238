package founding

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/raftlog"
)

// refusalTime is for how long a refusal stands without a new survey.
const refusalTime = time.Second

// founder is the raftlog.Founder of one member.
type founder struct {
	node  *Node
	group string
	peers func() []raftlog.Peer

	refusal   error
	refusedAt time.Time
}

func (f *founder) Peers() []raftlog.Peer { return f.peers() }

func (f *founder) Newest() string {
	if g := groupIn(f.node.layout(), f.group); g != nil {
		return g.Lineage
	}
	return ""
}

func groupIn(l *layout.Layout, name string) *layout.Group {
	if l == nil {
		return nil
	}
	return l.Group(name)
}

func (f *founder) Permit(ctx context.Context, peers []raftlog.Peer) (lineage string, err error) {
	if time.Since(f.refusedAt) < refusalTime {
		return "", f.refusal
	}
	if lineage, err = f.permit(ctx, peers); err != nil {
		f.refusal, f.refusedAt = err, time.Now()
	}
	if errors.Is(err, ErrStandby) {
		f.node.standby.waiting.Store(f.group, time.Now())
	} else {
		f.node.standby.waiting.Delete(f.group)
	}
	return lineage, err
}

func (f *founder) permit(ctx context.Context, peers []raftlog.Peer) (lineage string, err error) {
	n := f.node
	s := *n.survey(ctx)
	if err := errors.Join(ctx.Err(), n.adopt(s.layout)); err != nil {
		return "", err
	}

	c := n.options.Config()
	_, givenUp := n.standby.givenUp.Load(f.group)
	q := question{group: f.group, catalog: c.Brokers[0].Name, bootstrap: c.Bootstrap || givenUp}
	q.levelHeld = s.oldRelease || (c.FeatureLevelMax != 0 && c.FeatureLevelMax < layout.ReconcileLevel)
	for _, p := range peers {
		q.members = append(q.members, p.Name)
	}
	q.catalogSilent = !s.oldRelease && slices.ContainsFunc(c.Brokers[0].Peers, func(p config.Peer) bool {
		return !s.anyNode(func(d description) bool { return d.Node == p.ID || d.Lineages[q.catalog] != "" })
	})
	q.confirmed = q.group != q.catalog && (s.oldRelease || s.hasExisted(q)) && n.reachesCatalog(ctx)

	if s.layout = n.layout(); s.layout == nil && s.anyNode(func(d description) bool { return d.Cluster != "" }) {
		q.confirmed = false // a cluster with an id is about to store its layout again
	}
	isPlaced := func(g config.Broker) bool {
		return g.Name == q.group && slices.EqualFunc(g.Peers, q.members, func(p config.Peer, name string) bool { return p.ID == name })
	}
	if s.layout != nil && !slices.ContainsFunc(c.WithLayout(s.layout).Brokers, isPlaced) {
		return "", errElsewhere
	}

	q.backup = n.backupObstacle(ctx, &s, q)
	if err := s.obstacle(q); err != nil || !s.hasExisted(q) {
		return "", err
	}

	n.options.Logger.Warn("all members of the broker group have lost their data; it starts again without its messages", "brokerName", f.group)
	return identity.ParseLineage(f.Newest()).Successor(identity.Emptied, time.Now()).String(), nil
}

var errElsewhere = errors.New("the cluster's layout has the broker group on other nodes")

// question asks whether a broker group, whose members are all empty, may be bootstrapped.
type question struct {
	group, catalog string
	members        []string
	bootstrap      bool  // the setting
	confirmed      bool  // the layout comes from the catalog's leader
	levelHeld      bool  // the catalog group would stay below the feature level at which it continues from a copy
	catalogSilent  bool  // one of its peers has not answered, nor has any node that has its data
	backup         error // why the bucket forbids it, or nil
}

func (s *survey) anyNode(is func(description) bool) bool { return slices.ContainsFunc(s.nodes, is) }

// requiresLogin reports whether the nodes know that their cluster has authentication on.
func (s *survey) requiresLogin() bool {
	if s.layout != nil && s.layout.AccessControl {
		return true
	}
	return !hasID(s.layout) && s.anyNode(func(d description) bool { return d.AccessControl })
}

// catalogOrigin returns how the newest known history of the catalog group began.
func (s *survey) catalogOrigin(q question) identity.Origin {
	var newest identity.Lineage
	for _, d := range s.nodes {
		if l := identity.ParseLineage(d.Lineages[q.catalog]); l.Generation() > newest.Generation() {
			newest = l
		}
	}
	return newest.Origin()
}

// hasExisted reports whether the broker group may have run before. For the catalog group, any sign of a cluster counts.
func (s *survey) hasExisted(q question) bool {
	restored := s.anyNode(func(d description) bool {
		for _, l := range d.Lineages {
			if identity.ParseLineage(l).Generation() > 0 {
				return true
			}
		}
		return false
	})
	switch g := groupIn(s.layout, q.group); {
	case q.group == q.catalog:
		return restored || s.layout != nil || s.requiresLogin() || s.anyNode(func(d description) bool { return d.Cluster != "" || d.Following })
	case g == nil:
		return restored && s.layout == nil
	default: // a layout that was lost together with the catalog has forgotten the lineages
		return g.Lineage != "" || (g.Creation == nil && s.catalogOrigin(q) != identity.Founded)
	}
}

// obstacle returns why the broker group must not be bootstrapped now, or nil.
func (s *survey) obstacle(q question) error {
	if err := cmp.Or(s.conflict(q), q.backup); err != nil {
		return err
	}
	return s.facts(q).verdict().refusal(q.catalog, s.reserved[q.catalog])
}

// conflict returns an error if the broker group exists elsewhere, or if one of its members must not take part.
func (s *survey) conflict(q question) error {
	own := s.nodes[0]
	for _, d := range s.nodes {
		if _, has := d.Lineages[q.group]; has {
			return fmt.Errorf("node %s has data of the broker group; this member waits to be added", d.Node)
		}
		if differ(d.Cluster, own.Cluster) && slices.Contains(q.members, d.Node) {
			return fmt.Errorf("the directory of node %s belongs to cluster %s, and that of %s to cluster %s; delete the wrong one", d.Node, d.Cluster, own.Node, own.Cluster)
		}
	}
	for _, name := range q.members {
		switch {
		case slices.Contains(s.silent, name):
			return fmt.Errorf("node %s has not said whether it knows a cluster", name)
		case s.layout != nil && s.layout.Node(name) != nil && !s.layout.Has(name):
			return fmt.Errorf("node %s was removed from the cluster; see raftmq node add", name)
		}
	}
	if g := groupIn(s.layout, q.group); g != nil && g.Lineage != "" && !g.RunsOn(own.Node) {
		return errElsewhere
	}
	if nameServer := s.registered[q.group]; nameServer != "" {
		return fmt.Errorf("NameServer %s lists a running broker group of this name; this member waits to be added", nameServer)
	}
	return nil
}

// facts classifies the survey for one question.
func (s *survey) facts(q question) facts {
	hadCluster := s.hasExisted(question{group: q.catalog, catalog: q.catalog})
	hasData := s.anyNode(func(d description) bool { return len(d.Lineages) > 0 })
	f := facts{
		remembered:    !hadCluster && s.reserved[q.catalog] != "" && s.registered[q.catalog] == "",
		allLost:       hadCluster && !hasData,
		existed:       s.hasExisted(q),
		isCatalog:     q.group == q.catalog,
		hasLayout:     s.layout != nil,
		requiresLogin: s.requiresLogin(),
		bootstrap:     q.bootstrap,
		levelHeld:     q.levelHeld,
		catalogSilent: q.catalogSilent,
		confirmed:     q.confirmed || s.catalogOrigin(q) == identity.Emptied, // an emptied catalog waits for the others
	}
	if s.oldRelease { // a member of release 0.7 runs, and has data that the survey cannot see
		f.remembered = false
		f.allLost = f.allLost && f.isCatalog
	}
	return f
}

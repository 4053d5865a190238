package legacy

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/internal/remedy"
)

func notReady(format string, args ...any) error {
	return &layout.NotReadyError{Reason: fmt.Sprintf(format, args...)}
}

// OnDemand is the layout of a cluster in which the first command that changes something stores it. Until then the
// cluster file describes it.
type OnDemand struct {
	Epoch      string         // the epoch of the catalog; "" if there is no valid one
	Stored     *layout.Layout // or nil
	Own        *layout.Report // the report of the catalog's leader
	Observed   *layout.Observed
	HadCatalog bool

	Found func() (epoch string, err error)
	Store func(epoch string, l *layout.Layout) error
}

// Advance takes the next steps of the moves in a stored layout.
func (d OnDemand) Advance() error {
	if err := CheckNotBehind(d.Stored, slices.Collect(maps.Values(d.Observed.Reports))...); err != nil || d.Stored == nil {
		return err
	}
	if next := layout.Advance(d.Stored, d.Observed); next != nil {
		return d.Store(d.Epoch, next)
	}
	return nil
}

// Execute returns the status after a command. It founds a catalog if it has to store the first layout.
func (d OnDemand) Execute(command *layout.Command, dryRun bool) (*layout.Status, error) {
	l, store, err := d.apply(command)
	if err == nil && store && !dryRun {
		if d.Epoch == "" {
			d.Epoch, err = d.Found()
		}
		if err == nil {
			err = d.Store(d.Epoch, l)
		}
	}
	if err != nil {
		return nil, err
	}
	return layout.Describe(l, d.Observed), nil
}

// apply returns the layout after a command, and whether the catalog must store it.
func (d OnDemand) apply(command *layout.Command) (l *layout.Layout, store bool, err error) {
	if err := CheckNotBehind(d.Stored, slices.Collect(maps.Values(d.Observed.Reports))...); err != nil {
		return nil, false, notReady("%s", err) // a write with an unknown outcome may just have been applied
	}
	own := *d.Own
	if d.Stored == nil {
		if own.Cached, err = newestLayout(d.Own, d.Observed); err != nil {
			return nil, false, err
		}
	}

	l, unverified := currentLayout(d.Stored, &own)
	switch {
	case !d.Observed.HasHeardAll(l) && (command.IsZero() || d.Stored == nil):
		return nil, false, layout.ErrUnheard
	case command.IsZero():
		return l, false, nil
	case d.Epoch == "" && (len(l.Groups) > 1 || d.HadCatalog):
		return nil, false, notReady("the cluster has no valid catalog; run raftmq cluster adopt")
	}
	if err := verifyLayout(l, unverified, d.Observed); err != nil {
		if d.Stored == nil || !command.Cancel {
			return nil, false, err
		}
		l = d.Stored // without what the cluster file adds, which is not verified
	}

	next, err := layout.Apply(l, command, d.Observed)
	l = cmp.Or(next, l)
	if d.Stored == nil {
		l.ID = rand.Text()
	}
	return l, next != nil || (d.Stored == nil && own.Cached != nil), err // an adoption may have dropped the layout
}

// currentLayout returns the layout that commands start from: the stored one, or else the cached one of the reporting
// node, merged with that node's cluster file. unverified are the broker groups whose members the stored layout does not
// vouch for.
func currentLayout(stored *layout.Layout, own *layout.Report) (l *layout.Layout, unverified []string) {
	l = cmp.Or(stored, own.Cached, &layout.Layout{}).Clone()
	unverified = l.Merge(own.File)
	if stored == nil {
		unverified = nil
		for _, g := range l.Groups {
			unverified = append(unverified, g.Name)
		}
	}
	if at := slices.IndexFunc(l.Groups, func(g layout.Group) bool { return g.Name == own.File.Groups[0].Name }); at > 0 { // the catalog has moved
		l.Groups[0], l.Groups[at] = l.Groups[at], l.Groups[0]
	}
	return l, unverified
}

// newestLayout returns the newest layout that a running node has cached, or nil. It replaces the one that an adoption
// has dropped: the catalog's leader, whose report is own, may have missed changes. Only the nodes that the leader knows
// count.
func newestLayout(own *layout.Report, o *layout.Observed) (*layout.Layout, error) {
	known, _ := currentLayout(nil, own)
	newest := own
	for _, n := range known.Nodes {
		if r := o.Reports[n.Name]; r != nil && r.Version > newest.Version {
			newest = r
		}
	}
	if newest.ID != "" && newest.Cached == nil {
		return nil, notReady("node %s has not sent its copy of the layout yet", newest.Node)
	}
	return newest.Cached, nil
}

// CheckNotBehind returns an error if a node has a later version of the stored layout l. Changing l would then give one
// version two meanings.
func CheckNotBehind(l *layout.Layout, reports ...*layout.Report) error {
	for _, r := range reports {
		if l != nil && r.ID == l.ID && r.Version > l.Version {
			return fmt.Errorf("the catalog has lost changes of the layout that node %s has; %s", r.Node,
				remedy.Advise("take a backup, recover the catalog group, and then run raftmq cluster adopt", remedy.Recover))
		}
	}
	return nil
}

// verifyLayout checks that the layout has all broker groups of the cluster, and that the unverified ones have the
// members that it lists.
func verifyLayout(l *layout.Layout, unverified []string, o *layout.Observed) error {
	for _, name := range slices.Sorted(maps.Keys(o.Retired)) {
		if l.Group(name) == nil && !o.Retired[name] {
			return fmt.Errorf("broker group %s is missing from the cluster file of the catalog group's leader; give all nodes the same file and reload it", name)
		}
	}
	for _, name := range unverified {
		g := l.Group(name)
		if g.Retired || o.Retired[name] {
			continue
		}
		if _, follows := o.Retired[name]; !follows && len(l.Groups) > 1 {
			return notReady("broker group %s does not follow the cluster catalog; run raftmq cluster adopt", name)
		}
		if err := o.CheckVoters(g, l.Version == 0); err != nil {
			return err
		}
	}
	return nil
}

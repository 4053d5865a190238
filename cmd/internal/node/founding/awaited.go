package founding

import (
	"path"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/nodes/layout"
	"github.com/raftmq/raftmq/raftlog"
)

// A restored broker group that the cluster file lacks gets its members from the catalog group, which serves by then.
// Until they run, only the node with the restored directory can tell tools that the cluster is incomplete.

// findRestored awaits the broker groups that were restored here and have not started since.
func (n *Node) findRestored() {
	o := n.options
	names, _ := o.FS.List(o.Dir) // an empty node has no directory
	for _, name := range names {
		if !strings.Contains(name, ".") && raftlog.RestoreNote(raftlog.Options{FS: o.FS, Dir: path.Join(o.Dir, name)}) != "" {
			n.await(name)
		}
	}
}

func (n *Node) await(group string) {
	if !slices.ContainsFunc(n.options.Config().Brokers, func(g config.Broker) bool { return g.Name == group }) {
		n.awaited.Store(group, true)
	}
}

// Awaited returns the restored broker groups that begin on this node although its cluster file lacks them, sorted. It
// leaves out those that have moved away.
func (n *Node) Awaited() (groups []string) {
	for name := range n.awaited.Range {
		if g := groupIn(n.layout(), name.(string)); g == nil || g.RunsOn(n.options.Name) {
			groups = append(groups, name.(string))
		}
	}
	slices.Sort(groups)
	return groups
}

// roster is the result of layout.Layout.Roster, and the broker groups of the cluster file that it lacks.
type roster struct {
	layout, file      *layout.Layout // from which it was made
	serving, creating []string
	planned           []string
}

// roster returns the broker groups of the catalog. The members ask for them at every heartbeat.
func (n *Node) roster() *roster {
	l, file := n.layout(), n.edited.Load().layout
	r := n.lastRoster.Load()
	if r == nil || r.layout != l || r.file != file {
		r = (&roster{layout: l, file: file})
		if l != nil {
			r.serving, r.creating = l.Roster(file)
		}
		for _, g := range file.Groups {
			known := groupIn(l, g.Name)
			isRetired := known != nil && known.Retired
			if !isRetired && !slices.Contains(r.serving, g.Name) && !slices.Contains(r.creating, g.Name) {
				r.planned = append(r.planned, g.Name)
			}
		}
		n.lastRoster.Store(r)
	}
	return r
}

// expected returns the broker groups that the NameServers must expect, sorted.
func (n *Node) expected() []string {
	groups := append(n.Awaited(), n.roster().serving...)
	slices.Sort(groups)
	return slices.Compact(groups)
}

func (n *Node) creating() []string { return n.roster().creating }

func (n *Node) planned() []string { return n.roster().planned }

package upgrade

import (
	"cmp"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/raftmq/raftmq/cmd/internal/command"
)

// step is what an upgrade does to one node, and has done.
type step struct {
	Node   string   `json:"node"`
	Groups []string `json:"groups"`
	Leads  []string `json:"leads"`
	Action string   `json:"action"` // restart, start, leave
	Before string   `json:"before"` // the version that runs, "" if the node does not answer
	After  string   `json:"after,omitempty"`
	TookMS int64    `json:"took_ms,omitempty"`

	planned *node
}

// runs reports whether a version is the wanted one, which may be given without the commit.
func runs(version, wanted string) bool {
	release, _, _ := strings.Cut(version, "+")
	return version == wanted || release == wanted
}

// newest is the version that an upgrade leads to when nobody says it: "" while all nodes run the same one, else the
// newest release of those that run.
func newest(all []*node) (string, error) {
	var versions []string
	for _, n := range all {
		if n.answers() && !slices.Contains(versions, n.version) {
			versions = append(versions, n.version)
		}
	}
	if len(versions) < 2 {
		return "", nil
	}
	slices.SortFunc(versions, func(a, b string) int { return semver.Compare("v"+b, "v"+a) })
	if semver.Compare("v"+versions[0], "v"+versions[1]) == 0 {
		return "", command.Usagef("the nodes run %s; specify the new version with --to", strings.Join(versions, " and "))
	}
	return versions[0], nil
}

// order has the nodes that do not answer first, then those that an earlier run has drained, the followers, and last
// those that lead: so each group has one election.
func order(all []*node) []*node {
	rank := func(n *node) int {
		switch {
		case !n.answers():
			return 0
		case n.drained:
			return 1
		case len(n.leads) == 0:
			return 2
		}
		return 3
	}
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b *node) int { return cmp.Compare(rank(a), rank(b)) })
	return all
}

// plan returns the steps of an upgrade, in order. Nodes that run the wanted version are left alone.
func plan(all []*node, wanted string) (steps []*step) {
	for _, n := range order(all) {
		s := &step{
			Node:    n.name,
			Groups:  n.groups,
			Leads:   append([]string{}, n.leads...),
			Action:  "restart",
			Before:  n.version,
			planned: n,
		}
		switch {
		case !n.answers():
			s.Action = "start"
		case wanted != "" && runs(n.version, wanted):
			s.Action = "leave"
		}
		steps = append(steps, s)
	}
	return steps
}

func planTable(steps []*step) [][]string {
	rows := [][]string{{"NODE", "GROUPS", "LEADS", "RUNS", "ACTION"}}
	for _, s := range steps {
		action := map[string]string{"restart": "drain and restart", "start": "start (not responding)", "leave": "none (already upgraded)"}[s.Action]
		rows = append(rows, []string{s.Node, command.OrDash(strings.Join(s.Groups, ",")), command.OrDash(strings.Join(s.Leads, ",")),
			command.OrDash(s.Before), action})
	}
	return rows
}

package namesrv

import (
	"slices"
	"strings"
	"unique"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// roster is the list of a cluster's broker groups, as a member has registered it. Its members share the texts.
type roster struct {
	serving, creating, planned unique.Handle[string] // names, separated by commas; zero for none
}

// rosterMax limits the names that count in one list, and with that the work that a registration can cause.
const rosterMax = 4000

func rosterOf(ext protocol.Fields) roster {
	list := func(field string) (names unique.Handle[string]) {
		if text, _ := ext.Get(field); text != "" {
			names = unique.Make(strings.Clone(text))
		}
		return names
	}
	return roster{list(topicattr.AwaitedField), list(protocol.CreatingGroupsField), list(protocol.PlannedGroupsField)}
}

// namesIn returns the names in one list of a roster.
func namesIn(list unique.Handle[string]) []string {
	if list == (unique.Handle[string]{}) {
		return nil
	}
	return slices.DeleteFunc(strings.SplitN(list.Value(), ",", rosterMax), func(name string) bool { return !isGroupName(name) })
}

// groupFields returns what the answer to request 106 says about the broker groups that its body lacks or cannot
// describe.
func (o *Options) groupFields(t *table) (ext protocol.Fields) {
	add := func(field string, groups []string) {
		slices.Sort(groups)
		if groups = slices.DeleteFunc(slices.Compact(groups), func(name string) bool { return t.retired[name] }); len(groups) > 0 {
			ext = ext.Set(field, strings.Join(groups, ";"))
		}
	}
	add(protocol.AbsentGroupsField, append(o.absent(t), t.unregistered(func(r roster) unique.Handle[string] { return r.serving })...))
	add(protocol.UnroutedGroupsField, t.unrouted())
	add(protocol.CreatingGroupsField, t.unregistered(func(r roster) unique.Handle[string] { return r.creating }))
	if retired := t.retiredList(); retired != "" {
		ext = ext.Set(topicattr.RetiredField, retired)
	}
	return ext
}

// unregistered returns CLUSTER/NAME of the broker groups that have no members here, and are in one list of any roster.
func (t *table) unregistered(list func(roster) unique.Handle[string]) (groups []string) {
	type source struct {
		cluster string
		names   unique.Handle[string]
	}
	seen := map[source]bool{}
	for _, g := range t.live("") {
		for _, m := range g.members {
			from := source{g.cluster, list(m.roster)}
			if seen[from] {
				continue
			}
			seen[from] = true
			for _, name := range namesIn(from.names) {
				if !t.hasMembers(name) && len(groups) < rosterMax {
					groups = append(groups, g.cluster+"/"+name)
				}
			}
		}
	}
	return groups
}

func isGroupName(name string) bool { return validName(name) && !strings.ContainsAny(name, ",;") }

func (t *table) hasMembers(group string) bool {
	g := t.groups[group]
	return g != nil && len(g.members) > 0
}

// absent returns the broker groups without members that the NameServer expects by itself, as it must where no member
// has a roster: the configured ones, and every other Raft group that the table remembers, unless it was removed from
// the configuration.
func (o *Options) absent(t *table) (groups []string) {
	configured := o.Groups
	if o.CurrentGroups != nil {
		configured = o.CurrentGroups()
	}
	for _, name := range configured {
		if !t.hasMembers(name) {
			groups = append(groups, o.Cluster+"/"+name)
		}
	}
	for _, name := range t.names {
		if g := t.groups[name]; len(g.members) == 0 && g.size > 0 && !slices.Contains(configured, name) && !slices.Contains(o.Groups, name) {
			groups = append(groups, g.cluster+"/"+name)
		}
	}
	return groups
}

// unrouted returns the broker groups of which only followers have registered.
func (t *table) unrouted() (groups []string) {
	for _, g := range t.live("") {
		if g.tableTerm < 0 && g.byID(0) == nil {
			groups = append(groups, g.cluster+"/"+g.name)
		}
	}
	return groups
}

package catalog

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/consumequeue"
)

func queueKey(t *state.Topic) consumequeue.Key { return consumequeue.Key{Topic: t.ID} }

// checker remembers the cluster-wide records that any member had at each revision.
type checker struct{ atRevision map[string]string }

// describe lists the records of a table that pass a filter, in order.
func describe(table state.CatalogTable, keep func(*state.CatalogRecord) bool) string {
	var lines []string
	for _, rec := range table.Records("") {
		if keep(rec) {
			lines = append(lines, fmt.Sprintln(*rec))
		}
	}
	slices.Sort(lines)
	return strings.Join(lines, "")
}

// tablesMatchCopy returns how the tables of a member differ from its copy of the catalog (invariant 1), or "".
func tablesMatchCopy(s *state.State, group string) string {
	texts := map[string]map[string]string{"access": {}, "setting": {}}
	for _, rec := range s.CatalogCopy().Records("") {
		if rec.Scope != "" && rec.Scope != group {
			continue
		}
		var held any
		switch rec.Kind {
		case "access", "setting":
			texts[rec.Kind][rec.Name] = rec.Value
			continue
		case "topic":
			if t := s.Topic(rec.Name); t != nil && strings.Contains(rec.Value, "placement.pending") {
				continue // the broker group keeps the queues that its own first message chose
			} else if t != nil {
				withoutID := *t
				withoutID.ID, held = 0, &withoutID
			}
		case "consumerGroup":
			held = s.Group(rec.Name)
		default:
			continue
		}
		if value, _ := json.Marshal(held); string(value) != rec.Value {
			return fmt.Sprintf("%s %s is %s, but %s in the copy", rec.Kind, rec.Name, value, rec.Value)
		}
	}
	if !maps.Equal(texts["access"], s.Access().Texts) || !maps.Equal(texts["setting"], s.Settings()) {
		return fmt.Sprintf("it has %v and %v, but the copy %v", s.Access().Texts, s.Settings(), texts)
	}
	return ""
}

// checkInvariants checks every running member. It holds at any moment at which the cluster is quiet, if no sync takes more than one entry.
func (c *cluster) checkInvariants() {
	c.t.Helper()
	if c.checker.atRevision == nil {
		c.checker.atRevision = map[string]string{}
	}
	for i, g := range c.groups {
		for _, m := range g.members {
			if m.broker == nil || m.broker.State() == nil {
				continue
			}
			s, status := m.broker.State(), m.broker.Status()
			p := s.CatalogCopy().Position()
			if p.Revision == 0 {
				if i > 0 && status.NameServers[nameServer] == "ok" {
					c.t.Fatalf("invariant 5: %s of %s is registered before its first sync", m.name, g.name)
				}
				continue
			}
			if why := tablesMatchCopy(s, g.name); why != "" {
				c.t.Fatalf("invariant 1: %s of %s at revision %d: %s", m.name, g.name, p.Revision, why)
			}
			key, shared := fmt.Sprint(p.Epoch, p.Revision), describe(s.CatalogCopy(), func(rec *state.CatalogRecord) bool { return rec.Scope == "" })
			if other, seen := c.checker.atRevision[key]; seen && other != shared {
				c.t.Fatalf("invariant 1: at revision %d, %s of %s has\n%sbut another member had\n%s", p.Revision, m.name, g.name, shared, other)
			}
			c.checker.atRevision[key] = shared
		}
	}
}

// converge waits until every running member has the catalog's current records in its copy and in its tables.
func (c *cluster) converge() {
	c.t.Helper()
	c.until(func() string {
		catalog := c.groups[0].state().Catalog()
		want := catalog.Position()
		for _, g := range c.groups {
			for _, m := range g.members {
				if m.broker == nil {
					continue
				}
				s := m.broker.State()
				if s == nil {
					return m.name + " of " + g.name + " has not recovered"
				}
				if p := s.CatalogCopy().Position(); want.Epoch == "" || p.Epoch != want.Epoch || p.Revision != want.Revision {
					return fmt.Sprintf("%s of %s is at %+v, the catalog at %+v; %+v", m.name, g.name, p, want, g.status())
				}
				full := min(s.FeatureLevel(), c.groups[0].state().FeatureLevel()) >= state.LevelSafeguards
				mine := describe(catalog, func(rec *state.CatalogRecord) bool { return full || rec.Scope == "" || rec.Scope == g.name })
				if copied := describe(s.CatalogCopy(), func(rec *state.CatalogRecord) bool { return rec.Scope != "/" }); copied != mine {
					return fmt.Sprintf("invariant 1: %s of %s has copied\n%.2000sbut the catalog has\n%.2000s", m.name, g.name, copied, mine)
				}
				if why := tablesMatchCopy(s, g.name); why != "" {
					return fmt.Sprintf("invariant 1: %s of %s: %s", m.name, g.name, why)
				}
			}
		}
		return ""
	})
}

func (g *group) hasUser(name string) bool { return g.state().Access().Texts["User:"+name] != "" }

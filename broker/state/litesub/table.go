package litesub

import (
	"iter"
	"maps"
	"slices"
)

// SubscriptionsMax bounds the subscriptions of a broker group, evicted ones included. It is part of the format.
const SubscriptionsMax = 4_000_000

// Client identifies a member of a consumer group.
type Client struct{ Group, ID string }

// Table holds the subscriptions of all clients.
type Table struct {
	groups  map[string]*group
	count   int // the number of subscribed and evicted lite topics
	limit   int
	changed map[Client]struct{} // since the last call of ChangedRecords
}

// group holds the subscriptions of one consumer group. Nearly all lite topics have one subscriber, which then costs one
// map entry.
type group struct {
	clients map[string]*client
	sole    map[string]*client              // by lite topic, for those with exactly one subscriber
	several map[string]map[*client]struct{} // by lite topic, for those with more
}

// client has at least one subscribed or evicted lite topic. Both lists are sorted.
type client struct {
	id                  string
	subscribed, evicted []string
}

// New returns an empty table.
func New() *Table {
	return &Table{groups: map[string]*group{}, limit: SubscriptionsMax, changed: map[Client]struct{}{}}
}

// Change changes the subscriptions of one client. Add and Remove are sorted, have no duplicates, and have no name in
// common.
type Change struct {
	Client
	Add, Remove []string
	RemoveAll   bool // the client is gone; Add and Remove are empty
	// Exclusive says that the lite topics in Add may have only one subscriber. If one has another, TakeOver says which of
	// the two is evicted: the other, or else this client.
	Exclusive, TakeOver bool
	Quota               int // the most lite topics that the client may be subscribed to
}

// IsEmpty reports whether c would change nothing.
func (c *Change) IsEmpty() bool { return len(c.Add)+len(c.Remove) == 0 && !c.RemoveAll }

// Outcome is the result of a Change.
type Outcome struct {
	OverQuota, TableFull bool // the change was refused
	Added, Removed       []string
	Evictions            []Eviction
}

// Eviction says that a client has lost a lite topic to another client of its consumer group.
type Eviction struct{ ClientID, LiteTopic string }

// Apply makes a change.
func (t *Table) Apply(c *Change) (o Outcome) {
	g, cl := t.groups[c.Group], t.client(c.Client)
	remove := c.Remove
	if c.RemoveAll {
		remove = merged(cl.subscribed, cl.evicted)
	}

	isAvailable := func(name string) bool {
		return !has(cl.evicted, name) && (!c.Exclusive || g.subscriberCount(name) == 0)
	}
	var refused []string
	for _, name := range c.Add {
		switch {
		case has(cl.subscribed, name):
		case c.TakeOver || isAvailable(name):
			o.Added = append(o.Added, name)
		default:
			refused = append(refused, name)
		}
	}

	o.Removed = common(remove, cl.subscribed)
	subscribed := merged(without(cl.subscribed, remove), o.Added)
	evicted := merged(without(without(cl.evicted, remove), o.Added), refused)
	growth := len(subscribed) + len(evicted) - len(cl.subscribed) - len(cl.evicted)
	switch {
	case len(subscribed) > max(c.Quota, len(cl.subscribed)):
		return Outcome{OverQuota: true}
	case growth > 0 && t.count+growth > t.limit:
		return Outcome{TableFull: true}
	}

	g = t.ensure(c.Group, cl)
	for _, name := range o.Removed {
		g.unlink(name, cl)
	}
	if c.Exclusive && c.TakeOver {
		o.Evictions = t.evictOthers(c, g, cl)
	}
	for _, name := range o.Added {
		g.link(name, cl)
	}

	cl.subscribed = subscribed
	cl.evicted = evicted
	t.count += growth
	t.changed[c.Client] = struct{}{}
	if len(subscribed)+len(evicted) == 0 {
		delete(g.clients, cl.id)
		if len(g.clients) == 0 {
			delete(t.groups, c.Group)
		}
	}
	return o
}

// evictOthers takes the lite topics that c adds from all their subscribers except keep.
func (t *Table) evictOthers(c *Change, g *group, keep *client) (all []Eviction) {
	lost := map[*client][]string{}
	for _, name := range c.Add {
		for _, other := range slices.Collect(g.subscribers(name)) {
			if other != keep {
				g.unlink(name, other)
				lost[other], all = append(lost[other], name), append(all, Eviction{other.id, name})
			}
		}
	}
	for other, names := range lost {
		other.subscribed, other.evicted = without(other.subscribed, names), merged(other.evicted, names)
		t.changed[Client{c.Group, other.id}] = struct{}{}
	}
	return all
}

// client returns the entry of c, or an empty one that is not in the table.
func (t *Table) client(c Client) *client {
	if g := t.groups[c.Group]; g != nil && g.clients[c.ID] != nil {
		return g.clients[c.ID]
	}
	return &client{id: c.ID}
}

// ensure puts cl into the table and returns its consumer group.
func (t *Table) ensure(name string, cl *client) *group {
	g := t.groups[name]
	if g == nil {
		g = &group{clients: map[string]*client{}, sole: map[string]*client{}, several: map[string]map[*client]struct{}{}}
		t.groups[name] = g
	}
	g.clients[cl.id] = cl
	return g
}

func (g *group) link(name string, cl *client) {
	switch first := g.sole[name]; {
	case first != nil:
		delete(g.sole, name)
		g.several[name] = map[*client]struct{}{first: {}, cl: {}}
	case g.several[name] != nil:
		g.several[name][cl] = struct{}{}
	default:
		g.sole[name] = cl
	}
}

func (g *group) unlink(name string, cl *client) {
	all := g.several[name]
	delete(g.sole, name)
	delete(all, cl)
	if len(all) == 1 {
		delete(g.several, name)
		for last := range all {
			g.sole[name] = last
		}
	}
}

// subscribers yields the subscribers of a lite topic in no order. g may be nil.
func (g *group) subscribers(name string) iter.Seq[*client] {
	return func(yield func(*client) bool) {
		switch {
		case g == nil:
		case g.sole[name] != nil:
			yield(g.sole[name])
		default:
			maps.Keys(g.several[name])(yield)
		}
	}
}

// subscriberCount may be called on nil.
func (g *group) subscriberCount(name string) int {
	switch {
	case g == nil:
		return 0
	case g.sole[name] != nil:
		return 1
	}
	return len(g.several[name])
}

func has(sorted []string, name string) bool {
	_, found := slices.BinarySearch(sorted, name)
	return found
}

// merged returns the union of two sorted lists. The result may share the memory of a, so lists are never changed in
// place.
func merged(a, b []string) []string {
	if len(b) == 0 {
		return a
	}
	all := make([]string, 0, len(a)+len(b))
	for _, name := range b {
		at, found := slices.BinarySearch(a, name)
		all, a = append(all, a[:at]...), a[at:]
		if !found {
			all = append(all, name)
		}
	}
	return append(all, a...)
}

// without returns the names of a that b lacks. Both are sorted. The result may share the memory of a.
func without(a, b []string) (rest []string) {
	if len(b) == 0 {
		return a
	}
	for _, name := range b {
		at, found := slices.BinarySearch(a, name)
		rest, a = append(rest, a[:at]...), a[at:]
		if found {
			a = a[1:]
		}
	}
	return append(rest, a...)
}

// common returns the names of a that the sorted list b has too.
func common(a, b []string) []string {
	return slices.DeleteFunc(slices.Clone(a), func(name string) bool { return !has(b, name) })
}

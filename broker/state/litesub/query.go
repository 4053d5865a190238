package litesub

import "slices"

// Plan removes from c what the table says already, so that a change that is not needed becomes empty. If complete is
// set, c.Add is all that the client wants, and Plan puts its other lite topics into c.Remove.
func (t *Table) Plan(c *Change, complete bool) {
	g, cl := t.groups[c.Group], t.client(c.Client)
	c.RemoveAll = c.RemoveAll && len(cl.subscribed)+len(cl.evicted) > 0
	if complete {
		c.Remove = merged(without(cl.subscribed, c.Add), without(cl.evicted, c.Add))
	}
	c.Remove = merged(common(c.Remove, cl.subscribed), common(c.Remove, cl.evicted))
	c.Add = slices.DeleteFunc(slices.Clone(c.Add), func(name string) bool {
		if c.TakeOver {
			return has(cl.subscribed, name) && (!c.Exclusive || g.subscriberCount(name) == 1)
		}
		return has(cl.subscribed, name) || has(cl.evicted, name)
	})
}

// IsSubscribed reports whether a client receives a lite topic.
func (t *Table) IsSubscribed(c Client, liteTopic string) bool {
	return has(t.client(c).subscribed, liteTopic)
}

// IsEvicted reports whether a client has lost a lite topic to another, and has not dropped it since.
func (t *Table) IsEvicted(c Client, liteTopic string) bool {
	return has(t.client(c).evicted, liteTopic)
}

// Of returns the lite topics that a client receives, and those that it has lost. Both lists are sorted. They stay
// valid, but must not be changed.
func (t *Table) Of(c Client) (subscribed, evicted []string) {
	cl := t.client(c)
	return cl.subscribed, cl.evicted
}

// SoleSubscriber returns how many clients of a consumer group receive a lite topic, and the id of the client if that is
// one.
func (t *Table) SoleSubscriber(group, liteTopic string) (clientID string, count int) {
	g := t.groups[group]
	if count = g.subscriberCount(liteTopic); count == 1 {
		clientID = g.sole[liteTopic].id
	}
	return clientID, count
}

// Subscribers returns the sorted ids of the clients of a consumer group that receive a lite topic.
func (t *Table) Subscribers(group, liteTopic string) (clientIDs []string) {
	for cl := range t.groups[group].subscribers(liteTopic) {
		clientIDs = append(clientIDs, cl.id)
	}
	slices.Sort(clientIDs)
	return clientIDs
}

// Clients returns all clients in no order.
func (t *Table) Clients() (all []Client) {
	for name, g := range t.groups {
		for id := range g.clients {
			all = append(all, Client{name, id})
		}
	}
	return all
}

// Count returns the number of subscriptions, evicted ones included.
func (t *Table) Count() int { return t.count }

// CountByGroup divides [Table.Count] among the consumer groups.
func (t *Table) CountByGroup() map[string]int {
	counts := make(map[string]int, len(t.groups))
	for name, g := range t.groups {
		for _, cl := range g.clients {
			counts[name] += len(cl.subscribed) + len(cl.evicted)
		}
	}
	return counts
}

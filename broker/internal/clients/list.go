package clients

import (
	"maps"
	"slices"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// Info describes one client with all its connections. The fields are those of broker.Client.
type Info struct {
	ID        string
	Address   string
	Language  string
	Version   string
	Here      bool
	Producers []string
	Consumers []string
	User      string
	TLS       *bool
}

// List returns the clients of a consumer group, or all clients if group is "", sorted by id. A client with several
// connections is listed once.
func (c *Registry) List(group string) []Info {
	c.mu.Lock()
	defer c.mu.Unlock()
	byID := map[string]*Info{}
	for conn, of := range c.groups {
		if group != "" && !of.consumers.has(group) {
			continue
		}
		ch := c.clientLocked(conn)
		if ch == nil {
			continue
		}

		one := byID[ch.ClientID]
		if one == nil {
			one = &Info{
				ID:       ch.ClientID,
				Address:  ch.Conn.RemoteAddr().String(),
				Language: ch.Language.String(),
				Version:  protocol.VersionName(ch.Version),
			}
			byID[ch.ClientID] = one
		}

		if one.User == "" && ch.Account != nil {
			one.User = ch.Account.Name
		}
		if ch.Transport != TransportUnknown && (one.TLS == nil || *one.TLS) {
			encrypted := ch.Transport == TransportTLS
			one.TLS = &encrypted
		}
		one.Here = one.Here || !ch.IsRemote()
		one.Producers = union(one.Producers, of.producers)
		one.Consumers = union(one.Consumers, of.consumers)
	}

	all := make([]Info, 0, len(byID))
	for _, id := range slices.Sorted(maps.Keys(byID)) {
		all = append(all, *byID[id])
	}
	return all
}

func union(names, more nameSet) nameSet {
	for _, name := range more {
		if at, known := slices.BinarySearch(names, name); !known {
			names = slices.Insert(names, at, name)
		}
	}
	return names
}

// Count returns the number of clients in a consumer group, and whether the group is broadcasting.
func (c Consumers) Count(group string) (count int, broadcasts bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return 0, false
	}
	return len(g.clients), g.broadcasts()
}

// AreFull reports whether a consumer group has clients, and each is a gRPC push consumer that holds as many slow jobs
// as it may. One connection of a client is enough to say so.
func (c Consumers) AreFull(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return false
	}
	for _, connections := range g.clients {
		if !slices.ContainsFunc(connections, func(ch *Client) bool { return ch.IsFull }) {
			return false
		}
	}
	return len(g.clients) > 0
}

// Has reports whether anything is known of the clients of a consumer group.
func (c Consumers) Has(group string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.consumers[group] != nil
}

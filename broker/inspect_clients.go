package broker

import (
	"maps"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// Client is a connected client as the members of the group know it.
type Client struct {
	ID        string   `json:"id"`
	Address   string   `json:"address"`
	Language  string   `json:"language"`
	Version   string   `json:"version"`
	Here      bool     `json:"here"` // it is connected to this member
	Producers []string `json:"producer_groups,omitempty"`
	Consumers []string `json:"consumer_groups,omitempty"`
}

// Clients are all that send heartbeats to any member, by id.
func (i *Inspector) Clients() []Client { return i.clients.list("") }

// list are the clients of a consumer group, or all for "". One with several connections is listed once.
func (c *clients) list(group string) []Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	byID := map[string]*Client{}
	for conn, of := range c.groups {
		if group != "" && !of.consumers.has(group) {
			continue
		}
		ch := c.channelLocked(conn)
		if ch == nil {
			continue
		}
		one := byID[ch.clientID]
		if one == nil {
			one = &Client{ID: ch.clientID, Address: ch.conn.RemoteAddr().String(), Language: ch.language.String(), Version: protocol.VersionName(ch.version)}
			byID[ch.clientID] = one
		}
		one.Here = one.Here || !ch.isFar()
		one.Producers = union(one.Producers, of.producers)
		one.Consumers = union(one.Consumers, of.consumers)
	}
	all := make([]Client, 0, len(byID))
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

// present is how many clients a consumer group has, and whether each of them gets every message.
func (c *clients) present(group string) (count int, broadcasts bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g := c.consumers[group]
	if g == nil {
		return 0, false
	}
	return len(g.clients), g.broadcasts()
}

// subscriptionsTo are the subscriptions of a consumer group, by topic.
func (c *clients) subscriptionsTo(group string) []Subscription {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := []Subscription{}
	if g := c.consumers[group]; g != nil {
		for _, s := range g.subscriptions {
			all = append(all, s.shown())
		}
	}
	slices.SortFunc(all, func(a, b Subscription) int { return strings.Compare(a.Topic, b.Topic) })
	return all
}

func (s *subscription) shown() Subscription {
	shown := Subscription{Topic: s.data.Topic, Filter: s.data.SubString, Type: expressionTag}
	if !isTagExpression(s.data.ExpressionType) {
		shown.Type = s.data.ExpressionType
	}
	if s.wrong != nil {
		shown.Wrong = s.wrong.Error()
	}
	return shown
}

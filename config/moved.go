package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// moved is what a Config with a layout was made of.
type moved struct {
	file   Config
	nodes  []string // those whose addresses come from the file
	layout *layout.Layout
}

// cachedLayout returns the layout that the node has cached, or else the newest one in the data directory. It returns
// nil if the cluster has never been changed with raftmq node add or the like, or if this machine has no node that the
// user may read. owner is the node that has cached it.
func (l *loader) cachedLayout(c *Config) (newest *layout.Layout, owner string) {
	if l.source.File == "" || len(c.Brokers) == 0 {
		return nil, ""
	}
	nodes := []string{c.Node}
	if c.Node == "" {
		entries, _ := os.ReadDir(c.DataDir) // there may be none yet
		nodes = nil
		for _, e := range entries {
			nodes = append(nodes, e.Name())
		}
	}

	for _, node := range nodes {
		name := filepath.Join(c.NodeDir(node), layout.FileName)
		if _, err := os.Stat(name); err != nil {
			continue
		}
		text, err := os.ReadFile(name)
		var cached *layout.Layout
		if err == nil {
			cached, err = layout.Decode(text)
		}

		switch {
		case errors.Is(err, fs.ErrPermission):
		case err != nil:
			l.problems = append(l.problems, Problem{
				Origin:  name,
				Message: "the cached layout cannot be read: " + err.Error(),
				Hint:    "delete the file; the node gets it again from the cluster",
			})
		case c.Node == "" && !slices.ContainsFunc(c.Nodes(), func(node string) bool { return cached.Node(node) != nil }): // another cluster shares the data directory
		case newest == nil || cached.Version > newest.Version:
			newest, owner = cached, node
		}
	}

	if listed := c.Nodes(); newest != nil && c.Node == "" && len(listed) == 1 {
		c.Node = listed[0] // it has needed no --node so far
	}
	return newest, owner
}

// FileLayout returns the layout that the cluster file describes. It is for the raftmq program only.
func (c *Config) FileLayout() *layout.Layout {
	file := c.withLayout(nil)
	l := &layout.Layout{NameServers: file.Namesrv.Addrs, Hosts: map[string]layout.Hosts{}}
	for _, name := range file.Nodes() {
		n := layout.Node{Name: name, Admin: file.AdminAddress(name), GRPC: file.GRPCAddress(name), State: layout.Active}
		n.Host, n.RaftHost = file.NodeHosts(name)
		l.Nodes = append(l.Nodes, n)
	}
	for _, g := range file.Brokers {
		group := layout.Group{Name: g.Name}
		for _, p := range g.Peers {
			views := layout.ViewsOf(maps.Collect(p.Views.All()))
			group.Members = append(group.Members, layout.Member{
				Node:   p.ID,
				Raft:   p.Raft,
				Client: p.Client,
				Listen: p.Listen,
				Views:  views,
			})
		}
		l.Groups = append(l.Groups, group)
	}
	raftHosts := maps.Collect(file.AddedRaftHosts.All())
	for node, host := range file.AddedHosts.All() {
		l.Hosts[node] = layout.Hosts{Client: host, Raft: cmp.Or(raftHosts[node], host)}
	}
	return l
}

// addedHosts checks node_hosts and node_raft_hosts.
func (v *validator) addedHosts() {
	hosts := maps.Collect(v.config.AddedHosts.All())
	for node, host := range v.config.AddedHosts.All() {
		if len(v.config.Groups(node)) > 0 {
			v.problem("node_hosts", fmt.Sprintf("node_hosts has %s, which is a peer", node), "change the addresses of the peer instead")
		} else if host == "" {
			v.problem("node_hosts", fmt.Sprintf("node_hosts has no host for %s", node), "write the IP address or the name of its machine")
		}
	}
	for node := range v.config.AddedRaftHosts.All() {
		if _, ok := hosts[node]; !ok {
			v.problem("node_raft_hosts", fmt.Sprintf("node_raft_hosts has %s, but node_hosts does not", node), "add it there, with the host that clients use")
		}
	}
}

// Layout returns the layout that has replaced the peers of the cluster file, or nil. Load finds it in the data
// directory. It is for the raftmq program only.
func (c *Config) Layout() *layout.Layout {
	if c.moved == nil {
		return nil
	}
	return c.moved.layout
}

// WithLayout returns the configuration with another layout; with nil, what the cluster file says. It is for the raftmq
// program only.
func (l *Loaded) WithLayout(next *layout.Layout) *Loaded {
	with := *l
	with.Config = l.withLayout(next)
	return &with
}

// WithRegistered is WithLayout for the layout of a running cluster: the addresses that nodes have registered replace
// those of the file, except for the node self. It is for the raftmq program only.
func (l *Loaded) WithRegistered(next *layout.Layout, self string) *Loaded {
	with := *l
	with.Config = l.arrange(next, func(node string) bool {
		n := next.Node(node)
		return node != self && n != nil && n.Registered
	})
	return &with
}

// withLayout lets the layout say which members run where. The file still has all settings, the addresses of the peers
// that it lists, and what the layout does not know. A broker group that is only in the layout has the settings of the
// first one.
func (c Config) withLayout(l *layout.Layout) Config {
	return c.arrange(l, func(string) bool { return false })
}

// arrange is withLayout, but ignores the file's addresses of the registered nodes.
func (c Config) arrange(l *layout.Layout, isRegistered func(node string) bool) Config {
	if c.moved != nil {
		c = c.moved.file
	}
	if l == nil {
		return c
	}
	file := c
	c.moved, c.Brokers = &moved{file, slices.DeleteFunc(file.Nodes(), isRegistered), l}, slices.Clone(file.Brokers)
	for i := range l.Groups {
		g := &l.Groups[i]
		at := slices.IndexFunc(c.Brokers, func(b Broker) bool { return b.Name == g.Name })
		if at < 0 {
			added := file.Brokers[0]
			added.Name = g.Name
			added.Peers = nil
			added.Raft.PreferredLeader = ""
			at, c.Brokers = len(c.Brokers), append(c.Brokers, added)
		}
		if g.Retired && at > 0 {
			c.Brokers = slices.Delete(c.Brokers, at, at+1)
		} else {
			c.Brokers[at].place(g, c.moved)
		}
	}
	return c
}

func (b *Broker) place(g *layout.Group, from *moved) {
	var peers []Peer
	for _, m := range g.Running() {
		peers = append(peers, from.peer(m, b.Peer(m.Node)))
	}
	for _, p := range b.Peers {
		if g.Member(p.ID) == nil {
			peers = append(peers, p)
		}
	}
	b.Peers = peers
	if b.Peer(b.Raft.PreferredLeader) == nil {
		b.Raft.PreferredLeader = ""
	}
}

// peer returns the peer block of a member. listed is the one in the file, or nil.
func (from *moved) peer(m layout.Member, listed *Peer) Peer {
	p := Peer{ID: m.Node}
	switch n := from.layout.Node(m.Node); {
	case !slices.Contains(from.nodes, m.Node):
	case listed != nil:
		p = *listed
		m.Raft = p.Raft
		m.Client = p.Client
		m.Listen = p.Listen
		m.Views = layout.ViewsOf(maps.Collect(p.Views.All()))
	case n != nil:
		host, raftHost := from.file.NodeHosts(m.Node)
		m.Rehost(n, host, raftHost)
	}
	p.Raft = m.Raft
	p.Client = m.Client
	p.Listen = m.Listen
	p.Views = TableOf(from.layout.MemberViews(&m))
	return p
}

// NodeHosts returns the hosts at which clients and other nodes reach a node's first member, if it has one.
func (c *Config) NodeHosts(node string) (host, raftHost string) {
	for i := range c.Brokers {
		if p := c.Brokers[i].Peer(node); p != nil {
			raftHost, _, _ = SplitAddress(p.Raft) // validated
			host, _, _ = SplitAddress(p.Client)
			if c.Brokers[i].OneAddress() {
				host = raftHost
			}
			break
		}
	}
	return host, raftHost
}

// RaftAddresses returns where the members of a broker group may be. Where the file and the layout differ it has both
// addresses, because the file may be stale, or a node may not have registered its new address yet.
func (c *Config) RaftAddresses(group string) (all []string) {
	add := func(address string) {
		if !slices.Contains(all, address) {
			all = append(all, address)
		}
	}
	l := c.Layout()
	for _, brokers := range [][]Broker{c.Brokers, c.withLayout(l).Brokers} {
		if at := slices.IndexFunc(brokers, func(b Broker) bool { return b.Name == group }); at >= 0 {
			for _, p := range brokers[at].Peers {
				add(p.Raft)
			}
		}
	}
	if l != nil && l.Group(group) != nil {
		for _, m := range l.Group(group).Running() {
			add(m.Raft)
		}
	}
	return all
}

// placed says where the addresses of a node come from if there is a layout: from the file, or from the node's entry in
// the layout. They must not depend on which members the node has.
func (c *Config) placed(node string) (file *Config, added *layout.Node) {
	switch {
	case c.moved == nil:
		return nil, nil
	case slices.Contains(c.moved.nodes, node):
		return &c.moved.file, nil
	}
	added = c.moved.layout.Node(node)
	if slices.ContainsFunc(c.moved.file.Groups(node), func(g *Broker) bool { return g.Peer(node).Listen != "" }) {
		added = new(*added)
		added.Host = added.RaftHost // see hostOf
	}
	return nil, added
}

// layoutNodes returns the nodes of the layout, including those without a member.
func (c *Config) layoutNodes() (names []string) {
	if l := c.Layout(); l != nil {
		for _, n := range l.Nodes {
			if n.State != layout.Removed {
				names = append(names, n.Name)
			}
		}
	}
	return names
}

package layout

import "fmt"

// Hosts are the hosts of a node that no cluster file lists as a peer.
type Hosts struct {
	Client string `json:"client"`
	Raft   string `json:"raft"`
}

// Registration is the addresses with which a node has started.
type Registration struct {
	// Node and Members are what the node's cluster file says about it as a peer.
	Node    *Node             `json:"node,omitempty"`
	Members map[string]Member `json:"members,omitempty"` // by broker group
	// Hosts are what that file says about a node that is no peer.
	Hosts *Hosts `json:"hosts,omitempty"`
	// Cached are the hosts of a node that the file does not name at all. They count only if the layout has none.
	Cached *Hosts `json:"cached,omitempty"`
	// Machine and Zone are where the node runs, if its environment says so.
	Machine string `json:"machine,omitempty"`
	Zone    string `json:"zone,omitempty"`
}

// RegistrationOf returns what the layout of a cluster file says about one node.
func RegistrationOf(file *Layout, node string) *Registration {
	r := &Registration{Node: file.Node(node), Members: map[string]Member{}}
	for i := range file.Groups {
		if m := file.Groups[i].Member(node); m != nil {
			r.Members[file.Groups[i].Name] = *m
		}
	}
	if hosts, ok := file.Hosts[node]; ok {
		r.Hosts = &hosts
	}
	return r
}

// IsNamed reports whether the cluster file gives the node an address.
func (r *Registration) IsNamed() bool { return r.Node != nil || r.Hosts != nil }

// HasElsewhere reports whether a node has registered other Raft addresses than those of r, which may be nil.
func (l *Layout) HasElsewhere(node string, r *Registration) bool {
	switch n := l.Node(node); {
	case n == nil || r == nil || !n.Registered || !r.IsNamed():
		return false
	case r.Node == nil:
		return r.Hosts.Raft != n.RaftHost
	case r.Node.RaftHost != n.RaftHost:
		return true
	}
	return find(l.Groups, func(g *Group) bool {
		listed, ok := r.Members[g.Name]
		return ok && g.Member(node) != nil && g.Member(node).Raft != listed.Raft
	}) != nil
}

// Recognizes reports whether a report comes from the directory and the address that the layout has for its node, as far
// as both are known.
func (l *Layout) Recognizes(r *Report) bool {
	n := l.Node(r.Node)
	hasOtherDirectory := n != nil && n.ID != "" && r.NodeID != "" && n.ID != r.NodeID
	return !hasOtherDirectory && !l.HasElsewhere(r.Node, r.Own)
}

// register takes over the addresses that the nodes report for themselves. It adds neither nodes nor members.
func (l *Layout) register(o *Observed) {
	for i := range l.Nodes {
		if r := o.Reports[l.Nodes[i].Name]; r != nil && r.Own != nil {
			l.registerNode(&l.Nodes[i], r.Own)
		}
	}
}

func (l *Layout) registerNode(n *Node, r *Registration) {
	was := *n
	n.Machine = r.Machine
	if isGivenAnother := n.Zone != "" && n.Zone != r.Zone && !n.ZoneDeclared; r.Zone != "" && !isGivenAnother {
		n.Zone, n.ZoneDeclared = r.Zone, true
	}
	switch n.Registered = true; {
	case r.Node != nil:
		n.Host, n.RaftHost, n.Admin, n.GRPC = r.Node.Host, r.Node.RaftHost, r.Node.Admin, r.Node.GRPC
	case r.Hosts != nil:
		n.rehost(*r.Hosts)
	case r.Cached != nil && !n.HasAddress():
		n.rehost(*r.Cached)
	}
	for i := range l.Groups {
		m := l.Groups[i].Member(n.Name)
		if m == nil {
			continue
		}
		if listed, ok := r.Members[l.Groups[i].Name]; ok {
			m.Raft, m.Client, m.Listen, m.Views = listed.Raft, listed.Client, listed.Listen, listed.Views
		} else {
			m.Rehost(&was, n.Host, n.RaftHost)
		}
	}
}

// zoneConflict says that a node declares another zone than the one that the operator has given it, or returns "".
func (o *Observed) zoneConflict(n *Node) string {
	r := o.Reports[n.Name]
	if r == nil || r.Own == nil || r.Own.Zone == "" {
		return ""
	}
	if n.Zone == "" || n.Zone == r.Own.Zone || n.ZoneDeclared {
		return ""
	}
	return fmt.Sprintf("its NODE_ZONE is ignored; to use it, run raftmq node add %s --zone %s", n.Name, r.Own.Zone)
}

func (n *Node) rehost(to Hosts) {
	n.Admin, n.GRPC = replaceHost(n.Admin, n.Host, to.Client), replaceHost(n.GRPC, n.Host, to.Client)
	n.Host, n.RaftHost = to.Client, to.Raft
}

// Rehost makes a member that no cluster file lists follow its node to other hosts.
func (m *Member) Rehost(was *Node, host, raftHost string) {
	m.Client, m.Raft = replaceHost(m.Client, was.Host, host), replaceHost(m.Raft, was.RaftHost, raftHost)
}

// replaceHost returns an address with another host, if it has the old one.
func replaceHost(address, old, host string) string {
	if at, port := split(address); at == old && address != "" {
		return join(host, port)
	}
	return address
}

package layout

// Registration is the addresses with which a node has started. It is empty if the node's cluster file does not list it.
type Registration struct {
	Node    *Node             `json:"node,omitempty"`
	Members map[string]Member `json:"members,omitempty"` // by broker group
}

// RegistrationOf returns what the layout of a cluster file says about one node.
func RegistrationOf(file *Layout, node string) *Registration {
	r := &Registration{Node: file.Node(node), Members: map[string]Member{}}
	for i := range file.Groups {
		if m := file.Groups[i].Member(node); m != nil {
			r.Members[file.Groups[i].Name] = *m
		}
	}
	return r
}

// HasRegistered reports whether the layout has a node with these addresses.
func (l *Layout) HasRegistered(node string, r *Registration) bool {
	next := l.Clone()
	n := next.Node(node)
	return n != nil && !next.registerNode(n, r)
}

// register takes over the addresses that the nodes report for themselves. It adds neither nodes nor members.
func (l *Layout) register(o *Observed) {
	for i := range l.Nodes {
		if r := o.Reports[l.Nodes[i].Name]; r != nil && r.Own != nil {
			l.registerNode(&l.Nodes[i], r.Own)
		}
	}
}

func (l *Layout) registerNode(n *Node, r *Registration) (changed bool) {
	was := *n
	if n.Registered = true; r.Node != nil {
		n.Host, n.RaftHost, n.Admin, n.GRPC = r.Node.Host, r.Node.RaftHost, r.Node.Admin, r.Node.GRPC
	}
	for i := range l.Groups {
		m := l.Groups[i].Member(n.Name)
		if m == nil {
			continue
		}
		before := *m
		if listed, ok := r.Members[l.Groups[i].Name]; ok {
			m.Raft, m.Client, m.Listen, m.Views = listed.Raft, listed.Client, listed.Listen, listed.Views
		} else {
			m.Rehost(&was, n.Host, n.RaftHost)
		}
		changed = changed || *m != before
	}
	return changed || *n != was
}

// Rehost makes a member that no cluster file lists follow its node to other hosts.
func (m *Member) Rehost(was *Node, host, raftHost string) {
	if at, port := split(m.Client); at == was.Host {
		m.Client = join(host, port)
	}
	if at, port := split(m.Raft); at == was.RaftHost {
		m.Raft = join(raftHost, port)
	}
}

package layout

// recordIdentities stores what a node must know before any of its members runs, and which directory each node has.
func (l draft) recordIdentities(o *Observed) {
	l.AccessControl = o.AccessControl
	for i := range l.Nodes {
		if r := o.Reports[l.Nodes[i].Name]; r != nil && r.NodeID != "" {
			l.Nodes[i].ID = r.NodeID
		}
	}
}

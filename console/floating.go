package console

import "slices"

// FloatingAddress says where the floating address of a node is.
type FloatingAddress struct {
	Address string   `json:"address"`
	Owner   string   `json:"owner"`   // the node that advertises it
	Holders []string `json:"holders"` // the nodes that answer at it; normally one
}

// mergeFloating adds one node's view to all. A holder counts if any node knows of it, so a partition shows both.
func mergeFloating(all, seen []FloatingAddress) []FloatingAddress {
	for _, a := range seen {
		if i := slices.IndexFunc(all, func(known FloatingAddress) bool { return known.Address == a.Address }); i < 0 {
			all = append(all, a)
		} else {
			holders := append(slices.Clone(all[i].Holders), a.Holders...)
			slices.Sort(holders)
			all[i].Holders = slices.Compact(holders)
		}
	}
	return all
}

// HoldersOf returns the nodes that hold the floating address of a node.
func (c *Nodes) HoldersOf(node string) []string {
	for _, a := range c.Floating {
		if a.Owner == node {
			return a.Holders
		}
	}
	return nil
}

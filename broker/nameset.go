package broker

import "slices"

// nameSet is a small set of names.
type nameSet []string

func (n nameSet) has(name string) bool { return slices.Contains(n, name) }

func (n *nameSet) add(name string) {
	if !n.has(name) {
		*n = append(*n, name)
	}
}

func (n *nameSet) remove(name string) {
	*n = slices.DeleteFunc(*n, func(other string) bool { return other == name })
}

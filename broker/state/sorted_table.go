package state

import (
	"cmp"
	"maps"
	"slices"
	"sync"
)

// sortedTable is a table by name that also lists its values in order. It keeps the last list, and sorts only the names
// that have changed since.
type sortedTable[V comparable] struct {
	*table[string, V]
	nameOf func(V) string

	mu      sync.Mutex
	list    []V             // nil if there is none
	changed map[string]bool // since list was made
}

func newSortedTable[V comparable](nameOf func(V) string) *sortedTable[V] {
	return &sortedTable[V]{table: newTable[string, V](), nameOf: nameOf}
}

func (t *sortedTable[V]) set(name string, v V) {
	t.table.set(name, v)
	t.noteChange(name)
}

func (t *sortedTable[V]) delete(name string) {
	t.table.delete(name)
	t.noteChange(name)
}

func (t *sortedTable[V]) noteChange(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.changed) >= len(t.list) { // sorting everything is no slower
		t.list, t.changed = nil, nil
	} else {
		t.changed[name] = true
	}
}

// sorted returns the values by name, in a slice that is the caller's. It must not run beside a change.
func (t *sortedTable[V]) sorted() []V {
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case t.list == nil:
		t.list, t.changed = t.all(), map[string]bool{}
		slices.SortFunc(t.list, func(a, b V) int { return cmp.Compare(t.nameOf(a), t.nameOf(b)) })
	case len(t.changed) > 0:
		t.list, t.changed = t.merged(), map[string]bool{}
	}
	return slices.Clone(t.list)
}

// merged returns the list with its changes. It needs t.mu.
func (t *sortedTable[V]) merged() []V {
	var none V
	list, rest := make([]V, 0, len(t.list)+len(t.changed)), t.list
	for _, name := range slices.Sorted(maps.Keys(t.changed)) {
		at, found := slices.BinarySearchFunc(rest, name, func(v V, name string) int { return cmp.Compare(t.nameOf(v), name) })
		list, rest = append(list, rest[:at]...), rest[at:]
		if found {
			rest = rest[1:]
		}
		if v := t.get(name); v != none {
			list = append(list, v)
		}
	}
	return append(list, rest...)
}

package config

import (
	"encoding/json"
	"iter"
	"maps"
	"slices"
)

// Table is a mapping of texts that == compares by its entries, as Go's maps do not allow, so that a [Peer] can have one
// and still be compared.
type Table struct{ object string } // JSON with sorted keys; "" without entries

// TableOf returns a table with these entries.
func TableOf(entries map[string]string) Table {
	if len(entries) == 0 {
		return Table{}
	}
	object, err := json.Marshal(entries)
	if err != nil {
		panic("BUG: a map of texts is no JSON: " + err.Error())
	}
	return Table{string(object)}
}

// All returns the entries in the order of their keys.
func (t Table) All() iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		var entries map[string]string
		if t.object != "" && json.Unmarshal([]byte(t.object), &entries) != nil {
			panic("BUG: a table is no JSON: " + t.object)
		}
		for _, key := range slices.Sorted(maps.Keys(entries)) {
			if !yield(key, entries[key]) {
				return
			}
		}
	}
}

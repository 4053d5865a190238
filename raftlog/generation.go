package raftlog

import (
	"cmp"
	"fmt"
	"time"

	ids "github.com/raftmq/raftmq/internal/identity"
)

// supersededError is ErrSuperseded with the lineage that has replaced the member's.
type supersededError struct{ successor, reason string }

func (e *supersededError) Error() string { return e.reason }
func (e *supersededError) Unwrap() error { return ErrSuperseded }

// Supersede quarantines the member and reports true if lineage has replaced its own (design D47). Run then ends with
// ErrSuperseded. The caller must have proof that lineage is a history of this broker group; toldBy names the source.
func (n *Node) Supersede(lineage, toldBy string) bool {
	id, later := n.dir.identity(), ids.ParseLineage(lineage)
	if !id.hasGroup() || !later.Supersedes(ids.Lineage(id.lineage())) {
		return false
	}
	n.superseded.Do(func() {
		if n.fate.failed.Err() == nil { // an earlier reason, such as damage, must stay on record
			n.quarantine(&supersededError{lineage, fmt.Sprintf("%v: it was %s, as %s reports", ErrSuperseded, later.Describe(), toldBy)})
		}
	})
	return true
}

// recoveredLineage returns a lineage above the member's own, and above its successor if it has one.
func (id *identity) recoveredLineage(successor string) hexUUID {
	own, origin := ids.Lineage(id.lineage()), ids.Recovered
	if id.Recovering && own.Origin() == ids.Copied { // it has never run, so nothing else records that it is a copy
		origin = ids.Copied
	}
	return hexUUID(cmp.Or(ids.ParseLineage(successor), own).Successor(origin, time.Now()))
}

// restoredLineage returns the lineage of a group that is restored from a backup of the lineage source.
func restoredLineage(source string, asCopy bool) hexUUID {
	origin := ids.Restored
	if asCopy {
		origin = ids.Copied
	}
	return hexUUID(ids.ParseLineage(source).Successor(origin, time.Now()))
}

package raftlog

import (
	"time"

	ids "github.com/raftmq/raftmq/internal/identity"
)

// recoveredLineage returns the lineage of a group that is recovered from this member.
func (id *identity) recoveredLineage() hexUUID {
	return hexUUID(ids.Lineage(id.lineage()).Successor(ids.Recovered, time.Now()))
}

// restoredLineage returns the lineage of a group that is restored from a backup of the lineage source.
func restoredLineage(source string, asCopy bool) hexUUID {
	origin := ids.Restored
	if asCopy {
		origin = ids.Copied
	}
	return hexUUID(ids.ParseLineage(source).Successor(origin, time.Now()))
}

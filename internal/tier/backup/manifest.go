package backup

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
)

// Manifest describes a snapshot from which a restore can begin.
type Manifest struct {
	Snapshot offset.Index `json:"snapshot"` // 0: there is none, and the chunks begin with the first entry of the log
	Term     offset.Term  `json:"term"`     // the term of the leader that wrote it
	Parts    int          `json:"parts"`    // objects into which the snapshot is split
	Through  offset.Index `json:"through"`  // the chunks must reach this entry (invariant 2)

	Level     uint32    `json:"level"`   // feature level of the broker group
	Version   string    `json:"version"` // the version of the program that wrote it
	Created   time.Time `json:"created"`
	GroupTime int64     `json:"group_time"` // ms, when it was written

	// NameServers are the addresses at which the broker group registers. A rehearsal must not use them.
	NameServers []string `json:"name_servers"`
	// Members has the Raft addresses by node. A restore asks them whether the broker group still runs.
	Members map[string]string `json:"members,omitempty"`
}

func decodeManifest(snapshot offset.Index, payload []byte) (*Manifest, error) {
	m := &Manifest{}
	if err := json.Unmarshal(payload, m); err != nil {
		return nil, fmt.Errorf("it is no manifest: %w", err)
	}
	if m.Snapshot != snapshot || m.Through <= m.Snapshot || m.Parts < 0 || (m.Parts == 0) != (m.Snapshot == 0) {
		return nil, fmt.Errorf("it is no valid manifest: snapshot %d in %d parts, log through entry %d", m.Snapshot, m.Parts, m.Through)
	}
	return m, nil
}

package raftlog

import (
	"fmt"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// verifyEntries refuses entries that raft must not see: with a gap, damaged on the way or at the sender, or
// configurations that raft would panic on.
func verifyEntries(a *raft.AppendEntriesRequest) error {
	for i, e := range a.Entries {
		if e.Index != a.PrevLogEntry+1+uint64(i) {
			return fmt.Errorf("entry %d follows entry %d", e.Index, a.PrevLogEntry+uint64(i))
		}
		if err := verifyEntry(e); err != nil {
			return fmt.Errorf("entry %d of term %d: %w", e.Index, e.Term, err)
		}
	}
	return nil
}

func verifyEntry(e *raft.Log) error {
	switch e.Type {
	case raft.LogCommand:
		return commitlog.VerifyBatch(e.Data)
	case raft.LogConfiguration:
		_, err := decodeConfiguration(e.Data)
		return err
	case raft.LogNoop, raft.LogBarrier:
		return nil
	}
	return fmt.Errorf("type %d is not used by this program", e.Type)
}

// decodeConfiguration is raft.DecodeConfiguration without its panic.
func decodeConfiguration(b []byte) (c raft.Configuration, err error) {
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("configuration entry: %v", r)
		}
	}()
	return raft.DecodeConfiguration(b), nil
}

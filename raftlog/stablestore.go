package raftlog

import (
	"errors"
	"runtime"

	"github.com/raftmq/raftmq/raftlog/internal/stable"
)

// stableStore is the raft.StableStore of a running member. Raft panics when it cannot save a term, and a panic would also end the other broker groups
// of the process.
type stableStore struct{ *stable.Store }

// newStableStore saves the current term if none is saved yet. Otherwise raft.NewRaft would, on the goroutine of its caller.
func newStableStore(s *stable.Store) (stableStore, error) {
	return stableStore{s}, s.SetUint64([]byte(stable.KeyTerm), s.Term())
}

// SetUint64 implements raft.StableStore. After a failed write the member is already stopping, and raft must not go on in a term that is not durable,
// so raft's goroutine exits here.
func (s stableStore) SetUint64(key []byte, value uint64) error {
	err := s.Store.SetUint64(key, value)
	if err != nil && !errors.Is(err, stable.ErrTermWentBack) {
		runtime.Goexit()
	}
	return err
}

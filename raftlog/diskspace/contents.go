package diskspace

import "github.com/raftmq/raftmq/internal/offset"

// Contents says what the files of one log hold, in bytes.
type Contents struct {
	Needed       int64 // from the oldest message that is still needed to the end
	Dispensable  int64 // before that message
	Preallocated int64
}

// Contents notes from which position this log is needed, and returns its contents and those of the other logs on the
// disk. A log counts as needed until its own member has called Contents.
func (s *Share) Contents(neededFrom offset.Physical) (own Contents, others []Contents) {
	s.neededFrom.Store(int64(neededFrom))
	s.account.mu.Lock()
	shares := s.account.shares
	s.account.mu.Unlock()
	for _, share := range shares {
		l := share.describe()
		from := min(max(offset.Physical(share.neededFrom.Load()), l.Oldest), l.End)
		c := Contents{Needed: int64(l.End - from), Dispensable: int64(from - l.Oldest), Preallocated: l.Preallocated}
		if share == s {
			own = c
		} else {
			others = append(others, c)
		}
	}
	return own, others
}

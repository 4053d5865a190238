package state

import "strings"

// A fenced broker group is stored as a read-only one whose Tier.Lineage goes on with this mark and the reason. Earlier
// releases never look at the lineage of a read-only archive.
const fenceMark = " fenced: "

// Fence returns t for a broker group of the given lineage that another copy has replaced.
func (t Tier) Fence(lineage, reason string) Tier {
	t.ReadOnly, t.Lineage = true, lineage+fenceMark+reason
	return t
}

// Fenced returns the arguments of Fence, and whether t is its result.
func (t Tier) Fenced() (lineage, reason string, ok bool) { return strings.Cut(t.Lineage, fenceMark) }

// IsFenced reports whether another copy has replaced the broker group. It then refuses sends.
func (t Tier) IsFenced() bool { return t.ReadOnly && strings.Contains(t.Lineage, fenceMark) }

// IsFenced reports whether another copy has replaced the broker group, which then refuses sends. It is false without an
// archive.
func (s *State) IsFenced() bool {
	a := s.Archive()
	return a != nil && a.IsFenced()
}

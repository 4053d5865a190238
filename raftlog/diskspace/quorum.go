package diskspace

import (
	"cmp"
	"slices"
	"time"
)

// Voter is the report of a voter, projected to the log of its leader.
type Voter struct {
	Report
	ID, Node string
}

// Group is what a leader knows about the disks of its group.
type Group struct {
	Leader    Voter
	Followers []Voter // the other voters that answer heartbeats and report their disks
	// FollowersNeeded is how many of Followers a commit needs. A voter of an earlier release counts as having room.
	FollowersNeeded int
	Absent          []Absentee
}

// Absentee is a voter that does not answer.
type Absentee struct {
	Since time.Time
	Last  *Voter // nil if it has not reported to this leader
	ID    string
}

// Expecting returns the group as it will be if the voters return that have been absent for less than patience. One
// without a report counts as having room.
func (g Group) Expecting(patience time.Duration) Group {
	for _, a := range g.Absent {
		switch {
		case time.Since(a.Since) >= patience:
		case a.Last != nil:
			g.Followers = append(slices.Clip(g.Followers), *a.Last)
		default:
			g.FollowersNeeded = max(g.FollowersNeeded-1, 0)
		}
	}
	return g
}

// Split ranks the followers by measure. It returns the voters that a commit needs, which are the leader and the best
// followers, with the worst of them first; and the other followers.
func (g Group) Split(measure func(Report) int64) (needed, others []Voter) {
	ascending := func(a, b Voter) int { return cmp.Compare(measure(a.Report), measure(b.Report)) }
	ranked := append(make([]Voter, 0, len(g.Followers)+1), g.Followers...)
	slices.SortStableFunc(ranked, ascending)
	spare := len(ranked) - min(g.FollowersNeeded, len(ranked))
	needed = slices.Insert(ranked[spare:], 0, g.Leader)
	slices.SortStableFunc(needed, ascending)
	return needed, ranked[:spare:spare]
}

// WithSimilarDisks returns the group in which further followers count as needed, so that it still survives the loss of
// a member when its disks are full. A follower counts unless the majority could store twice as much log without it, or
// it has lost its reserve to other files or to log that it lacks.
func (g Group) WithSimilarDisks() Group {
	needed, others := g.Split(Outlook)
	for _, v := range slices.Backward(others) {
		capacity := int64(v.End-v.First) + max(Outlook(v.Report), 0)
		for _, size := range v.OtherLogs {
			capacity += size
		}
		if Outlook(needed[0].Report)-Outlook(v.Report) >= capacity || v.Free < v.Reserve/8 {
			break
		}
		g.FollowersNeeded++
	}
	return g
}

// Tightest returns the voter with the lowest measure among those that a commit needs.
func (g Group) Tightest(measure func(Report) int64) Voter {
	needed, _ := g.Split(measure)
	return needed[0]
}

// Outlook is the measure of how far above its reserve a disk will be once the removed log has been freed.
func Outlook(r Report) int64 { return r.Free + r.Freeing - r.Promised - r.Reserve }

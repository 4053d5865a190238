package catalogserver

import (
	"crypto/rand"
	"slices"
	"time"

	"github.com/raftmq/raftmq/broker/state"
)

// historyMax bounds the branches that a History remembers.
const historyMax = 32

// History says who issued which revisions, as Kafka's leader epochs do for offsets. A catalog that has lost changes
// issues their revisions again, but in another branch. So a branch and a revision name one state of the catalog.
type History struct {
	Root     string   `json:"root"`              // the first epoch; histories with different roots have nothing in common
	Founded  int64    `json:"founded,omitempty"` // Unix time in milliseconds; 0 if that was below feature level 13
	Copied   bool     `json:"copied,omitempty"`  // the cluster began as a copy of another
	Branches []Branch `json:"branches"`          // oldest first, and never empty
}

// Branch is the run of revisions that one leader has issued. It ends where the next one begins.
type Branch struct {
	ID    string `json:"id"`
	After uint64 `json:"after"` // the revision before its first
	Began int64  `json:"began"` // Unix time in milliseconds, and above that of the branch before
}

// HistoryIn returns the history of a catalog or a copy. Below feature level 13, the epoch is its only branch.
func HistoryIn(t Table, epoch string) History {
	if h := decode[History](t.Get(HistoryKey)); len(h.Branches) > 0 {
		return h
	}
	return History{Root: epoch, Branches: []Branch{{ID: epoch}}}
}

// Head returns the newest branch.
func (h History) Head() Branch { return h.Branches[len(h.Branches)-1] }

// branched returns the history with a new branch that follows a revision.
func (h History) branched(after uint64) History {
	kept := slices.Clone(h.Branches[max(len(h.Branches)+1-historyMax, 0):])
	h.Branches = append(kept, Branch{
		ID:    rand.Text()[:16],
		After: after,
		Began: max(time.Now().UnixMilli(), h.Head().Began+1),
	})
	return h
}

// point is a history up to a revision.
type point struct {
	History
	revision uint64
}

// end returns the last revision that p has of a branch, or 0 if p does not know the branch.
func (p point) end(branch string) uint64 {
	switch at := slices.IndexFunc(p.Branches, func(b Branch) bool { return b.ID == branch }); at {
	case -1:
		return 0
	case len(p.Branches) - 1:
		return p.revision
	default:
		return p.Branches[at+1].After
	}
}

// continues reports whether p has all changes of a copy. target is the copy's record with TargetKey, or nil.
func (p point) continues(branch string, revision uint64, target *state.CatalogRecord) bool {
	return revision <= p.end(branch) && (target == nil || target.Revision <= p.end(target.Value))
}

// common returns the last revision that two points with one root share. If one has forgotten all branches of the other,
// it takes those that are older than its own for its past.
func (p point) common(q point) (revision uint64) {
	if p.Branches[0].Began > q.Branches[0].Began {
		p, q = q, p
	}
	for _, b := range p.Branches {
		if oldest := q.Branches[0]; b.Began < oldest.Began {
			revision = min(p.end(b.ID), oldest.After)
		}
		revision = max(revision, min(p.end(b.ID), q.end(b.ID)))
	}
	return revision
}

// timeOf dates a revision for a stamp, by the beginning of its branch. Issuing a revision takes more than a
// microsecond.
func (h History) timeOf(revision uint64) int64 {
	in := h.Branches[0]
	for _, b := range h.Branches {
		if b.After < revision {
			in = b
		}
	}
	return in.Began*1000 + int64(revision) - int64(in.After)
}

package offsets

import (
	"testing"

	"github.com/raftmq/raftmq/test/formatpage"
)

// statuses is the decision table of resetFacts.status. Each fact is yes, no or any.
var statuses = []struct {
	told, bound, identified, followed, fresh string
	want                                     ResetStatus
	name, pulls, commits                     string
}{
	{"no", "any", "any", "any", "any", Unannounced, "unannounced", "redirected", "void"},
	{"yes", "no", "any", "any", "any", Free, "free", "served", "stored"},
	{"yes", "yes", "yes", "no", "any", Behind, "behind", "redirected", "void; refused if the client waits"},
	{"yes", "yes", "yes", "yes", "yes", Following, "following", "served", "void, unless the client waits"},
	{"yes", "yes", "no", "no", "any", Unidentified, "unidentified", "served, but not counted as read", "void, unless the client waits"},
	{"yes", "yes", "no", "yes", "yes", Unidentified, "unidentified", "served, but not counted as read", "void, unless the client waits"},
	{"yes", "yes", "any", "yes", "no", Free, "free", "served", "stored"},
}

func TestEveryCombinationOfFactsHasOneStatus(t *testing.T) {
	fits := formatpage.Fits
	for bits := range 1 << 5 {
		f := resetFacts{told: bits&1 != 0, bound: bits&2 != 0, identified: bits&4 != 0, followed: bits&8 != 0, fresh: bits&16 != 0}
		var want []ResetStatus
		for _, row := range statuses {
			client := fits(row.bound, f.bound) && fits(row.identified, f.identified) && fits(row.followed, f.followed)
			if client && fits(row.told, f.told) && fits(row.fresh, f.fresh) {
				want = append(want, row.want)
			}
		}
		if got := f.status(); len(want) != 1 || got != want[0] {
			t.Errorf("%+v: got status %d, and the table has %d", f, got, want)
		}
	}
}

func TestDesignPageHasTheTable(t *testing.T) {
	var rows [][]string
	for _, r := range statuses {
		rows = append(rows, []string{r.told, r.bound, r.identified, r.followed, r.fresh, r.name, r.pulls, r.commits})
	}
	header := []string{"Told", "Bound", "Heartbeat", "Followed", "Fresh", "Status", "Pull from an unread offset", "Commit of an unread offset"}
	formatpage.Generate(t, "../../../docs/internals/design.md", header, rows)
}

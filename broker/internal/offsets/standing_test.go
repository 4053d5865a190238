package offsets

import (
	"testing"

	"github.com/raftmq/raftmq/test/formatpage"
)

// standings is the decision table of resetFacts.standing. Each fact is yes, no or any.
var standings = []struct {
	told, bound, identified, followed, fresh string
	want                                     Standing
	name, pulls, commits                     string
}{
	{"no", "any", "any", "any", "any", Untold, "untold", "redirected", "void"},
	{"yes", "no", "any", "any", "any", Free, "free", "served", "stored"},
	{"yes", "yes", "yes", "no", "any", Behind, "behind", "redirected", "void; refused if the client waits"},
	{"yes", "yes", "yes", "yes", "yes", Following, "following", "served", "void, unless the client waits"},
	{"yes", "yes", "no", "no", "any", Unidentified, "unidentified", "served, but not counted as read", "void, unless the client waits"},
	{"yes", "yes", "no", "yes", "yes", Unidentified, "unidentified", "served, but not counted as read", "void, unless the client waits"},
	{"yes", "yes", "any", "yes", "no", Free, "free", "served", "stored"},
}

func TestEveryCombinationOfFactsHasOneStanding(t *testing.T) {
	fits := formatpage.Fits
	for bits := range 1 << 5 {
		f := resetFacts{told: bits&1 != 0, bound: bits&2 != 0, identified: bits&4 != 0, followed: bits&8 != 0, fresh: bits&16 != 0}
		var want []Standing
		for _, row := range standings {
			client := fits(row.bound, f.bound) && fits(row.identified, f.identified) && fits(row.followed, f.followed)
			if client && fits(row.told, f.told) && fits(row.fresh, f.fresh) {
				want = append(want, row.want)
			}
		}
		if got := f.standing(); len(want) != 1 || got != want[0] {
			t.Errorf("%+v: got standing %d, and the table has %d", f, got, want)
		}
	}
}

func TestDesignPageHasTheTable(t *testing.T) {
	var rows [][]string
	for _, r := range standings {
		rows = append(rows, []string{r.told, r.bound, r.identified, r.followed, r.fresh, r.name, r.pulls, r.commits})
	}
	header := []string{"Told", "Bound", "Heartbeat", "Followed", "Fresh", "Standing", "Pull from an unread offset", "Commit of an unread offset"}
	formatpage.Generate(t, "../../../docs/design.md", header, rows)
}

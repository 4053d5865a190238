package founding

import (
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/test/formatpage"
)

type verdictRow struct {
	existed string // yes, no or any
	facts   string // all of them must hold
	want    verdict
	answer  string
}

// verdicts is the decision table of facts.verdict. The first row that fits applies.
var verdicts = []verdictRow{
	{"any", "remembered", clusterRemembered, "waits for the cluster's other nodes, or a restore"},
	{"any", "all lost, no layout", clusterUnreachable, "waits for the cluster's other nodes, or a restore"},
	{"any", "all lost, login", usersLost, "waits for a node that has the users, or a restore"},
	{"no", "layout", permitted, "starts"},
	{"no", "no bootstrap", newClusterForbidden, "waits for a cluster"},
	{"no", "catalog group", permitted, "starts a new cluster"},
	{"no", "catalog silent", awaitsCatalog, "waits for the catalog group"},
	{"no", "otherwise", permitted, "starts"},
	{"yes", "catalog group, login, level held", usersNeedLevel, "waits for feature level 13, or a restore"},
	{"yes", "no bootstrap", emptyStartForbidden, "waits for `bootstrap = true`, or a restore"},
	{"yes", "catalog group", permitted, "starts empty"},
	{"yes", "no layout, catalog silent", awaitsCatalog, "waits for the catalog group"},
	{"yes", "confirmed", permitted, "starts empty"},
	{"yes", "otherwise", awaitsConfirmation, "waits for the catalog's leader"},
}

func (row verdictRow) fits(f facts) bool {
	holds := map[string]bool{
		"remembered": f.remembered, "all lost": f.allLost, "catalog group": f.isCatalog, "layout": f.hasLayout, "no layout": !f.hasLayout,
		"login": f.requiresLogin, "no bootstrap": !f.bootstrap, "level held": f.levelHeld, "catalog silent": f.catalogSilent,
		"confirmed": f.confirmed, "otherwise": true,
	}
	fails := slices.ContainsFunc(strings.Split(row.facts, ", "), func(fact string) bool { return !holds[fact] })
	return formatpage.Fits(row.existed, f.existed) && !fails
}

func TestEveryCombinationOfFactsHasTheVerdictOfTheTable(t *testing.T) {
	used := make([]bool, len(verdicts))
	for bits := range 1 << 10 {
		bit := func(n int) bool { return bits>>n&1 == 1 }
		f := facts{bit(0), bit(1), bit(2), bit(3), bit(4), bit(5), bit(6), bit(7), bit(8), bit(9)}
		at := slices.IndexFunc(verdicts, func(row verdictRow) bool { return row.fits(f) })
		used[at] = true
		got := f.verdict()
		if want := verdicts[at].want; got != want {
			t.Errorf("%+v: got verdict %d, want %d", f, got, want)
		}
		if err := got.refusal("g0", "ns"); (err == nil) != (got == permitted) {
			t.Errorf("verdict %d has the refusal %v", got, err)
		}
	}
	if at := slices.Index(used, false); at >= 0 {
		t.Errorf("the row %+v never applies", verdicts[at])
	}
}

func TestDesignPageHasTheTable(t *testing.T) {
	var rows [][]string
	for _, row := range verdicts {
		rows = append(rows, []string{row.existed, row.facts, row.answer})
	}
	formatpage.Generate(t, "../../../../docs/internals/design.md", []string{"Existed", "Facts", "The broker group"}, rows)
}

package adminaccess

import (
	"testing"

	"github.com/raftmq/raftmq/test/formatpage"
)

// verdicts is the decision table of Decide.
var verdicts = []struct {
	forAdmins, mode, trusted, superUser, awaitsUsers string
	want                                             Verdict
}{
	{"no", "any", "any", "any", "no", Served},
	{"no", "any", "any", "any", "yes", NeedsUsers},
	{"yes", "address", "no", "any", "any", NeedsTrust},
	{"yes", "address", "yes", "any", "no", Served},
	{"yes", "address", "yes", "any", "yes", NeedsUsers},
	{"yes", "login", "any", "no", "any", NeedsSuperUser},
	{"yes", "login", "any", "yes", "no", Served},
	{"yes", "login", "any", "yes", "yes", NeedsUsers},
	{"yes", "rules", "any", "any", "no", Served},
	{"yes", "rules", "any", "any", "yes", NeedsUsers},
}

var answers = [...]string{
	Served:         "served",
	NeedsTrust:     "refused: the caller is not trusted",
	NeedsSuperUser: "refused: it needs a super user",
	NeedsUsers:     "not yet",
}

func TestEveryRequestHasOneVerdict(t *testing.T) {
	fits := formatpage.Fits
	for mode, modeName := range map[Mode]string{ByAddress: "address", ByLogin: "login", ByRules: "rules"} {
		for bits := range 1 << 4 {
			r := Request{Mode: mode, ForAdmins: bits&1 != 0, Trusted: bits&2 != 0, SuperUser: bits&4 != 0, AwaitsUsers: bits&8 != 0}
			var want []Verdict
			for _, row := range verdicts {
				inMode := row.mode == "any" || row.mode == modeName
				caller := fits(row.trusted, r.Trusted) && fits(row.superUser, r.SuperUser)
				if inMode && caller && fits(row.forAdmins, r.ForAdmins) && fits(row.awaitsUsers, r.AwaitsUsers) {
					want = append(want, row.want)
				}
			}
			if got := Decide(r); len(want) != 1 || got != want[0] {
				t.Errorf("%+v: got verdict %d, and the table has %d", r, got, want)
			}
		}
	}
}

func TestDesignPageHasTheTable(t *testing.T) {
	var rows [][]string
	for _, r := range verdicts {
		rows = append(rows, []string{r.forAdmins, r.mode, r.trusted, r.superUser, r.awaitsUsers, answers[r.want]})
	}
	formatpage.Generate(t, "../../docs/internals/design.md", []string{"For administrators", "Mode", "Trusted", "Super user", "Awaits users", "Answer"}, rows)
}

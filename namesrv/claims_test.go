package namesrv

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/identity"
)

func claiming(c identity.Claim) func(*registration) { return func(r *registration) { r.claim = c } }

// drawClaims returns histories of one broker name in up to three clusters, and the index of the one that must win: the
// latest of the oldest cluster.
func drawClaims(t *rapid.T) (claims []identity.Claim, winner int) {
	origins := rapid.SampledFrom([]identity.Origin{identity.Recovered, identity.Restored, identity.Emptied})
	for cluster := range rapid.IntRange(1, 3).Draw(t, "clusters") {
		first := len(claims)
		id := identity.NewClusterID(epoch.Add(time.Duration(cluster) * time.Hour))
		claims = append(claims, identity.Claim{Cluster: id, Group: fmt.Sprint(first), Lineage: identity.Lineage{byte(first + 1)}})
		for _, origin := range rapid.SliceOfN(origins, 0, 3).Draw(t, "origins") {
			next := rapid.SampledFrom(claims[first:]).Draw(t, "source")
			next.Lineage = next.Lineage.Successor(origin, epoch.Add(time.Duration(len(claims))*time.Second))
			if origin != identity.Recovered {
				next.Group = fmt.Sprint(len(claims))
			}
			claims = append(claims, next)
		}
		if cluster == 0 {
			winner = len(claims) - 1
		}
	}
	copied := identity.Claim{Group: "copy", Lineage: claims[winner].Lineage.Successor(identity.Copied, epoch)}
	return append(claims, copied), winner
}

func TestTheWinningClaimDoesNotDependOnTheOrderOfArrival(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		claims, winner := drawClaims(t)
		var all []*registration
		for i, c := range claims {
			term := rapid.Int64Range(1, 3).Draw(t, "term")
			for id := range int64(2) {
				all = append(all, reg(fmt.Sprintf("h%d:%d", i, id), id, term, fmt.Sprint("T", i)).with(claiming(c)))
			}
		}
		table := newTable(testCaps())
		for _, r := range rapid.Permutation(slices.Concat(all, all[:rapid.IntRange(0, len(all)).Draw(t, "repeated")])).Draw(t, "order") {
			if _, err := table.register(epoch, r); err != nil && r.claim == claims[winner] {
				t.Fatalf("the winner was refused: %v", err)
			}
			checkInvariants(t, table)
		}
		if got, want := shown(table), fmt.Sprintf("g{0:h%d:0 1:h%[1]d:1} [T%[1]d]", winner); got != want {
			t.Fatalf("the routes are %s, want %s", got, want)
		}
		for _, r := range all {
			var lost *outrankedError
			if _, err := table.register(epoch, r); r.claim != claims[winner] && (!errors.As(err, &lost) || lost.winner != claims[winner]) {
				t.Fatalf("the loser %s is told: %v", r.addr, err)
			}
		}
	})
}

func TestClaimsWithoutIDsAndOfAbsentBrokers(t *testing.T) {
	claim := func(cluster identity.ClusterID, uuid string, origin identity.Origin) identity.Claim {
		c := identity.Claim{Cluster: cluster, Group: uuid, Lineage: identity.Lineage{uuid[0]}}
		if origin != identity.Founded {
			c.Lineage = c.Lineage.Successor(origin, epoch)
		}
		return c
	}
	founded, unnamed := claim("1", "a", identity.Founded), claim("", "a", identity.Founded)
	secured := func(c identity.Claim) identity.Claim {
		c.RequiresLogin = true
		return c
	}
	const joins, evicts, loses, conflicts = "joins", "evicts", "loses", "conflicts"
	for _, tt := range []struct {
		name          string
		first, second identity.Claim
		firstHasLeft  bool
		want          string
	}{
		{"a follower that lacks the id", founded, unnamed, false, joins},
		{"a follower of an older release", claim("1", "a", identity.Recovered), identity.Claim{Group: "a"}, false, joins},
		{"a follower of a leader of an older release", identity.Claim{Group: "a"}, claim("", "a", identity.Recovered), false, joins},
		{"a recovery without ids", unnamed, claim("", "a", identity.Recovered), false, evicts},
		{"a take-over of a history without id", unnamed, claim("2", "b", identity.Restored), false, evicts},
		{"a history without id after its take-over", claim("2", "b", identity.Restored), unnamed, false, loses},
		{"a stranger without id", founded, claim("", "b", identity.Founded), false, loses},
		{"a stranger with an id", unnamed, claim("2", "b", identity.Founded), false, evicts},
		{"a stranger of an older release", founded, identity.Claim{Group: "b"}, false, conflicts},
		{"an open cluster after one with logins", secured(founded), claim("2", "c", identity.Founded), true, loses},
		{"a cluster with logins after another", secured(founded), secured(claim("2", "c", identity.Founded)), true, joins},
		{"a backup from before the logins", secured(founded), claim("1", "b", identity.Restored), true, joins},
		{"a return to an older release", secured(claim("1", "b", identity.Restored)), identity.Claim{Group: "c"}, true, joins},
		{"a copy with the original's id", founded, claim("1", "b", identity.Copied), false, loses},
		{"the predecessor while the winner restarts", claim("1", "b", identity.Restored), founded, true, loses},
		{"a new cluster after the end of the old one", claim("1", "b", identity.Restored), claim("2", "c", identity.Founded), true, joins},
		{"the same before it has an id", claim("1", "b", identity.Restored), claim("", "c", identity.Founded), true, joins},
	} {
		table := newTable(testCaps())
		if _, err := table.register(epoch, reg("a:1", 0, 5).with(claiming(tt.first))); err != nil {
			t.Fatal(err)
		}
		if tt.firstHasLeft {
			table.connClosed(epoch, 1)
		}
		got := joins
		switch out, err := table.register(epoch, reg("b:1", 1, 5).with(claiming(tt.second))); {
		case errors.As(err, new(*outrankedError)):
			got = loses
		case err != nil:
			got = conflicts
		case len(out.evicted) > 0:
			got = evicts
		}
		if got != tt.want {
			t.Errorf("%s %s, want that it %s", tt.name, got, tt.want)
		}
	}
}

func TestOnlyHoldersOfTheRaftSecretGetWhatWasComputedFromIt(t *testing.T) {
	secret, first := []byte("secret"), identity.Lineage{1}
	winner := identity.Claim{Group: "a", Lineage: first.Successor(identity.Recovered, epoch), Ticket: identity.NewTicket("c", secret)}.Signed("g", secret)
	table, leader := newTable(testCaps()), reg("a:1", 0, 5).with(claiming(winner))
	leader.contact = "signed-contact"
	if _, err := table.register(epoch, leader); err != nil {
		t.Fatal(err)
	}
	for ticket, entitled := range map[identity.Ticket]bool{winner.Ticket: true, identity.NewTicket("c", []byte("other")): false, "": false} {
		_, err := table.register(epoch, reg("b:1", 1, 5).with(claiming(identity.Claim{Group: "a", Lineage: first, Ticket: ticket})))
		told := fmt.Sprint(reply(err).Ext, reply(err).Remark, table.contacts([]identity.Ticket{ticket}))
		for value, want := range map[string]bool{winner.Proof: entitled, leader.contact: entitled, string(winner.Ticket): false} {
			if strings.Contains(told, value) != want {
				t.Errorf("the ticket %q gets %s; it should contain %s: %t", ticket, told, value, want)
			}
		}
	}
}

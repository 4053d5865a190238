package identity

import (
	"strings"
	"testing"
	"time"
)

func TestAProofCoversTheWholeClaim(t *testing.T) {
	secret := []byte("secret")
	signed := Claim{Cluster: "c", Group: "u", Ticket: "t", RequiresLogin: true, Lineage: Lineage{1}.Successor(Recovered, time.Time{})}.Signed("g", secret)
	if c, err := ParseClaim(signed.Encode() + "/later"); err != nil || c != signed || !c.IsProved("g", secret) {
		t.Fatalf("%s was read as %s, %v", signed.Encode(), c.Encode(), err)
	}
	if signed.IsProved("h", secret) || signed.IsProved("g", []byte("other")) || signed.Signed("g", nil).IsProved("g", nil) {
		t.Error("the proof holds for another name or secret")
	}
	later := signed.Lineage.Successor(Recovered, time.Time{})
	for _, c := range []Claim{
		{Cluster: "d", Group: "u", Lineage: signed.Lineage}, {Cluster: "c", Group: "v", Lineage: signed.Lineage}, {Cluster: "c", Group: "u", Lineage: later},
	} {
		c.Proof = signed.Proof
		if c.IsProved("g", secret) {
			t.Errorf("the proof holds for %s", c.Encode())
		}
	}
	for _, text := range []string{"", "c/u", "c/u/00///", "c//" + later.String() + "///", "\n" + signed.Encode(), strings.Repeat("c", 255) + signed.Encode()} {
		if _, err := ParseClaim(text); err == nil {
			t.Errorf("%q is taken for a claim", text)
		}
	}
}

func TestTheWinnerIsTheSameBeforeAndAfterEitherGetsAClusterID(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 1, n, 0, 0, 0, 0, time.UTC) }
	founded := func(uuid Lineage) Claim { return Claim{Group: uuid.String(), Lineage: uuid} }
	then := func(c Claim, origin Origin, n int) Claim {
		c.Lineage = c.Lineage.Successor(origin, day(n))
		return c
	}
	ranking := []Claim{
		then(then(founded(Lineage{3}), Restored, 7), Recovered, 8),
		then(founded(Lineage{2}), Restored, 6),
		founded(Lineage{1}), // by a release before 0.8
		founded(NewGroupUUID(day(1))),
		then(founded(NewGroupUUID(day(2))), Recovered, 9),
		then(then(founded(NewGroupUUID(day(3))), Copied, 3), Recovered, 10),
		then(founded(NewGroupUUID(day(4))), Copied, 4),
	}
	upgrades := func(c Claim) (all []Claim) {
		for _, c.Cluster = range []ClusterID{"", c.NewClusterID(day(20)), c.NewClusterID(day(21))} {
			all = append(all, c)
		}
		return all
	}
	for i := range ranking {
		for _, worse := range ranking[i+1:] {
			for _, winner := range upgrades(ranking[i]) {
				for _, loser := range upgrades(worse) {
					if !winner.Outranks(loser) || loser.Outranks(winner) {
						t.Errorf("%s does not win against %s", winner.Encode(), loser.Encode())
					}
				}
			}
		}
	}
	for _, id := range []ClusterID{"", "1"} {
		a, b := founded(Lineage{1}), founded(Lineage{2})
		a.Cluster, b.Cluster = id, id
		if a.Outranks(b) == b.Outranks(a) {
			t.Errorf("two undated broker groups of cluster %q have no winner", id)
		}
	}
}

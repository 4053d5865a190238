package identity

import (
	"strings"
	"testing"
	"time"
)

func TestAProofCoversTheWholeClaim(t *testing.T) {
	secret := []byte("secret")
	signed := Claim{Cluster: "c", Group: "u", Lineage: Lineage{1}.Successor(Recovered, time.Time{})}.Signed("g", secret)
	if c, err := ParseClaim(signed.Encode() + "/later"); err != nil || c != signed || !c.IsProved("g", secret) {
		t.Fatalf("%s was read as %s, %v", signed.Encode(), c.Encode(), err)
	}
	if signed.IsProved("h", secret) || signed.IsProved("g", []byte("other")) || signed.Signed("g", nil).IsProved("g", nil) {
		t.Error("the proof holds for another name or secret")
	}
	later := signed.Lineage.Successor(Recovered, time.Time{})
	for _, c := range []Claim{{"d", "u", signed.Lineage, signed.Proof}, {"c", "v", signed.Lineage, signed.Proof}, {"c", "u", later, signed.Proof}} {
		if c.IsProved("g", secret) {
			t.Errorf("the proof holds for %s", c.Encode())
		}
	}
	for _, text := range []string{"", "c/u", "c/u/00/", "c//" + later.String() + "/", "\n" + signed.Encode(), strings.Repeat("c", 255) + signed.Encode()} {
		if _, err := ParseClaim(text); err == nil {
			t.Errorf("%q is taken for a claim", text)
		}
	}
}

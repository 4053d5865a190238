package identity

import (
	"cmp"
	"crypto/hmac"
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// ClaimField carries an encoded Claim: the sender's in a registration or heartbeat, and the winner's in a refusal.
const ClaimField = "raftmqClaim"

const claimBytesMax = 255

// ErrOutranked is why a member whose claim has lost serves nobody.
var ErrOutranked = errors.New("another broker group has a better claim to this name")

// Claim is what a member tells a NameServer about its right to a broker name. Of a release before 0.8, only Group is
// known.
type Claim struct {
	Cluster ClusterID
	Group   string // the UUID, which a recovery keeps and a restore does not
	Lineage Lineage
	Proof   string // see Signed
	Ticket  Ticket

	RequiresLogin bool // the broker group has authentication on
	Fenced        bool // the bucket has told it that another copy has replaced it
}

// Encode returns the value of ClaimField.
func (c Claim) Encode() string {
	parts := []string{string(c.Cluster), c.Group, c.Lineage.String(), c.Proof, string(c.Ticket), strconv.FormatBool(c.RequiresLogin)}
	if c.Fenced {
		parts = append(parts, "fenced")
	}
	return strings.Join(parts, "/")
}

// ParseClaim reads what Encode returns, and ignores further parts. The result does not alias text.
func ParseClaim(text string) (Claim, error) {
	if len(text) <= claimBytesMax && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		if p := strings.Split(strings.Clone(text), "/"); len(p) >= 6 && p[1] != "" && ParseLineage(p[2]) != (Lineage{}) {
			return Claim{ClusterID(p[0]), p[1], ParseLineage(p[2]), p[3], Ticket(p[4]), p[5] == "true", len(p) > 6 && p[6] == "fenced"}, nil
		}
	}
	return Claim{}, fmt.Errorf("%s %.64q is not CLUSTER/UUID/LINEAGE/PROOF/TICKET/LOGIN", ClaimField, text)
}

// String describes the claim for people.
func (c Claim) String() string {
	if c.Cluster == "" {
		return c.Lineage.Describe()
	}
	return c.Lineage.Describe() + " in cluster " + string(c.Cluster)
}

// Signed returns c with a proof that its sender knows the Raft secret of the named broker group. A claim that can
// supersede nothing gets none.
func (c Claim) Signed(name string, secret []byte) Claim {
	c.Proof = ""
	if len(secret) > 0 && c.Lineage.Supersedes(Lineage{}) {
		c.Proof = mac(secret, "raftmq claim", name, string(c.Cluster), c.Group, c.Lineage.String())
	}
	return c
}

// ShownTo returns what the holder of a ticket may see of c.
func (c Claim) ShownTo(t Ticket) Claim {
	if !c.Ticket.Matches(t) {
		c.Proof = ""
	}
	c.Ticket = ""
	return c
}

// IsProved reports whether c was signed with the secret.
func (c Claim) IsProved(name string, secret []byte) bool {
	return c.Proof != "" && hmac.Equal([]byte(c.Proof), []byte(c.Signed(name, secret).Proof))
}

// Succeeds reports whether c is certainly a later history of the broker group that old belongs to.
func (c Claim) Succeeds(old Claim) bool {
	if c.Group == old.Group {
		return old.Lineage != Lineage{} && c.Lineage.after(old.Lineage)
	}
	return c.Cluster != "" && c.Cluster == old.Cluster && c.Lineage.Supersedes(old.Lineage)
}

// Outranks reports whether c wins a broker name against other. Of two broker groups exactly one wins, whichever
// registers first: that of the older cluster, then an original before a copy, then the higher generation. If one has no
// cluster id, their own ages stand in for those of their clusters.
//
// A release before 0.8 sends no lineage, and dates nothing. It loses only to a take-over, and wins only against a copy.
func (c Claim) Outranks(other Claim) bool {
	haveIDs := c.Cluster != "" && other.Cluster != ""
	switch {
	case c.Lineage == other.Lineage || c.Group == "" || other.Group == "":
		return false
	case c.Group == other.Group:
		return c.Succeeds(other)
	case haveIDs && c.Cluster != other.Cluster:
		return c.Cluster < other.Cluster
	case c.isCopy() != other.isCopy():
		return other.isCopy()
	case c.Lineage == Lineage{} || other.Lineage == Lineage{}:
		return c.Lineage.Origin() == Restored
	case !haveIDs && c.foundedMillis() != other.foundedMillis():
		return c.foundedMillis() < other.foundedMillis()
	case c.Lineage.Generation() > 0 || other.Lineage.Generation() > 0:
		return c.Lineage.after(other.Lineage)
	case c.Cluster != other.Cluster: // an id that the other gets later will be younger
		return c.Cluster != ""
	}
	return cmp.Or(cmp.Compare(groupDateMillis(c.Group), groupDateMillis(other.Group)), cmp.Compare(c.Group, other.Group)) < 0
}

func (c Claim) isCopy() bool { return c.Lineage.Origin() == Copied }

package identity

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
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
}

// Encode returns the value of ClaimField.
func (c Claim) Encode() string {
	return strings.Join([]string{string(c.Cluster), c.Group, c.Lineage.String(), c.Proof}, "/")
}

// ParseClaim reads what Encode returns, and ignores further parts. The result does not alias text.
func ParseClaim(text string) (Claim, error) {
	if len(text) <= claimBytesMax && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' }) {
		if p := strings.Split(strings.Clone(text), "/"); len(p) >= 4 && p[1] != "" && ParseLineage(p[2]) != (Lineage{}) {
			return Claim{ClusterID(p[0]), p[1], ParseLineage(p[2]), p[3]}, nil
		}
	}
	return Claim{}, fmt.Errorf("%s %.64q is not CLUSTER/UUID/LINEAGE/PROOF", ClaimField, text)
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
	if c.Proof = ""; len(secret) > 0 && c.Lineage.Supersedes(Lineage{}) {
		mac := hmac.New(sha256.New, secret)
		mac.Write([]byte("raftmq claim/" + name + "/" + c.Encode()))
		c.Proof = hex.EncodeToString(mac.Sum(nil)[:16])
	}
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

// Outranks reports whether c wins a broker name against other. Among claims with cluster ids this is a total order of
// the histories, so the winner does not depend on who registers first: the older cluster, then an original before a
// copy, then the higher generation. Neither wins between two histories of generation 0 in one cluster, or if a missing
// cluster id leaves their relation open.
func (c Claim) Outranks(other Claim) bool {
	switch {
	case c.Lineage == other.Lineage || c.Group == "" || other.Group == "":
		return false
	case c.Group == other.Group:
		return c.Succeeds(other)
	case c.Cluster == "" || other.Cluster == "":
		takesOver := c.Lineage.Origin() == Restored && c.Lineage.after(other.Lineage)
		return other.Cluster == "" && !c.isCopy() && (takesOver || other.isCopy())
	case c.Cluster != other.Cluster:
		return c.Cluster < other.Cluster
	case c.isCopy() != other.isCopy():
		return other.isCopy()
	}
	return c.Lineage.after(other.Lineage)
}

func (c Claim) isCopy() bool { return c.Lineage.Origin() == Copied }

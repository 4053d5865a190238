package namesrv

import (
	"fmt"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Two histories may claim one broker name, for example after a recovery. identity.Claim orders them (design D47), and
// the routes have only members of the winner.

// outrankedError refuses a member of the losing history.
type outrankedError struct{ winner identity.Claim }

func (e *outrankedError) Error() string { return fmt.Sprintf("%v: %v", errConflict, e.winner) }
func (e *outrankedError) Unwrap() error { return errConflict }

// claimOf returns the claim of a registration or heartbeat.
func claimOf(fields protocol.Fields) (identity.Claim, error) {
	if text, ok := fields.Get(identity.ClaimField); ok {
		return identity.ParseClaim(text)
	}
	uuid, _ := fields.Get(protocol.RegisterGroupField)
	return identity.Claim{Group: uuid}, nil
}

// admitClaim refuses a claim that loses. A history without living members can be replaced by a new cluster. It still
// keeps out its predecessors and, if it required a login, losers that require none.
func (g *group) admitClaim(c identity.Claim) error {
	dropsLogin := g.claim.RequiresLogin && !c.RequiresLogin && c.Lineage != identity.Lineage{} // older releases do not say
	isDefended := len(g.members) > 0 || dropsLogin
	if g.claim.Succeeds(c) || (isDefended && g.claim.Outranks(c)) {
		return &outrankedError{g.claim.ShownTo(c.Ticket)}
	}
	return nil
}

// noteClaim records the claim of an admitted member. The leader knows best, but a follower may fill in what it omits.
func (g *group) noteClaim(r *registration) {
	known, c := g.claim, r.claim
	switch {
	case c.Group == "":
	case c.Lineage == known.Lineage && c.Cluster == "" && known.Cluster != "": // it has not applied the id yet
	case r.id == 0, known.Lineage == identity.Lineage{}, c.Lineage == known.Lineage && known.Cluster == "":
		g.claim = c
	}
}

// evict removes a broker group with all its members.
func (t *table) evict(g *group) (addresses []string) {
	for _, m := range g.members {
		addresses = append(addresses, m.addr)
		t.liveness.delete(m)
	}
	t.index.groupChanged(g)
	t.dropGroup(g)
	return addresses
}

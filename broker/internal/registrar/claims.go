package registrar

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/keyring"
)

// refusalLifetime is how long a refusal counts while its NameServer neither repeats it nor accepts the member.
const refusalLifetime = 30 * time.Second

// History is the part of a raftlog.Node that Claims needs.
type History interface {
	Lineage() string
	Supersede(lineage, toldBy string) bool
}

// Claims makes this member's claim to its broker name, and acts when a NameServer prefers another (design D47). Set the
// exported fields before Registrar.Run.
type Claims struct {
	History       History
	Cluster       func() identity.ClusterID
	RequiresLogin func() bool
	Fenced        func() bool
	Secrets       keyring.Ring // the secrets of the Raft group

	name        string
	clusterName string
	uuid        func() string
	logger      hclog.Logger
	lost        atomic.Pointer[outrankedError] // one of refusals

	mu       sync.Mutex
	refusals map[string]*outrankedError // by NameServer
}

// outrankedError is a NameServer's refusal in favour of another claim.
type outrankedError struct {
	winner identity.Claim
	at     time.Time
}

func (e *outrankedError) Error() string {
	const advice = "stop one of the two, or give them separate NameServers; if the other is gone for good, restart the NameServers"
	return fmt.Sprintf("%v (%v), so this one serves no clients; %s", identity.ErrOutranked, e.winner, advice)
}

// Lost returns why the member must serve no clients, or nil.
func (c *Claims) Lost() error {
	if e := c.lost.Load(); e != nil {
		return e
	}
	return nil
}

// Own returns this member's claim.
func (c *Claims) Own() identity.Claim {
	secret := c.Secrets.Own()
	return identity.Claim{
		Cluster:       c.Cluster(),
		Group:         c.uuid(),
		Lineage:       identity.ParseLineage(c.History.Lineage()),
		Ticket:        identity.NewTicket(c.clusterName, secret),
		RequiresLogin: c.RequiresLogin(),
		Fenced:        c.Fenced(),
	}.Signed(c.name, secret)
}

// isOutdated reports whether an earlier result of Own must be registered again.
func (c *Claims) isOutdated(old identity.Claim) bool {
	hasNewSecret := old.Ticket != identity.NewTicket(c.clusterName, c.Secrets.Own())
	return hasNewSecret || old.Cluster != c.Cluster() || old.RequiresLogin != c.RequiresLogin() || old.Fenced != c.Fenced()
}

// note takes the result of a request to a NameServer. Anybody may be able to register, so only a successor that knows
// the Raft secret ends the member for good.
func (c *Claims) note(addr string, err error) {
	var refusal *outrankedError
	if errors.As(err, &refusal) && refusal.winner.Succeeds(c.Own()) && c.isProved(refusal.winner) {
		defer c.History.Supersede(refusal.winner.Lineage.String(), "the NameServer "+addr) // it writes to the disk, so clients are refused first
	}
	switch before, now := c.update(addr, refusal, err == nil); {
	case before == nil && now != nil:
		c.logger.Error("the member has lost its broker name", "nameServer", addr, "error", now)
	case before != nil && now == nil:
		c.logger.Info("no name server prefers another broker group any more; serving again")
	}
}

func (c *Claims) isProved(other identity.Claim) bool {
	_, ok := c.Secrets.Find(func(secret []byte) bool { return other.IsProved(c.name, secret) })
	return ok
}

// update returns the value of c.lost before and after an answer.
func (c *Claims) update(addr string, refusal *outrankedError, accepted bool) (before, now *outrankedError) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if last := c.refusals[addr]; refusal != nil {
		c.refusals[addr] = refusal
	} else if last != nil && (accepted || time.Since(last.at) >= refusalLifetime) {
		delete(c.refusals, addr)
	}
	for _, e := range c.refusals {
		if now == nil || e.at.After(now.at) {
			now = e
		}
	}
	return c.lost.Swap(now), now
}

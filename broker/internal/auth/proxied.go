package auth

import (
	"fmt"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/remoting"
)

// CheckProxied returns the reason why u may not use a proxy's connection, or the zero Denial. All other decisions see
// the proxy's address, so u is refused altogether if a rule favors that address over the client's (design D54).
func (a *Authorizer) CheckProxied(u *users.Account, conn *remoting.Conn) users.Denial {
	client := rpc.ProxiedOn(conn).Address
	if !client.IsValid() {
		return users.Denial{}
	}
	if u, _ = a.Accounts().Current(u); u == nil || u.Super {
		return users.Denial{}
	}

	proxy := conn.RemoteAddr().Addr().Unmap()
	rule := u.Rules.Favors(proxy, client)
	if rule == nil {
		return users.Denial{}
	}
	return users.Denial{
		Reason: users.NoRule,
		Text: fmt.Sprintf("User:%s has no permission to use the proxy at %s from %s: the source addresses of its rule for %s allow "+
			"the proxy more than the client. Connect directly, or run a proxy on the client's machine", u.Name, proxy, client, rule.Pattern),
	}
}

// mayUseConnection is CheckProxied for a request.
func (a *Authorizer) mayUseConnection(r *rpc.Request) error {
	if why := a.CheckProxied(r.Account, r.Conn); why.Denied() {
		return a.Deny(r, why, a.AuthorizationEnabled())
	}
	return nil
}

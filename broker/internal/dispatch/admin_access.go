package dispatch

import (
	"cmp"
	"fmt"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/adminaccess"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// adminRefusal returns the end of the sentence that refuses a request. No request awaits the users here: serve keeps it
// in the gate until they are known.
func (d *Dispatcher) adminRefusal(verdict adminaccess.Verdict) string {
	if verdict == adminaccess.NeedsSuperUser {
		return "needs the credentials of a super user, because admin.require_login is set; raftmq user create NAME --super creates one"
	}
	return "is served to clients on the broker's machine or in admin.allow; " + cmp.Or(d.AdminAdvice, "add the client's address there")
}

// admit returns an error if r, which has been authenticated, is for administrators and its client is none. A forwarded
// request was admitted by the member that has the client's connection.
func (d *Dispatcher) admit(authorizer *auth.Authorizer, r *rpc.Request) error {
	ofAdminCommand := r.Rule.NeedsAdmin != nil && r.Rule.NeedsAdmin(r.Ext)
	queryNeedsLogin := r.Rule.Class == protocol.Query && d.AdminLogin.Load()
	if restricted := r.Rule.Class == protocol.Admin || ofAdminCommand || queryNeedsLogin; !restricted || r.Forwarded {
		return nil
	}
	request := d.adminRequest(r)
	if r.AuthorizedAt.Authorization && authorizer.AuthorizationEnabled() { // both, or the rules may not have been enforced for r
		request.Mode = adminaccess.ByRules
	}
	verdict := adminaccess.Decide(request)
	if verdict == adminaccess.Served {
		return nil
	}
	why := d.adminRefusal(verdict)
	if d.adminRefused.Allow(fmt.Sprint(r.Client.Addr(), r.Code)) {
		d.logger.Warn("admin request refused", "code", r.Code, "client", r.Client.String())
	}
	if ofAdminCommand {
		return rpc.Refuse(rpc.ErrNoPermission, "this request belongs to an admin command, so it %s", why)
	}
	return rpc.Refuse(rpc.ErrNoPermission, "this request %s", why)
}

// IsAdministrator reports whether the client of an authenticated request may send admin requests to this member while
// authorization is off.
func (d *Dispatcher) IsAdministrator(r *rpc.Request) bool {
	return adminaccess.IsAdministrator(d.adminRequest(r))
}

// adminRequest describes r as a request for administrators, in the mode that holds while authorization is off.
func (d *Dispatcher) adminRequest(r *rpc.Request) adminaccess.Request {
	request := adminaccess.Request{
		Mode:      adminaccess.ByAddress,
		ForAdmins: true,
		Trusted:   d.trusts(r),
		SuperUser: r.Account != nil && r.Account.Super,
	}
	if d.AdminLogin.Load() {
		request.Mode = adminaccess.ByLogin
	}
	return request
}

// trusts reports whether the address of r's client makes it an administrator.
func (d *Dispatcher) trusts(r *rpc.Request) bool {
	if sameMachine(r.Client, r.Conn.LocalAddr()) || d.adminNetworks.Load().allows(r.Client) {
		return true
	}
	return d.IsBrokerHost != nil && d.IsBrokerHost(r.Client.Addr())
}

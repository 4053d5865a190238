package dispatch

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/auth"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestARefusalNamesTheSettingThatCausesIt(t *testing.T) {
	d := &Dispatcher{logger: hclog.NewNullLogger()}
	d.SetAdminNetworks(nil)
	for login, want := range map[bool]string{false: "admin.allow", true: "admin.require_login"} {
		d.AdminLogin.Store(login)
		if err := d.admit(nil, remoteAdminRequest()); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("require_login is %v: got %v, want %s", login, err, want)
		}
	}
}

func remoteAdminRequest() *rpc.Request {
	return &rpc.Request{Request: &remoting.Request{Conn: &remoting.Conn{}}, Rule: &rpc.Rule{Class: protocol.Admin},
		Client: netip.MustParseAddrPort("192.0.2.2:1")}
}

// admin.require_login holds for queries too, unless the ACL rules decide.
func TestWhoMayQuery(t *testing.T) {
	d := &Dispatcher{logger: hclog.NewNullLogger()}
	d.SetAdminNetworks(nil)
	for _, c := range []struct{ login, rules, super, served bool }{
		{served: true},
		{login: true},
		{login: true, super: true, served: true},
		{login: true, rules: true, served: true},
	} {
		d.AdminLogin.Store(c.login)
		r := remoteAdminRequest()
		r.Rule.Class, r.AuthorizedAt.Authorization = protocol.Query, c.rules
		r.Account = &users.Account{Super: c.super}
		if err := d.admit(auth.New(nil, allSwitches(c.rules), d.logger), r); (err == nil) != c.served {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}

// allSwitches turns authentication and authorization on or off.
type allSwitches bool

func (s allSwitches) Bool(string, bool) bool { return bool(s) }

// Authorization can be switched between the check of a request's permissions and that of its address.
func TestAdminAccessWhileAuthorizationIsSwitched(t *testing.T) {
	d := &Dispatcher{logger: hclog.NewNullLogger()}
	d.SetAdminNetworks(nil)
	for _, before := range []bool{false, true} {
		for _, after := range []bool{false, true} {
			r := remoteAdminRequest()
			r.AuthorizedAt.Authorization = before
			if err := d.admit(auth.New(nil, allSwitches(after), d.logger), r); (err == nil) != (before && after) {
				t.Errorf("authorization was %v and is %v: %v", before, after, err)
			}
		}
	}
}

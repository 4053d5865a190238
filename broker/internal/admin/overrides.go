package admin

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/raftmq/raftmq/broker/internal/events"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// listOverrides answers a GET_BROKER_CONFIG that has admin.OverridesField.
func (a *brokerAdmin) listOverrides(r *rpc.Request, withPasswords bool) (err error) {
	o := admin.Overrides{
		Settings:   map[string]string{},
		Namespaces: slices.Sorted(maps.Keys(namesrvkv.FromRecords(a.State.Access().Texts))),
	}
	for name, value := range a.State.Settings() {
		if settings.Settable[name] != nil && value != "" {
			o.Settings[name] = value
		}
	}
	if withPasswords {
		if o.PasswordHashes, err = a.passwordHashes(r); err != nil {
			return err
		}
	}
	body, _ := json.Marshal(o) // plain structs always encode
	r.Succeed(protocol.Fields{}.Set(admin.OverridesField, "true"), body)
	return nil
}

// passwordHashes returns what is enough to sign requests as any user. So it needs a super user even while access
// control is off, although every administrator can then create one, and the audit log records who has read them.
func (a *brokerAdmin) passwordHashes(r *rpc.Request) (map[string][]byte, error) {
	accounts := a.auth.Accounts().Sorted()
	if len(accounts) == 0 {
		return nil, nil
	}
	if r.Account == nil || !r.Account.Super {
		return nil, rpc.Refuse(rpc.ErrNoPermission, "only a super user may export passwords: give the access key and the secret key of one")
	}
	hashes := map[string][]byte{}
	for _, u := range accounts {
		hashes[u.Name] = u.Key[:]
	}
	action, _ := r.Ext.Get(admin.FieldAction)
	a.events.RecordChange(events.Change{
		Request: "EXPORT_PASSWORDS",
		By:      r.Account.UserName(),
		From:    r.Origin(),
		Action:  rpc.TruncateTo(action, 32),
	})
	return hashes, nil
}

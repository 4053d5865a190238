package declare

import (
	"context"
	"slices"

	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// accessSwitches are the settings of raftmq acl on. Unlike the other keys of broker_config they hold in the whole
// cluster, are never pruned, and are exported only with the passwords, without which they would lock the clients out.
var accessSwitches = []string{"authenticationEnabled", "authorizationEnabled"}

func isAccessSwitch(key string) bool { return slices.Contains(accessSwitches, key) }

// planAccessSwitches changes them in one request, after all users and rules are in place.
func (p *plan) planAccessSwitches(context.Context) error {
	var changes []*change
	var request string
	for _, o := range p.file.Overrides {
		if !isAccessSwitch(o.Key) {
			continue
		}
		differs := slices.IndexFunc(sortedKeys(p.addrs), func(g string) bool { return p.overrides[o.Key][g] != o.Value })
		if differs < 0 {
			p.unchanged++
			continue
		}
		if isHarmless := o.Value == "false" && len(p.users) == 0; !isHarmless && !p.runsAsSuperUser() {
			p.refuse(admin.OverrideSubject+o.Key, "key", "only a super user of the cluster or of the file may change it; add --access-key and --secret-key-file")
		} else if o.Value == "true" {
			p.warn("once access control is on, requests without a user or a rule are refused; raftmq acl check shows them")
		}
		request += o.Key + "=" + o.Value + "\n"
		changes = append(changes, valueChange(kindOverride, o.Key, p.overrides[o.Key][sortedKeys(p.addrs)[differs]], o.Value))
	}
	if changes != nil {
		p.addEverywhere(switchAccess, admin.Request(protocol.CodeUpdateBrokerConfig, nil, []byte(request)), changes...)
	}
	return nil
}

// runsAsSuperUser reports whether the user who runs the command is a super user by the phase switchAccess.
func (p *plan) runsAsSuperUser() bool {
	if u, exists := p.users.first(p.self); exists {
		return u.Super && u.Disabled == nil
	}
	return slices.ContainsFunc(p.file.Users, func(u user) bool {
		return u.Name == p.self && u.Super && u.hasPassword() && !valueOr(u.Disabled, false)
	})
}

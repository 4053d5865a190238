package declare

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/shell"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func (p *plan) planUsers(ctx context.Context) error {
	var checks []admin.UserCheck
	changes := map[string]*change{}
	for _, u := range p.file.Users {
		p.declared[admin.UserSubject+u.Name], changes[u.Name] = u.At, p.userChange(u)
		if u.hasPassword() || !changes[u.Name].isEmpty() {
			salt := rand.Text()
			checks = append(checks, admin.UserCheck{
				Name:  u.Name,
				Super: u.Super,
				Salt:  salt,
				Proof: admin.PasswordProof(u.key(), salt),
			})
		}
	}
	for _, name := range p.toPrune(kindUser, admin.UserSubject, sortedKeys(p.users)) {
		checks = append(checks, admin.UserCheck{Name: name})
		p.addEverywhere(deleteAccess, admin.DeleteUser(name), &change{Action: actionDelete, Kind: kindUser, Name: name})
	}

	results, err := check(ctx, p, checks, func(_ string, some []admin.UserCheck) admin.ChangeCheck { return admin.ChangeCheck{Users: some} })

	for _, u := range p.file.Users {
		for g := range p.users[u.Name] {
			if u.hasPassword() && !results[g].SamePassword[u.Name] {
				changes[u.Name].note("password")
			}
		}
		isOld := func(g string) bool { return !results[g].TakesHashes }
		if u.PasswordHash != "" && !changes[u.Name].isEmpty() && slices.ContainsFunc(sortedKeys(p.addrs), isOld) {
			p.refuse(admin.UserSubject+u.Name, "password_hash", "brokers before release 0.9 need password or password_file")
		}
		p.planUser(u, changes[u.Name])
		p.planRules(u)
		p.pruneRules(u)
	}
	return err
}

// userChange compares a user in all broker groups, without password and rules.
func (p *plan) userChange(u user) *change {
	c := newChange(kindUser, u.Name, p.users[u.Name] != nil)
	for _, b := range p.brokers {
		old, has := p.users[u.Name][b.Name]
		if !has && c.Action == actionUpdate {
			c.note("added to %s", b.Name)
		}
		c.compare(old, user{Super: u.Super, Disabled: unlessDefault(valueOr(u.Disabled, old.Disabled != nil), false)})
	}
	return c
}

func (p *plan) planUser(u user, c *change) {
	old, exists := p.users.first(u.Name)
	when := putAccess
	switch subject := admin.UserSubject + u.Name; {
	case c.isEmpty():
		p.unchanged++
		return
	case !exists && !u.hasPassword(): // as in an export
		u.Password = rand.Text()
		p.warn("user %s has no password in the file, and cannot sign in until you add one or run: raftmq user update %[1]s --password", shell.Quote(u.Name))
	case len(p.users[u.Name]) < len(p.brokers):
		u.Disabled = cmp.Or(u.Disabled, old.Disabled)
		if !u.hasPassword() {
			p.refuse(subject, "name", "some broker groups lack the user, so it needs password or password_file")
		}
	case u.Name == p.self:
		when = putOwnUser
		if (old.Super && !u.Super) || valueOr(u.Disabled, false) {
			p.refuse(subject, "name", "the user who runs this command cannot be disabled or lose super; correct the file, or run it as another user")
		}
	}
	info := admin.UserChange(u.Name, u.Password, &u.Super, u.Disabled)
	put := admin.PutUser(info)
	if u.PasswordHash != "" {
		put = admin.PutUserWithHash(admin.UserWithHash{UserInfo: info, Hash: u.key()})
	}
	p.addEverywhere(when, put, c)
}

// planRules puts all changed rules of a user in one request, so that none takes effect without its exceptions.
func (p *plan) planRules(u user) {
	wanted, changed := effects(u.Rules), map[string]*change{}
	for _, b := range p.brokers {
		present := effects(p.users[u.Name][b.Name].Rules)
		for slot, effect := range wanted {
			if was := present[slot]; was != effect {
				changed[slot] = newChange(kindRule, u.Name+" "+slot, was != "")
				changed[slot].note("%s", strings.TrimPrefix(was+" -> "+effect, " -> "))
			}
		}
	}
	for _, r := range u.Rules {
		p.checkClusterName(u.Name, r, changed[r.slot()] != nil)
	}
	p.unchanged += len(wanted) - len(changed)
	if len(changed) == 0 {
		return
	}
	var changes []*change
	for _, c := range changed {
		changes = append(changes, c)
	}
	acl := aclOf(u.Name, slices.DeleteFunc(slices.Clone(u.Rules), func(r rule) bool { return changed[r.slot()] == nil }))
	p.addEverywhere(putAccess, admin.Request(protocol.CodeAuthCreateACL, &protocol.ACLHeader{Subject: acl.Subject}, acl.Encode()), changes...)
}

// checkClusterName warns of a rule for another cluster, and refuses a new denial of that kind, as the brokers would.
func (p *plan) checkClusterName(user string, r rule, isChanged bool) {
	pattern, _ := access.ParsePattern(r.Resource) // it was validated
	switch err := pattern.CheckCluster(p.brokers[0].Cluster); {
	case err != nil && r.Deny != nil && isChanged:
		p.refuse(admin.UserSubject+user, "rule", "%v", err)
	case err != nil:
		p.warn("user %s: %v", user, err)
	}
}

// quotaPrefix and the subject of a quota name the quota itself.
const quotaPrefix = "Quota:"

func (p *plan) planQuotas(ctx context.Context) error {
	for _, q := range p.file.Quotas {
		p.declared[quotaPrefix+q.Subject] = q.At
		c := newChange(kindQuota, q.Subject, p.quotas[q.Subject] != nil)
		for _, b := range p.brokers {
			c.compare(p.quotas[q.Subject][b.Name], quotaOf(q.Subject, q.limits))
		}
		switch {
		case c.isEmpty():
			p.unchanged++
		case !p.willHave(q.Subject):
			p.refuse(quotaPrefix+q.Subject, "subject", "the subject is neither in the file nor in the cluster%s", p.suggest(q.Subject))
		default:
			p.addEverywhere(putAccess, admin.Request(admin.CodeSetQuota, &admin.QuotaHeader{Subject: q.Subject, Limits: q.limits}, nil), c)
		}
	}
	for _, subject := range p.toPrune(kindQuota, quotaPrefix, sortedKeys(p.quotas)) {
		remove := admin.Request(admin.CodeDeleteQuota, &admin.QuotaHeader{Subject: subject}, nil)
		p.addEverywhere(deleteAccess, remove, &change{Action: actionDelete, Kind: kindQuota, Name: subject})
	}
	_, err := check(ctx, p, slices.Concat(p.steps[putAccess], p.steps[deleteAccess]), func(string, []step) admin.ChangeCheck {
		return admin.ChangeCheck{Access: true}
	})
	return err
}

func (p *plan) willHave(subject string) bool {
	_, declared := p.declared[subject]
	return declared || p.hasSubject(subject)
}

// suggest is command.Suggest for a subject, among those of the file and the cluster.
func (p *plan) suggest(subject string) string {
	if len(p.problems)+len(p.warnings) > problemsMax { // each call compares all names
		return ""
	}
	kind, name, _ := strings.Cut(subject, ":")
	names := map[string][]string{admin.QuotaTopic: sortedKeys(p.topics), admin.QuotaGroup: sortedKeys(p.groups), admin.QuotaUser: sortedKeys(p.users)}[kind]
	for _, other := range sortedKeys(p.declared) {
		if other, ok := strings.CutPrefix(other, kind+":"); ok {
			names = append(names, other)
		}
	}
	return command.Suggest(name, names)
}

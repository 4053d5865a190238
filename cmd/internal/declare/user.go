package declare

import (
	"cmp"
	"encoding/hex"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/admin"
	"github.com/raftmq/raftmq/internal/cidr"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// user is a block of the file. docs/apply.md describes the keys.
type user struct {
	Name         string `key:"name"`
	Password     string `key:"password" secret:"true"`
	PasswordFile string `key:"password_file"`
	PasswordHash string `key:"password_hash"`
	Super        bool   `key:"super"`
	Disabled     *bool  `key:"disabled"`
	Rules        []rule `key:"rule"`

	At config.Place
}

type rule struct {
	Resource string   `key:"resource"`
	Allow    []string `key:"allow"`
	Deny     []string `key:"deny"`
	From     []string `key:"from"`
	Default  bool     `key:"default"`

	At config.Place
}

// validate also replaces PasswordFile with Password.
func (u *user) validate(cmd *cobra.Command, report reporter) {
	report(u.At, "name", cmp.Or(unless(u.Name != "", "a user needs one"), access.ValidateUserName(u.Name)))
	source := "the variable for user " + u.Name
	if u.PasswordFile != "" {
		report(u.At, "password_file", unless(u.Password == "", "it excludes password"))
		if source = u.PasswordFile; !filepath.IsAbs(source) {
			source = filepath.Join(filepath.Dir(u.At.File()), source)
		}
		password, err := command.ReadSecret(source)
		u.Password, u.PasswordFile = password, ""
		report(u.At, "password_file", err)
	}
	if u.Password != "" {
		command.WarnOfPassword(cmd, source, u.Password)
	}
	if u.PasswordHash != "" {
		hash, err := hex.DecodeString(u.PasswordHash)
		report(u.At, "password_hash", cmp.Or(unless(u.Password == "", "it excludes password and password_file"),
			unless(err == nil && len(hash) == access.KeySize, "write what raftmq export --passwords prints")))
	}
	for i := range u.Rules {
		u.Rules[i].validate(cmd, report)
	}
	report(u.At, "rule", unless(len(aclOf(u.Name, u.Rules).Encode()) <= math.MaxUint16, "the rules exceed 64 KiB; use prefixes such as Topic:orders*"))
}

func (u *user) hasPassword() bool { return u.Password != "" || u.PasswordHash != "" }

// key returns the stored form of a valid user's password.
func (u *user) key() []byte {
	if u.PasswordHash != "" {
		hash, _ := hex.DecodeString(u.PasswordHash) // it was validated
		return hash
	}
	key := access.NewKey(u.Password)
	return key[:]
}

// validate also gives the rule the spelling that brokers list.
func (r *rule) validate(cmd *cobra.Command, report reporter) {
	ifDenial := func(unmatched error) error { // a permission that matches nothing does no harm
		if unmatched == nil || r.Deny != nil {
			return unmatched
		}
		warn(cmd, "%s: %v", r.At.File(), unmatched)
		return nil
	}

	pattern, err := access.ParsePattern(r.Resource)
	report(r.At, "resource", err)
	if err == nil {
		report(r.At, "resource", ifDenial(access.CheckRule(r.Resource, r.Deny != nil, nil)))
	}
	report(r.At, "allow", unless((r.Allow == nil) != (r.Deny == nil), "a rule needs either allow or deny"))
	r.Resource = pattern.String()

	for key, names := range map[string]*[]string{"allow": &r.Allow, "deny": &r.Deny} {
		if *names != nil {
			actions, err := access.ParseActions(strings.Split(strings.Join(*names, ","), ","))
			report(r.At, key, err)
			*names = lowerCase(actions.Names())
		}
	}

	anywhere := r.From == nil
	report(r.At, "from", unless(anywhere || (len(r.From) > 0 && !slices.Contains(r.From, "")), "it is empty; leave it out for all addresses"))
	for i, text := range r.From {
		source, err := access.ParseSource(text)
		report(r.At, "from", cmp.Or(err, ifDenial(cidr.Check(source))))
		r.From[i], anywhere = source.String(), anywhere || !source.IsValid()
		if source.IsSingleIP() {
			r.From[i] = source.Addr().String()
		}
	}
	if anywhere {
		r.From = nil
	}
}

func lowerCase(names []string) []string {
	return strings.Fields(strings.ToLower(strings.Join(names, " ")))
}

func (r *rule) policyType() string {
	if r.Default {
		return "Default"
	}
	return "Custom"
}

// slot names the rules of a user that brokers replace and delete together.
func (r *rule) slot() string {
	if r.Default {
		return r.Resource + " (default)"
	}
	return r.Resource
}

// effect describes a rule without its slot.
func (r *rule) effect() string {
	text := "allow " + strings.Join(r.Allow, ",")
	if r.Deny != nil {
		text = "deny " + strings.Join(r.Deny, ",")
	}
	if r.From != nil {
		text += " from " + strings.Join(r.From, ",")
	}
	return text
}

func compareRules(a, b rule) int {
	return cmp.Or(cmp.Compare(a.slot(), b.slot()), cmp.Compare(a.effect(), b.effect()))
}

// effects describes rules by slot.
func effects(rules []rule) map[string]string {
	all := map[string]string{}
	for _, r := range slices.SortedFunc(slices.Values(rules), compareRules) {
		all[r.slot()] = strings.TrimPrefix(all[r.slot()]+" and "+r.effect(), " and ")
	}
	return all
}

func aclOf(name string, rules []rule) protocol.ACLInfo {
	info := protocol.ACLInfo{Subject: admin.UserSubject + name}
	entries := map[string][]protocol.PolicyEntryInfo{}
	for _, r := range rules {
		e := protocol.PolicyEntryInfo{Resource: r.Resource, Decision: "Allow", Actions: r.Allow, SourceIPs: r.From}
		if r.Deny != nil {
			e.Decision, e.Actions = "Deny", r.Deny
		}
		entries[r.policyType()] = append(entries[r.policyType()], e)
	}
	for _, kind := range slices.Sorted(maps.Keys(entries)) {
		info.Policies = append(info.Policies, protocol.PolicyInfo{PolicyType: kind, Entries: entries[kind]})
	}
	return info
}

// rulesOf is the inverse of aclOf.
func rulesOf(info protocol.ACLInfo) (rules []rule) {
	for _, p := range info.Policies {
		for _, e := range p.Entries {
			r := rule{
				Resource: e.Resource,
				Allow:    lowerCase(e.Actions),
				From:     append([]string(nil), e.SourceIPs...),
				Default:  p.PolicyType == "Default",
			}
			if e.Decision == "Deny" {
				r.Allow, r.Deny = nil, r.Allow
			}
			rules = append(rules, r)
		}
	}
	slices.SortFunc(rules, compareRules)
	return rules
}

// quotaBlock has the flags of raftmq quota set.
type quotaBlock struct {
	Subject         string `key:"subject"`
	SendMessages    string `key:"send_messages"`
	SendBytes       string `key:"send_bytes"`
	ConsumeMessages string `key:"consume_messages"`
	ConsumeBytes    string `key:"consume_bytes"`

	At     config.Place
	limits admin.QuotaLimits // all four, set by validate
}

type rateKey struct {
	key, limit string
	text       *string
}

func (q *quotaBlock) rates() []rateKey {
	return []rateKey{
		{"send_messages", admin.LimitSendMessages, &q.SendMessages}, {"send_bytes", admin.LimitSendBytes, &q.SendBytes},
		{"consume_messages", admin.LimitConsumeMessages, &q.ConsumeMessages}, {"consume_bytes", admin.LimitConsumeBytes, &q.ConsumeBytes},
	}
}

func (q *quotaBlock) validate(report reporter) {
	subject, err := admin.ParseQuotaSubject(q.Subject)
	report(q.At, "subject", err)
	if err == nil {
		q.Subject = subject.String()
	}
	q.limits = admin.QuotaLimits{}
	limited := false
	for _, r := range q.rates() {
		rate, err := admin.ParseLimit(r.limit, cmp.Or(*r.text, "unlimited"))
		report(q.At, r.key, cmp.Or(err, admin.QuotaLimits{r.limit: rate}.Check(subject)))
		q.limits[r.limit], limited = rate, limited || !math.IsInf(rate, 1)
	}
	report(q.At, "subject", unless(limited, "the quota has no limit"))
}

func quotaOf(subject string, limits admin.QuotaLimits) quotaBlock {
	q := quotaBlock{Subject: subject}
	for _, r := range q.rates() {
		if rate := limits[r.limit]; rate > 0 && !math.IsInf(rate, 1) {
			*r.text = admin.FormatLimit(r.limit, rate)
		}
	}
	return q
}

package broker

import (
	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// User describes a user and its access rules. It contains nothing derived from the password.
type User struct {
	Name     string `json:"name"`
	Super    bool   `json:"super,omitempty"`    // a super user may do everything
	Disabled bool   `json:"disabled,omitempty"` // a disabled user cannot authenticate
	Rules    []Rule `json:"rules"`
}

// Rule is an access rule: it allows or denies a user actions on a resource.
type Rule struct {
	Resource string   `json:"resource"`          // resource or pattern, such as Topic:orders
	Actions  []string `json:"actions"`           // such as Pub and Sub
	Deny     bool     `json:"deny,omitempty"`    // the rule denies the actions instead of allowing them
	From     []string `json:"from,omitempty"`    // client addresses and networks to which the rule applies; empty means all
	Default  bool     `json:"default,omitempty"` // the rule applies only if no other rule matches
}

// Users returns all users of the broker group, sorted by name.
func (i *Inspector) Users() []User {
	all := []User{}
	for _, a := range i.auth.Accounts().Sorted() {
		u := User{Name: a.Name, Super: a.Super, Disabled: a.Disabled, Rules: []Rule{}}
		for _, p := range users.FormatPolicies(a.Rules) {
			for _, e := range p.Entries {
				u.Rules = append(u.Rules, convertRule(&e, p.PolicyType == users.PolicyDefault))
			}
		}
		all = append(all, u)
	}
	return all
}

func convertRule(e *protocol.PolicyEntryInfo, isDefault bool) Rule {
	return Rule{
		Resource: e.Resource,
		Actions:  e.Actions,
		Deny:     e.Decision == "Deny",
		From:     e.SourceIPs,
		Default:  isDefault,
	}
}

// TopicUser describes a user's access to one topic. In each list, the first rule that applies to the client's address
// decides. If none applies, access is denied.
type TopicUser struct {
	Name     string `json:"name"`
	Super    bool   `json:"super,omitempty"`    // a super user may do everything
	Disabled bool   `json:"disabled,omitempty"` // a disabled user cannot authenticate
	Read     []Rule `json:"read"`               // rules for consuming
	Write    []Rule `json:"write"`              // rules for sending
}

// TopicUsers returns all users, sorted by name, each with the rules that decide its access to the topic.
func (i *Inspector) TopicUsers(topic string) []TopicUser {
	all, on := []TopicUser{}, rpc.TopicResource(topic)
	for _, a := range i.auth.Accounts().Sorted() {
		all = append(all, TopicUser{
			Name:     a.Name,
			Super:    a.Super,
			Disabled: a.Disabled,
			Read:     decidingRules(a, on, access.Sub),
			Write:    decidingRules(a, on, access.Pub),
		})
	}
	return all
}

// decidingRules returns the rules of a that decide an action on a resource, in order of precedence.
func decidingRules(a *users.Account, on access.Resource, action access.Action) []Rule {
	rules := []Rule{}
	for _, p := range users.FormatPolicies(access.Rules{Custom: a.Rules.Deciding(a.Rules.Resolve(on, action))}) {
		for _, e := range p.Entries {
			rules = append(rules, convertRule(&e, false))
		}
	}
	return rules
}

// ClusterName returns the name that access rules for a cluster must match.
func (i *Authority) ClusterName() string { return i.auth.Cluster }

// Checks reports whether access rules are enforced, that is, whether both authentication and authorization are enabled.
func (i *Authority) Checks() bool {
	return i.auth.AuthenticationEnabled() && i.auth.AuthorizationEnabled()
}

// AccessVersion returns a counter that increases with every change to users or access rules that this member applies.
func (i *Inspector) AccessVersion() uint64 { return i.state.Access().Version }

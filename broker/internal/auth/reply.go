package auth

import (
	"net/netip"
	"slices"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/internal/users"
)

// CanReplyTo reports whether the user of r could have received a request message from requester, who connects from the
// given address. That is the case if they are the same user, or if there is a topic to which requester may send and
// which the user of r may consume.
func (a *Authorizer) CanReplyTo(r *rpc.Request, requester *users.Account, from netip.Addr) bool {
	sharesTopic := func(topic string) bool {
		on := rpc.TopicResource(topic)
		return !a.Check(requester, from, on, access.Pub).Denied() && !a.Check(r.Account, r.Client.Addr(), on, access.Sub).Denied()
	}
	if requester.UserName() == r.Account.UserName() || sharesTopic(unnamedTopic) {
		return true
	}
	// Rules distinguish topics only by the names and prefixes in their patterns, so it is enough to try one topic for each
	// pattern.
	all := a.Accounts()
	for _, u := range []*users.Account{all.Lookup(requester.UserName()), all.Lookup(r.Account.UserName())} {
		for _, rule := range slices.Concat(u.Rules.Custom, u.Rules.Default) {
			topic := rule.Pattern.Name
			if rule.Pattern.Prefix {
				topic += unnamedTopic
			}
			if rule.Pattern.Kind == access.Topic && !msginfo.IsSharedTopic(topic) && sharesTopic(topic) {
				return true
			}
		}
	}
	return false
}

// unnamedTopic represents the topics that no rule names. Appended to a prefix, it represents the topics with that
// prefix that no longer pattern matches.
const unnamedTopic = "\x00"

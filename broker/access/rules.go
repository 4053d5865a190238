package access

import (
	"fmt"
	"net/netip"
	"strings"

	"github.com/raftmq/raftmq/internal/cidr"
)

// Rule allows or denies actions on some resources.
type Rule struct {
	Pattern Pattern
	Actions Action
	Sources []netip.Prefix // of the client; none: any
	Deny    bool
}

// Rules are those of one user. Default ones count for what no other matches.
type Rules struct {
	Custom, Default []Rule
	// Cluster is the name of the cluster in which the rules decide. Without it, only rules for all clusters match one.
	Cluster string
}

// ParseSource reads an address, a network, or * for any, which is the zero Prefix.
func ParseSource(text string) (netip.Prefix, error) {
	text = strings.TrimSpace(text)
	if text == "*" || text == "" {
		return netip.Prefix{}, nil
	}
	network, err := cidr.Parse(text)
	if err != nil {
		return network, fmt.Errorf("source %w", err)
	}
	return network, nil
}

func (r *Rule) matches(on Resource, action Action, from netip.Addr) bool {
	return r.Actions&action != 0 && r.Pattern.matches(on) && r.appliesAt(from)
}

func (r *Rule) appliesAt(from netip.Addr) bool {
	for _, s := range r.Sources {
		if s.Contains(from) {
			return true
		}
	}
	return len(r.Sources) == 0
}

// Decide reports whether a client at an address may do one of the actions, and the rule that says so; nil: none matches, so it may not.
func (r *Rules) Decide(on Resource, actions Action, from netip.Addr) (allowed bool, by *Rule) {
	from = from.Unmap()
	for _, rules := range [][]Rule{r.Custom, r.Default} {
		for action := Pub; action <= List; action <<= 1 {
			if actions&action == 0 {
				continue
			}
			if one := decide(rules, on, action, from); one != nil && (by == nil || by.Deny) {
				by = one
			}
		}
		if by != nil {
			return !by.Deny, by
		}
	}
	return false, nil
}

// decide returns the rule that counts: the most exact one, and of equal ones one that denies.
func decide(rules []Rule, on Resource, action Action, from netip.Addr) (by *Rule) {
	for i := range rules {
		one := &rules[i]
		if !one.matches(on, action, from) {
			continue
		}
		if by == nil || one.Pattern.exactness() > by.Pattern.exactness() || one.Deny && one.Pattern.exactness() == by.Pattern.exactness() {
			by = one
		}
	}
	return by
}

// Favors returns a rule through which a client at one address may have a right that it lacks at another: one that
// allows only the first, or denies only the second. If it returns nil, all that Decide allows at the first address, it
// allows at the second too.
func (r *Rules) Favors(first, second netip.Addr) *Rule {
	for _, rules := range [][]Rule{r.Custom, r.Default} {
		for i := range rules {
			atFirst, atSecond := rules[i].appliesAt(first.Unmap()), rules[i].appliesAt(second.Unmap())
			if atFirst != atSecond && atFirst != rules[i].Deny {
				return &rules[i]
			}
		}
	}
	return nil
}

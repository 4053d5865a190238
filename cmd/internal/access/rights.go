package access

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// difference is an operation that a user may do in only one of the two clusters.
type difference struct {
	AllowsMore bool     `json:"allows_more"` // this cluster allows it; otherwise RocketMQ does
	What       string   `json:"what"`
	Resources  []string `json:"resources"` // a name that ends in * stands for those that no other rule names
	Requests   []int32  `json:"requests"`  // the request codes

	isUnchecked bool // RocketMQ checks no rule for one of its resources
}

func (d difference) String() string {
	const shownMax = 3
	resources := strings.Join(d.Resources[:min(len(d.Resources), shownMax)], ", ")
	if more := len(d.Resources) - shownMax; more > 0 {
		resources += fmt.Sprintf(" and %d more", more)
	}
	return d.What + " (" + resources + ")"
}

// rights are the rules of a user in RocketMQ and in this cluster.
type rights struct{ theirs, ours access.Rules }

// differences compares the two for each operation. A rule treats alike all names that it matches, and all addresses in
// one of its sources, so a sample for each rule covers every request.
func (r *rights) differences(operations []operation) (all []difference) {
	samples, addresses := r.samples(), r.addresses()
	for _, op := range operations {
		for _, allowsMore := range []bool{true, false} {
			var resources []string
			for _, from := range addresses {
				resources = append(resources, r.compare(op, samples, from, allowsMore)...)
			}
			slices.Sort(resources)
			if len(resources) > 0 {
				all = append(all, difference{
					AllowsMore:  allowsMore,
					What:        op.what,
					Resources:   slices.Compact(resources),
					Requests:    op.requests,
					isUnchecked: slices.ContainsFunc(op.needs, func(n need) bool { return n.theirs == 0 }),
				})
			}
		}
	}
	return all
}

// compare returns the resources because of which only this cluster allows an operation, or without allowsMore only
// RocketMQ.
func (r *rights) compare(op operation, samples []sample, from netip.Addr, allowsMore bool) (resources []string) {
	for _, n := range op.needs {
		isPossible := false
		for _, s := range samples {
			if !n.concerns(s.on) {
				continue
			}
			one, other := n.ours(&r.ours, s.on, from), n.theirs == 0 || rocketMQAllows(&r.theirs, s.on, n.theirs, from)
			if !allowsMore {
				one, other = other, one
			}
			isPossible = isPossible || one
			if one && !other {
				resources = append(resources, s.shown)
			}
		}
		if !isPossible {
			return nil
		}
	}
	return resources
}

// rocketMQAllows decides as RocketMQ 5 does: by the most exact rule that has any of the actions, whereas raftmq allows
// a request if it allows any of its actions. A dead-letter topic is an ordinary one there.
// Source: AclAuthorizationHandler.
func rocketMQAllows(rules *access.Rules, on access.Resource, actions access.Action, from netip.Addr) bool {
	if on.Kind == access.Cluster {
		on.Name = rules.Cluster
	}
	merged := func(all []access.Rule) (some []access.Rule) {
		for _, rule := range all {
			if rule.Actions&actions != 0 {
				rule.Actions = access.Get
				some = append(some, rule)
			}
		}
		return some
	}
	allowed, _ := (&access.Rules{Custom: merged(rules.Custom), Default: merged(rules.Default)}).Decide(on, access.Get, from)
	return allowed
}

// sample is a resource that stands for all which the same rules match.
type sample struct {
	on    access.Resource
	shown string
}

// anyName follows a prefix in a sample. No rule can name it, because no real name has it.
const anyName = "\x00"

func (r *rights) samples() (all []sample) {
	known := map[access.Resource]bool{}
	add := func(kind access.Kind, name string) {
		if on := (access.Resource{Kind: kind, Name: name}); !known[on] {
			known[on] = true
			all = append(all, sample{on, strings.Replace(on.String(), anyName, "*", 1)})
		}
	}
	addGroup := func(name string) {
		add(access.Group, name)
		add(access.Topic, message.DLQPrefix+name)
	}
	add(access.Cluster, anyName)
	add(access.Topic, anyName)
	addGroup(anyName)

	for _, rule := range r.all() {
		name := rule.Pattern.Name
		if rule.Pattern.Prefix {
			name += anyName
		}
		switch {
		case rule.Pattern.Kind == access.Group:
			addGroup(name)
		case rule.Pattern.Kind == access.Topic && !message.IsRetryTopic(name): // its consumer group decides in both
			add(access.Topic, name)
		}
	}
	return all
}

// addresses returns one for each source of a rule, and one outside the narrow ones.
func (r *rights) addresses() []netip.Addr {
	all := []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()}
	for _, rule := range r.all() {
		for _, source := range rule.Sources {
			all = append(all, source.Addr())
		}
	}
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

func (r *rights) all() []access.Rule {
	return slices.Concat(r.theirs.Custom, r.theirs.Default, r.ours.Custom, r.ours.Default)
}

// parseRules converts policies for the cluster with this name. It leaves out what does not parse, as a broker refuses
// that.
func parseRules(policies []protocol.PolicyInfo, cluster string) access.Rules {
	rules := access.Rules{Cluster: cluster}
	for _, p := range policies {
		to := &rules.Custom
		if strings.EqualFold(p.PolicyType, "Default") {
			to = &rules.Default
		}
		for _, e := range p.Entries {
			if rule, ok := parseRule(e); ok {
				*to = append(*to, rule)
			}
		}
	}
	return rules
}

func parseRule(e protocol.PolicyEntryInfo) (rule access.Rule, ok bool) {
	pattern, patternErr := access.ParsePattern(e.Resource)
	actions, actionsErr := access.ParseActions(e.Actions)
	rule = access.Rule{Pattern: pattern, Actions: actions, Deny: strings.EqualFold(e.Decision, "Deny")}
	for _, text := range e.SourceIPs {
		source, err := access.ParseSource(text)
		if err != nil || !source.IsValid() {
			rule.Sources = nil
			break
		}
		rule.Sources = append(rule.Sources, source)
	}
	return rule, patternErr == nil && actionsErr == nil
}

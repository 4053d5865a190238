package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
)

// This file translates between rules and the permissions of RocketMQ 4. There, a topic or consumer group has PUB, SUB,
// both, or DENY, and a name without an entry has the default of its kind. Source: PlainPermissionManager#checkPerm,
// Permission#parseResourcePerms (RocketMQ 4.9.8).

var plainPerms = map[string]Action{"DENY": 0, "PUB": Pub, "SUB": Sub, "PUB|SUB": Pub | Sub, "SUB|PUB": Pub | Sub}

var traceTopic = Pattern{Kind: Topic, Name: message.TraceTopic}

// plainPermOf reads a permission in any letter case, with blanks or without.
func plainPermOf(text string) (may Action, ok bool) {
	may, ok = plainPerms[strings.ToUpper(strings.ReplaceAll(text, " ", ""))]
	return may, ok
}

// IsPlainPerm reports whether a text is a permission of RocketMQ 4.
func IsPlainPerm(text string) bool {
	_, ok := plainPermOf(text)
	return ok
}

// PlainPerms are the permissions of a RocketMQ 4 account. An empty default or a nil list leaves that part of an account
// unchanged.
type PlainPerms struct {
	DefaultTopic, DefaultGroup string
	Topics, Groups             []string // entries such as orders=PUB|SUB
}

// WithPlain returns r with the permissions of a RocketMQ 4 account in place of its rules for topics and consumer
// groups. A topic entry for %RETRY%name is an entry for that consumer group, and overrides one in Groups. If p has a
// default for topics, the result also has the implicit rules of every RocketMQ 4 account in the cluster with the given
// name.
func (r *Rules) WithPlain(p PlainPerms, cluster string) (Rules, error) {
	isRetry := func(entry string) bool { return message.IsRetryTopic(strings.TrimSpace(entry)) }
	custom, err := SetPlain(r.Custom, Topic, p.DefaultTopic, slices.DeleteFunc(slices.Clone(p.Topics), isRetry))
	if err != nil {
		return Rules{}, err
	}
	if custom, err = SetPlain(custom, Group, p.DefaultGroup, p.Groups); err != nil {
		return Rules{}, err
	}
	for _, entry := range p.Topics {
		if group, ok := strings.CutPrefix(strings.TrimSpace(entry), message.RetryPrefix); ok {
			if custom, err = setEntry(custom, Group, group); err != nil {
				return Rules{}, err
			}
			custom = denyInherited(custom, Group)
		}
	}
	result := Rules{Custom: custom, Default: r.Default}
	if p.DefaultTopic != "" {
		for _, rule := range implicitRules(cluster) {
			result.Default = append(without(result.Default, func(p Pattern) bool { return p == rule.Pattern }), rule)
		}
	}
	return result, nil
}

// implicitRules hold for every RocketMQ 4 account. They are default rules, so the account's own permissions take
// precedence and Plain does not show them.
func implicitRules(cluster string) []Rule {
	rules := []Rule{
		// Naming the dead-letter topics makes them ordinary topics (see Resolve). Topic:* and entries for single topics then
		// decide before this rule does.
		{Pattern: Pattern{Kind: Topic, Name: message.DLQPrefix, Prefix: true}, Actions: All, Deny: true},
		{Pattern: traceTopic, Actions: Pub},
	}
	if replies := cluster + message.ReplyTopicPostfix; message.ValidateTopic(replies) == nil { // RocketMQ 4 does not check replies
		rules = append(rules, Rule{Pattern: Pattern{Kind: Topic, Name: replies}, Actions: Pub})
	}
	return rules
}

// SetPlain replaces the rules for a kind with permissions of RocketMQ 4: the default, and entries such as
// orders=PUB|SUB. An empty default or nil entries leave that part unchanged. An entry replaces the default for its name
// rather than adding to it, and the last entry for a name counts.
func SetPlain(rules []Rule, kind Kind, byDefault string, perms []string) (_ []Rule, err error) {
	if byDefault == "" && perms == nil {
		return rules, nil
	}
	whole := Pattern{Kind: kind, Prefix: true}
	if byDefault != "" {
		if rules, err = setPerm(rules, whole, byDefault); err != nil {
			return nil, err
		}
	}
	if perms != nil {
		rules = without(rules, func(p Pattern) bool { return p.Kind == kind && p != whole })
	}
	for _, entry := range perms {
		if rules, err = setEntry(rules, kind, entry); err != nil {
			return nil, err
		}
	}
	return denyInherited(rules, kind), nil
}

// setEntry replaces the rules for one name with an entry such as orders=PUB|SUB.
func setEntry(rules []Rule, kind Kind, entry string) ([]Rule, error) {
	name, perm, found := strings.Cut(entry, "=")
	if name = strings.TrimSpace(name); !found || name == "" {
		return nil, fmt.Errorf("%q is no permission of a %s: write name=PUB|SUB", entry, strings.ToLower(kind.String()))
	}
	if strings.Contains(name, "*") {
		return nil, fmt.Errorf("%q: permissions have whole names only; createAcl makes rules for those that begin alike", entry)
	}
	return setPerm(rules, Pattern{Kind: kind, Name: name}, perm)
}

// setPerm replaces the rules for a pattern with a permission.
func setPerm(rules []Rule, on Pattern, perm string) ([]Rule, error) {
	may, ok := plainPermOf(perm)
	if !ok {
		return nil, fmt.Errorf("%s: permission %q is none of PUB, SUB, PUB|SUB, DENY", on, perm)
	}
	rules = without(rules, func(p Pattern) bool { return p == on })
	switch {
	case may != 0:
		return append(rules, Rule{Pattern: on, Actions: may}), nil
	case on.Prefix: // what no rule allows is denied anyway
		return rules, nil
	}
	return append(rules, Rule{Pattern: on, Actions: All &^ unchecked(on), Deny: true}), nil
}

// unchecked returns the actions that RocketMQ 4 allows whatever an account's permissions say: everyone may publish
// message traces.
func unchecked(on Pattern) Action {
	if on == traceTopic {
		return Pub
	}
	return 0
}

// denyInherited adds a rule that denies the other action to each name that has only PUB or only SUB, if a more general
// rule would allow that action. Rules decide each action separately, so without it orders=PUB would inherit Sub from a
// default of SUB.
func denyInherited(rules []Rule, kind Kind) []Rule {
	byPattern := actionsByPattern(rules)
	byDefault := byPattern[Pattern{Kind: kind, Prefix: true}].granted(0)
	result := make([]Rule, 0, len(rules))
	for _, rule := range rules {
		result = append(result, rule)
		on := rule.Pattern
		namesOneResource := on.Kind == kind && !on.Prefix
		allowsAnySource := !rule.Deny && len(rule.Sources) == 0
		if !namesOneResource || !allowsAnySource || rule.Actions&(Pub|Sub) == 0 {
			continue
		}
		inherited := byDefault
		if kind == Topic && strings.HasSuffix(on.Name, message.ReplyTopicPostfix) {
			inherited |= Pub // from implicitRules
		}
		if extra := inherited &^ byPattern[on].mentioned &^ unchecked(on); extra != 0 {
			result = append(result, Rule{Pattern: on, Actions: extra, Deny: true})
		}
	}
	return result
}

// patternActions sums up the rules that have the same pattern.
type patternActions struct {
	allowed, denied Action // for clients at any address
	mentioned       Action // by any rule, including those for some addresses only
}

func actionsByPattern(rules []Rule) map[Pattern]patternActions {
	all := map[Pattern]patternActions{}
	for _, rule := range rules {
		sum := all[rule.Pattern]
		sum.mentioned |= rule.Actions
		switch {
		case len(rule.Sources) > 0:
		case rule.Deny:
			sum.denied |= rule.Actions
		default:
			sum.allowed |= rule.Actions
		}
		all[rule.Pattern] = sum
	}
	return all
}

// granted returns which of Pub and Sub are allowed, given those that a more general rule allows.
func (a patternActions) granted(inherited Action) Action {
	return (a.allowed | inherited) &^ a.denied & (Pub | Sub)
}

func without(rules []Rule, gone func(Pattern) bool) []Rule {
	return slices.DeleteFunc(slices.Clone(rules), func(r Rule) bool { return gone(r.Pattern) })
}

// Plain shows the rules for a kind as permissions of RocketMQ 4. The entry of a name includes what the name inherits
// from the default. Rules for prefixes and for some addresses only are left out, because RocketMQ 4 cannot express
// them.
func Plain(rules []Rule, kind Kind) (byDefault string, perms []string) {
	byPattern := actionsByPattern(rules)
	inherited := byPattern[Pattern{Kind: kind, Prefix: true}].granted(0)
	perms = []string{}
	for _, rule := range rules {
		on := rule.Pattern
		if sum, first := byPattern[on]; first && on.Kind == kind && !on.Prefix && len(rule.Sources) == 0 {
			perms = append(perms, on.Name+"="+plainPerm(sum.granted(inherited&^unchecked(on))))
			delete(byPattern, on)
		}
	}
	return plainPerm(inherited), perms
}

func plainPerm(may Action) string {
	switch may {
	case Pub | Sub:
		return "PUB|SUB"
	case Pub:
		return "PUB"
	case Sub:
		return "SUB"
	}
	return "DENY"
}

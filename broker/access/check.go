package access

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/raftmq/raftmq/internal/cidr"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// lightPrefix begins the names of light queues and of their consumer groups, which are freer than other names.
const lightPrefix = "%LMQ%"

// Check returns an error if the rule cannot do what it says, because no request can match it. New denials must pass it,
// whereas such a permission does no harm. The parsers do not call it, so that a stored rule of that kind can still be
// listed and deleted.
func (r *Rule) Check() error {
	if cause := r.cause(); cause != "" {
		return fmt.Errorf("resource %.300q matches nothing: %s", r.Pattern, cause)
	}
	for _, source := range r.Sources {
		if err := cidr.Check(source); err != nil {
			return fmt.Errorf("resource %s: source %w", r.Pattern, err)
		}
	}
	return nil
}

// CheckRule is [Rule.Check] for a rule as users write it.
func CheckRule(resource string, deny bool, sources []string) error {
	pattern, err := ParsePattern(resource)
	r := Rule{Pattern: pattern, Deny: deny}
	for _, text := range sources {
		source, invalid := ParseSource(text)
		r.Sources, err = append(r.Sources, source), cmp.Or(err, invalid)
	}
	return cmp.Or(err, r.Check())
}

// CheckCluster returns an error if the pattern names only other clusters than the one with this name.
func (p Pattern) CheckCluster(name string) error {
	if p.Kind == Cluster && !p.matches(Resource{Kind: Cluster, Name: name}) {
		return fmt.Errorf("resource %.300q matches nothing: this cluster is %s", p, name)
	}
	return nil
}

// CheckName returns an error if nothing of the resource's kind can have its name.
func (r Resource) CheckName() error {
	if cause := (Pattern{Kind: r.Kind, Name: r.Name}).impossibleName(); cause != "" {
		return errors.New(cause)
	}
	return nil
}

// cause says why no request has a resource that the rule names, or is "".
func (r *Rule) cause() string {
	instead := r.Pattern.decidedBy()
	switch {
	case instead == "":
		return r.Pattern.impossibleName()
	case r.Deny:
		return instead
	}
	return "" // scripts for RocketMQ allow these along with the resource that decides, which does no harm
}

// decidedBy is not "" for resources that exist, but for which the rules of another resource decide: see
// [Rules.Resolve].
func (p Pattern) decidedBy() string {
	switch {
	case p.Kind == Namespace:
		return "a namespace is a prefix of names, so write Topic:NAMESPACE%* and Group:NAMESPACE%*"
	case p.Kind == Topic && message.IsRetryTopic(p.Name):
		return "the rules of its consumer group decide for a retry topic, so write Group:NAME"
	case p.Kind == Topic && strings.HasPrefix(p.Name, topicattr.LiteQueuePrefix) && (p.Prefix || strings.Count(p.Name, "$") > 1):
		return "the rules of its parent topic decide for a lite topic"
	}
	return ""
}

// impossibleName says why nothing can have the pattern's name, or is "".
func (p Pattern) impossibleName() string {
	switch {
	case p.Name == "":
		return ""
	case strings.Contains(p.Name, ","):
		return "a name has no comma, so write one rule for each resource"
	case !utf8.ValidString(p.Name) || strings.ContainsFunc(p.Name, unicode.IsControl):
		return "a name has no control characters or invalid UTF-8"
	case strings.HasPrefix(p.Name, lightPrefix):
		return ""
	case strings.ContainsFunc(p.Name, unicode.IsSpace):
		return "a name has no blanks, not even after the colon"
	case p.Kind == Topic && message.ValidateTopic(p.Name) != nil:
		return fmt.Sprintf("the name of a topic has at most %d letters, digits and %%|_-", message.TopicMax)
	case p.Kind == Group && message.ValidateGroup(p.Name) != nil:
		return fmt.Sprintf("the name of a consumer group has at most %d letters, digits and %%|_-", message.GroupMax)
	}
	return ""
}

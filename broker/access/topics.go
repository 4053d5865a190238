package access

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/message"
)

// Resolve returns the resource and the actions that the rules are asked about. They differ from the arguments only in these cases:
//
//   - The cluster, which requests call Cluster:*, has the name in r.Cluster.
//   - A retry topic belongs to its consumer group, and publishing to it counts as consuming.
//   - The same holds for a dead-letter topic, unless one of the rules names it, as Topic:%DLQ%billing and Topic:%DLQ%* do. Then it is an ordinary topic.
//   - A lite topic, which is the light queue %LMQ%$parent$name, belongs to its parent topic.
func (r *Rules) Resolve(on Resource, actions Action) (Resource, Action) {
	if on.Kind == Cluster && r.Cluster != "" {
		return Resource{Kind: Cluster, Name: r.Cluster}, actions
	}
	if on.Kind != Topic {
		return on, actions
	}
	if parent, _, ok := topicattr.SplitLiteQueue(on.Name); ok {
		return Resource{Kind: Topic, Name: parent}, actions
	}
	group, ok := strings.CutPrefix(on.Name, message.RetryPrefix)
	if !ok {
		if group, ok = strings.CutPrefix(on.Name, message.DLQPrefix); !ok || r.namesDeadLetters(on) {
			return on, actions
		}
	}
	if actions&Pub != 0 {
		actions = Sub
	}
	return Resource{Kind: Group, Name: group}, actions
}

// namesDeadLetters reports whether a rule that is written for dead-letter topics matches topic.
func (r *Rules) namesDeadLetters(topic Resource) bool {
	names := func(rule Rule) bool {
		return strings.HasPrefix(rule.Pattern.Name, message.DLQPrefix) && rule.Pattern.matches(topic)
	}
	return slices.ContainsFunc(r.Custom, names) || slices.ContainsFunc(r.Default, names)
}

package benchname

import (
	"regexp"
	"strings"
)

// Base is the name from which the tool derives all others, unless its user chooses another.
const Base = "raftmq-bench"

// GroupPattern is a regular expression for the tool's consumer groups.
const GroupPattern = Base + groupSuffix

const (
	groupSuffix = `(-versus-[ab])?(-[0-9]+)*`
	topicSuffix = `(-(receive|mixed|versus-[ab](-backlog)?|100B|1KiB|16KiB|large|connections|queues|batches|transactions|timed))?(-(q-?)?[0-9]+)*`
)

var (
	groupSuffixes = regexp.MustCompile("^" + groupSuffix + "$")
	topicSuffixes = regexp.MustCompile("^" + topicSuffix + "$")
)

// IsGroup reports whether a consumer group is the tool's own.
func IsGroup(name string) bool { return GroupDerivesFrom(Base, name) }

// IsTopic reports whether a topic is the tool's own, or has the retries or dead letters of one of its consumer groups.
func IsTopic(name string) bool {
	for _, prefix := range []string{"%RETRY%", "%DLQ%"} {
		if group, ok := strings.CutPrefix(name, prefix); ok {
			return IsGroup(group)
		}
	}
	return TopicDerivesFrom(Base, name)
}

// GroupDerivesFrom reports whether the tool can generate name from --consumer-group base.
func GroupDerivesFrom(base, name string) bool {
	suffix, ok := strings.CutPrefix(name, base)
	return ok && groupSuffixes.MatchString(suffix)
}

// TopicDerivesFrom reports whether the tool can generate name from --topic base.
func TopicDerivesFrom(base, name string) bool {
	suffix, ok := strings.CutPrefix(name, base)
	return ok && topicSuffixes.MatchString(suffix)
}

package priority

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
)

// TopicType is the value of the topic attribute message.type that makes a priority topic.
const TopicType = "PRIORITY"

// IsTopic reports whether a topic with these attributes is a priority topic.
func IsTopic(attributes map[string]string) bool { return attributes["message.type"] == TopicType }

// Lowest is the priority of a message that has none.
const Lowest int32 = 0

var errNoPriority = errors.New("a priority is a whole number from 0 to 2147483647")

// Parse parses the value of the message property _SYS_MSG_PRIORITY_. With an error, or if text is blank, it returns Lowest. A blank is no error.
func Parse(text string) (int32, error) {
	if strings.TrimSpace(text) == "" {
		return Lowest, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return Lowest, errNoPriority
	}
	return int32(n), nil
}

// Levels returns how many priorities a topic tells apart: the number of queues that are both written and read. While the topic has only one kind, that
// kind counts.
func Levels(readQueues, writeQueues int32) int32 {
	if both := min(readQueues, writeQueues); both > 0 {
		return both
	}
	return max(readQueues, writeQueues, 1)
}

// Queue returns the queue of a message with priority p in a topic with so many levels. All priorities above the highest level share its queue.
func Queue(p, levels int32) int32 { return min(p, levels-1) }

// MigrationProducer is the producer group of raftmq migrate. Its copies keep their queue, because consumer offsets are translated queue by queue.
const MigrationProducer = "raftmq_migrate"

// FactorAttribute is the consumer group attribute that says what percentage of its pops are in priority order. The others start at any queue, so that
// low priorities do not starve.
const FactorAttribute = "priority.factor"

// DefaultFactor makes every pop follow the priorities.
const DefaultFactor = 100

// ParseFactor parses the value of FactorAttribute. With an error it returns DefaultFactor.
func ParseFactor(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > 100 {
		return DefaultFactor, errors.New("write a percentage from 0 to 100")
	}
	return n, nil
}

// Factor returns the factor of a consumer group with these attributes.
func Factor(attributes map[string]string) int {
	text, set := attributes[FactorAttribute]
	if !set {
		return DefaultFactor
	}
	factor, _ := ParseFactor(text) // validated when it was set
	return factor
}

// Draw decides whether one pop is in priority order. It is random, because a counter could fall into step with the rotation over queues or broker groups,
// and then starve some of them.
func Draw(factor int) bool { return rand.IntN(100) < factor }

// Header fields that are this project's own. With them the proxy finds the most urgent messages of all broker groups.
const (
	// FloorField in a pop or a notification replaces the broker's Draw. A priority asks for priority order and for no message below that priority; above
	// Lowest, the request does not wait. Unordered asks for the order of other topics.
	FloorField = "priorityFloor"
	// Unordered is a value of FloorField.
	Unordered int32 = -1
	// NextField in the response to a notification with a floor is the level of the message that a pop would get first.
	NextField = "nextPriority"
	// LevelsField in the response to GET_TOPIC_STATS_INFO is the result of Levels for a priority topic.
	LevelsField = "priorityLevels"
)

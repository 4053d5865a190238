package topicattr

import (
	"errors"
	"math/rand/v2"
	"strconv"
	"strings"
)

// LowestPriority is the priority of a message that has none.
const LowestPriority int32 = 0

var errNoPriority = errors.New("a priority is a whole number from 0 to 2147483647")

// ParsePriority parses the value of the message property _SYS_MSG_PRIORITY_. With an error, or if text is blank, it
// returns LowestPriority. A blank is no error.
func ParsePriority(text string) (int32, error) {
	if strings.TrimSpace(text) == "" {
		return LowestPriority, nil
	}
	n, err := strconv.ParseInt(text, 10, 32)
	if err != nil || n < 0 {
		return LowestPriority, errNoPriority
	}
	return int32(n), nil
}

// PriorityLevels returns how many priorities a topic tells apart: the number of queues that are both written and read.
// While the topic has only one kind, that kind counts.
func PriorityLevels(readQueues, writeQueues int32) int32 {
	if both := min(readQueues, writeQueues); both > 0 {
		return both
	}
	return max(readQueues, writeQueues, 1)
}

// PriorityQueue returns the queue of a message with priority p in a topic with the given number of levels. All
// priorities above the highest level share its queue.
func PriorityQueue(p, levels int32) int32 { return min(p, levels-1) }

// MigrationProducer is the producer group of raftmq migrate. Its copies keep their queue, because consumer offsets are
// translated queue by queue.
const MigrationProducer = "raftmq_migrate"

// AttributePriorityFactor is the consumer group attribute that says what percentage of its pops are in priority order.
// The others start at any queue, so that low priorities do not starve.
const AttributePriorityFactor = "priority.factor"

// DefaultPriorityFactor makes every pop follow the priorities.
const DefaultPriorityFactor = 100

// ParsePriorityFactor parses the value of AttributePriorityFactor. With an error it returns DefaultPriorityFactor.
func ParsePriorityFactor(text string) (int, error) {
	n, err := strconv.Atoi(text)
	if err != nil || n < 0 || n > 100 {
		return DefaultPriorityFactor, errors.New("write a percentage from 0 to 100")
	}
	return n, nil
}

// PriorityFactor returns the factor of a consumer group with these attributes.
func PriorityFactor(attributes map[string]string) int {
	text, set := attributes[AttributePriorityFactor]
	if !set {
		return DefaultPriorityFactor
	}
	factor, _ := ParsePriorityFactor(text) // validated when it was set
	return factor
}

// DrawPriority decides whether one pop is in priority order. It is random, because a counter could fall into step with
// the rotation over queues or broker groups, and then starve some of them.
func DrawPriority(factor int) bool { return rand.IntN(100) < factor }

// Header fields that are this project's own. With them the proxy finds the most urgent messages of all broker groups.
const (
	// PriorityFloorField in a pop or a notification replaces the broker's DrawPriority. A priority asks for priority order
	// and for no message below that priority; above LowestPriority, the request does not wait. NoPriorityOrder asks for
	// the order of other topics.
	PriorityFloorField = "priorityFloor"
	// NoPriorityOrder is a value of PriorityFloorField.
	NoPriorityOrder int32 = -1
	// NextPriorityField in the response to a notification with a floor is the level of the message that a pop would get
	// first.
	NextPriorityField = "nextPriority"
	// PriorityLevelsField in the response to GET_TOPIC_STATS_INFO is the result of PriorityLevels for a priority topic.
	PriorityLevelsField = "priorityLevels"
)

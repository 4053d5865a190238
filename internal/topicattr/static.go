package topicattr

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// AttributeStatic is the topic attribute that holds a Mapping. Clients can neither read nor set it.
const AttributeStatic = "placement.static"

// StaticField is an extField. A NameServer that knows static topics puts it on its response to a registration. On a
// route it is the number of logical queues.
const StaticField = "raftmqStaticTopic"

// StaticBrokerName is the broker name that clients give to logical queues. Source:
// TopicQueueMappingUtils#getMockBrokerName.
const StaticBrokerName = "__syslo__global__"

// StaticQueuesMax bounds the logical queues of a topic. It is the number of queues that a topic may have in one broker
// group.
const StaticQueuesMax = 16_384

// Mapping is a static topic in one broker group. The zero Mapping is that of a topic that is not static.
type Mapping struct {
	Epoch  int64  // the epoch of the last change, chosen by the tool that made it
	Queues int32  // logical queues, in all broker groups
	hosted string // a hexadecimal digit for every four queues, whose lowest bit is the first of them
}

const digits = "0123456789abcdef"

// NewMapping returns a mapping. queues must be between 1 and StaticQueuesMax, and the hosted ids below it.
func NewMapping(epoch int64, queues int32, hosted []int32) Mapping {
	bits := make([]byte, (queues+3)/4)
	for _, id := range hosted {
		bits[id/4] |= 1 << (id % 4)
	}
	for i, b := range bits {
		bits[i] = digits[b]
	}
	return Mapping{epoch, queues, string(bits)}
}

// String returns the value of AttributeStatic: the epoch, the number of logical queues and the hosted ones, separated
// by semicolons.
func (m Mapping) String() string { return fmt.Sprintf("%d;%d;%s", m.Epoch, m.Queues, m.hosted) }

// MappingOf returns the mapping of a topic with these attributes. It is zero if there is none, or if it is malformed.
func MappingOf(attributes map[string]string) Mapping {
	text := attributes[AttributeStatic]
	if text == "" {
		return Mapping{}
	}
	first, rest, _ := strings.Cut(text, ";")
	second, hosted, _ := strings.Cut(rest, ";")
	epoch, err := strconv.ParseInt(first, 10, 64)
	queues, _ := strconv.Atoi(second)
	if err != nil || queues < 1 || queues > StaticQueuesMax || len(hosted) != (queues+3)/4 {
		return Mapping{}
	}
	return Mapping{epoch, int32(queues), hosted}
}

// IsStatic reports whether the mapping is that of a static topic.
func (m Mapping) IsStatic() bool { return m.Queues > 0 }

// Hosts reports whether the broker group hosts a logical queue.
func (m Mapping) Hosts(id int32) bool {
	return id >= 0 && id < m.Queues && max(strings.IndexByte(digits, m.hosted[id/4]), 0)&(1<<(id%4)) != 0
}

// Hides reports whether a queue id belongs to a static topic, but is not hosted by the broker group. Such a queue is
// always empty.
func (m Mapping) Hides(id int32) bool { return m.IsStatic() && !m.Hosts(id) }

// Hosted returns the ids of the hosted logical queues in ascending order.
func (m Mapping) Hosted() (ids []int32) {
	for id := range m.Queues {
		if m.Hosts(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// LeadingHosted returns the largest n for which the queues 0 to n-1 are hosted. Routes list these as the write queues,
// for producers that know nothing of static topics.
func (m Mapping) LeadingHosted() (n int32) {
	for m.Hosts(n) {
		n++
	}
	return n
}

// CheckFollows returns an error unless m may replace old, the static mapping of the same broker group.
func (m Mapping) CheckFollows(old Mapping) error {
	lost := slices.DeleteFunc(old.Hosted(), m.Hosts)
	switch {
	case m.Queues < old.Queues:
		return fmt.Errorf("it has %d logical queues, and that number cannot be lowered to %d", old.Queues, m.Queues)
	case len(lost) > 0:
		return fmt.Errorf("logical queue %d would leave this broker group: %w", lost[0], errRemapping)
	case m.Epoch < old.Epoch:
		return fmt.Errorf("the epoch %d is older than the present one, %d", m.Epoch, old.Epoch)
	}
	return nil
}

// CheckDisjoint returns an error if m hosts a logical queue that another broker group, whose mapping is theirs, hosts
// too.
func (m Mapping) CheckDisjoint(group string, theirs Mapping) error {
	for _, id := range theirs.Hosted() {
		if m.Hosts(id) {
			return fmt.Errorf("logical queue %d is in broker group %s: %w", id, group, errRemapping)
		}
	}
	return nil
}

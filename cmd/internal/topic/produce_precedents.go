package topic

import (
	"slices"
	"strings"

	"github.com/raftmq/raftmq/remoting/message"
)

// smallBodyMax is the least that limits.message_size can be.
const smallBodyMax = 1 << 10

// precedents remembers which kinds of messages the brokers have accepted. They refuse a message for its size or its
// system properties, so the first of each kind is sent in a round of its own. If it is refused, no later message has
// been sent, and the command ends.
type precedents struct {
	kinds   map[string]bool
	bodyMax int
}

// nextRound returns how many of the records may be sent at once, and counts them as accepted.
func (p *precedents) nextRound(records []record) int {
	if p.kinds == nil {
		p.kinds, p.bodyMax = map[string]bool{}, smallBodyMax
	}
	switch at := slices.IndexFunc(records, p.lacks); {
	case at < 0:
		return len(records)
	case at > 0:
		return at
	}
	if first := records[0]; len(p.kinds) < choicesMax {
		p.kinds[kindOf(first)], p.bodyMax = true, min(max(p.bodyMax, len(first.Body)), batchBytesMax)
	}
	return 1
}

// lacks reports whether r has no precedent. A blank line is not sent, and needs none.
func (p *precedents) lacks(r record) bool {
	return len(r.Body) > p.bodyMax || (len(r.Body) > 0 && !p.kinds[kindOf(r)])
}

// kindOf lists the system properties of a message, with the values that brokers may refuse.
func kindOf(r record) string {
	var kind []string
	for name, value := range r.Properties {
		switch {
		case !message.IsSystemProperty(name) || strings.TrimSpace(value) == "":
		case name == message.PropertyPriority || name == message.PropertyLiteTopic || name == message.PropertyMultiDispatch:
			kind = append(kind, name+"="+value)
		default:
			kind = append(kind, name)
		}
	}
	slices.Sort(kind)
	return strings.Join(kind, "\x02")
}

package topics

import (
	"fmt"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// LiteParent returns the topic whose lite topics a consumer group reads, or "" if it is no lite group. A group without attributes costs no lookup.
func LiteParent(g *state.Group) string {
	if len(g.Attributes) == 0 {
		return ""
	}
	return g.Attributes[topicattr.AttributeLiteParent]
}

// RemarkLiteGroup refuses a pull or a pop by a lite group. It would get messages again that the group's lite consumers get, and in another order.
func RemarkLiteGroup(g *state.Group) string {
	return fmt.Sprintf("consumer group %s is bound to the lite topics of %s (attribute %s), and serves only lite consumers", g.Name, LiteParent(g), topicattr.AttributeLiteParent)
}

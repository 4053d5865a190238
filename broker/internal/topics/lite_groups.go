package topics

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/msginfo"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/broker/state/light"
	"github.com/raftmq/raftmq/internal/topicattr"
)

// LiteParent returns the topic whose lite topics a consumer group reads, or "" if it is no lite group. A group without
// attributes costs no lookup.
func LiteParent(g *state.Group) string {
	if len(g.Attributes) == 0 {
		return ""
	}
	return g.Attributes[topicattr.AttributeLiteParent]
}

// RemarkLiteGroup refuses a pull or a pop by a lite group. It would get messages again that the group's lite consumers
// get, and in another order.
func RemarkLiteGroup(g *state.Group) string {
	return fmt.Sprintf("consumer group %s is bound to the lite topics of %s (attribute %s), and serves only lite consumers", g.Name, LiteParent(g), topicattr.AttributeLiteParent)
}

// LightReader returns the consumer group with which a client reads light queues, or nil if it has to be created. Those
// that have the prefix of light queues need no creation, so there may be one for each device.
func LightReader(s *state.State, name string) *state.Group {
	g := s.Group(name)
	if g == nil && strings.HasPrefix(name, msginfo.LightPrefix) && len(name) <= light.NameBytesMax {
		return new(state.DefaultGroup(strings.Clone(name)))
	}
	return g
}

// LiteGroups returns the lite groups by the name of their parent topic, sorted by name.
func LiteGroups(s *state.State) map[string][]*state.Group {
	bound := map[string][]*state.Group{}
	groups, _ := s.Groups()
	for _, g := range groups {
		if parent := LiteParent(g); parent != "" {
			bound[parent] = append(bound[parent], g)
		}
	}
	for _, groups := range bound {
		slices.SortFunc(groups, func(a, b *state.Group) int { return cmp.Compare(a.Name, b.Name) })
	}
	return bound
}

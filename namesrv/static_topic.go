package namesrv

import (
	"unique"

	"github.com/raftmq/raftmq/internal/topicattr"
)

// staticRoute is the route of a static topic.
type staticRoute struct {
	routeJSON
	topic    string
	mappings map[string]topicattr.Mapping
}

func (r staticRoute) Encode() []byte {
	return topicattr.AddMappingsToRoute(r.routeJSON.Encode(), r.topic, r.mappings)
}

// staticMappings returns the mappings of a static topic by broker group, or nil for another topic. Each has the number
// of all logical queues, so clients keep those of a broker group that is down in their lists.
func staticMappings(groups []routed) (mappings map[string]topicattr.Mapping) {
	for _, g := range groups {
		if p := g.queues.placement; p != (unique.Handle[topicPlacement]{}) && p.Value().static.IsStatic() {
			if mappings == nil {
				mappings = map[string]topicattr.Mapping{}
			}
			mappings[g.group.name] = p.Value().static
		}
	}
	return mappings
}

package topicattr

import (
	"encoding/json"
	"errors"
	"fmt"
)

var errRemapping = errors.New("remapping a static topic between broker groups is not supported")

// scope is the only scope of logical queues that RocketMQ's tools use.
const scope = "__global__"

// info is a mapping in a route. Source: TopicQueueMappingInfo.
type info struct {
	Broker      string          `json:"bname"`
	PhysicalIDs map[int32]int32 `json:"currIdMap"` // by logical id
	Dirty       bool            `json:"dirty"`
	Epoch       int64           `json:"epoch"`
	Scope       string          `json:"scope"`
	Topic       string          `json:"topic"`
	Queues      int32           `json:"totalQueues"`
}

// detail is the body of request 513, and mappingDetail in the response to request 351. Source: TopicQueueMappingDetail.
type detail struct {
	info
	Hosted map[int32][]item `json:"hostedQueues"` // by logical id
}

// item is a physical queue that a logical queue has used. Source: LogicQueueMappingItem.
type item struct {
	Broker      string `json:"bname"`
	EndOffset   int64  `json:"endOffset"`
	Generation  int32  `json:"gen"`
	LogicOffset int64  `json:"logicOffset"`
	QueueID     int32  `json:"queueId"`
	StartOffset int64  `json:"startOffset"`
	TimeOfEnd   int64  `json:"timeOfEnd"`
	TimeOfStart int64  `json:"timeOfStart"`
}

func (m Mapping) info(topic, group string) info {
	i := info{Broker: group, PhysicalIDs: map[int32]int32{}, Epoch: m.Epoch, Scope: scope, Topic: topic, Queues: m.Queues}
	for _, id := range m.Hosted() {
		i.PhysicalIDs[id] = id
	}
	return i
}

// EncodeDetail returns the mapping of a topic in a broker group as a TopicQueueMappingDetail.
func (m Mapping) EncodeDetail(topic, group string) []byte {
	d := detail{m.info(topic, group), map[int32][]item{}}
	for id := range d.PhysicalIDs {
		d.Hosted[id] = []item{{Broker: group, QueueID: id, EndOffset: -1, TimeOfEnd: -1, TimeOfStart: -1}}
	}
	body, _ := json.Marshal(d) // strings and numbers always encode
	return body
}

// DecodeMapping decodes a TopicQueueMappingDetail in standard JSON, which must be that of the topic in the broker group
// and must move no logical queue. It disregards the physical queue ids, which are the broker's to choose.
func DecodeMapping(body []byte, topic, group string) (Mapping, error) {
	var d detail
	switch err := json.Unmarshal(body, &d); {
	case err != nil:
		return Mapping{}, fmt.Errorf("the mapping does not decode: %w", err)
	case d.Topic != topic || d.Broker != group:
		return Mapping{}, fmt.Errorf("the mapping is for topic %.128q in broker %.128q, but this is broker group %s", d.Topic, d.Broker, group)
	case d.Scope != scope && d.Scope != "":
		return Mapping{}, fmt.Errorf("the scope %.64q is not supported, only %s", d.Scope, scope)
	case d.Dirty:
		return Mapping{}, errors.New("the mapping is marked as dirty")
	case d.Queues < 1 || d.Queues > StaticQueuesMax:
		return Mapping{}, fmt.Errorf("%d logical queues, allowed are 1 to %d", d.Queues, StaticQueuesMax)
	}
	var hosted []int32
	for id, items := range d.Hosted {
		if id < 0 || id >= d.Queues {
			return Mapping{}, fmt.Errorf("logical queue %d is not one of the topic's %d", id, d.Queues)
		}
		if len(items) != 1 || items[0].Broker != group || items[0].LogicOffset != 0 || items[0].StartOffset != 0 {
			return Mapping{}, fmt.Errorf("logical queue %d must lie in broker group %s alone, from offset 0: %w", id, group, errRemapping)
		}
		hosted = append(hosted, id)
	}
	return NewMapping(d.Epoch, d.Queues, hosted), nil
}

// AddToConfig adds the mapping to an encoded TopicConfig, which makes it a TopicConfigAndQueueMapping.
func (m Mapping) AddToConfig(config []byte, topic, group string) []byte {
	return addMember(config, "mappingDetail", m.EncodeDetail(topic, group))
}

// MappingFromConfig is the inverse of AddToConfig. The mapping is zero if the topic is not static.
func MappingFromConfig(config []byte, topic, group string) (Mapping, error) {
	var c struct {
		Detail json.RawMessage `json:"mappingDetail"`
	}
	if err := json.Unmarshal(config, &c); err != nil || c.Detail == nil {
		return Mapping{}, err
	}
	return DecodeMapping(c.Detail, topic, group)
}

// AddMappingsToRoute adds the mappings, by broker group, to an encoded TopicRouteData.
func AddMappingsToRoute(route []byte, topic string, mappings map[string]Mapping) []byte {
	infos := map[string]info{}
	for group, m := range mappings {
		infos[group] = m.info(topic, group)
	}
	value, _ := json.Marshal(infos) // strings and numbers always encode
	return addMember(route, "topicQueueMappingByBroker", value)
}

// addMember appends a member to a JSON object that is not empty. It may overwrite object.
func addMember(object []byte, name string, value []byte) []byte {
	return fmt.Appendf(object[:len(object)-1], ",%q:%s}", name, value)
}

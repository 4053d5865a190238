package protocol

import (
	"cmp"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/reqcode"
)

// CodeGetGroupInstances asks a raftmq broker for the GroupInstances of the consumer group in a ConsumerGroupHeader.
const CodeGetGroupInstances int32 = reqcode.GetGroupInstances

// GroupInstances says where the instances of a consumer group are not treated alike.
type GroupInstances struct {
	Skips []Skips `json:"skips,omitempty"` // by topic
	// Filters are those in force, if the consumer group routes by filter.
	Filters []FilterInForce `json:"filters,omitempty"`
	// AwaitReset names the broadcasting instances that have yet to follow an offset reset.
	AwaitReset []string `json:"await_reset,omitempty"`
	// SharedIDs names the instances whose client id is not unique, as "ID at ADDRESS".
	SharedIDs []string `json:"shared_ids,omitempty"`
	// Lags are those of the gRPC consumers, if the consumer group broadcasts. They are sorted by client and topic.
	Lags []InstanceLag `json:"lags,omitempty"`
}

// Skips counts the messages of a topic that one instance passed although another subscribed to them.
type Skips struct {
	Topic  string      `json:"topic"`
	Count  int64       `json:"count"`
	Last   time.Time   `json:"last"` // when the latest was passed
	By     []string    `json:"by"`   // some of the instances that passed them
	For    []string    `json:"for"`  // some of those that subscribed to them
	Queues []FirstSkip `json:"queues"`
	Light  bool        `json:"light,omitempty"` // Topic is a light queue
}

// FirstSkip is the offset from which the skipped messages of a queue are replayed.
type FirstSkip struct {
	Broker string `json:"broker"`
	Queue  int32  `json:"queue"`
	Offset int64  `json:"offset"`
}

// FilterInForce is a filter for which the messages of a topic are kept.
type FilterInForce struct {
	Topic   string   `json:"topic"`
	Filter  string   `json:"filter"`
	Clients []string `json:"clients,omitempty"` // none during its grace period
}

// Encode implements Body.
func (g GroupInstances) Encode() []byte { return encode(g) }

// Decode reads what Encode wrote.
func (g *GroupInstances) Decode(b []byte) error { return decode(b, g) }

// Add merges what is known of other queues or broker groups into g.
func (g *GroupInstances) Add(more GroupInstances) {
	for _, s := range more.Skips {
		i := slices.IndexFunc(g.Skips, func(known Skips) bool { return known.Topic == s.Topic })
		if i < 0 {
			i, g.Skips = len(g.Skips), append(g.Skips, Skips{Topic: s.Topic, Light: s.Light})
		}
		sum := &g.Skips[i]
		sum.Count += s.Count
		sum.By = union(sum.By, s.By)
		sum.For = union(sum.For, s.For)
		sum.Queues = append(sum.Queues, s.Queues...)
		if s.Last.After(sum.Last) {
			sum.Last = s.Last
		}
	}

	for _, f := range more.Filters {
		i := slices.IndexFunc(g.Filters, func(known FilterInForce) bool { return known.Topic == f.Topic && known.Filter == f.Filter })
		if i < 0 {
			i, g.Filters = len(g.Filters), append(g.Filters, f)
		}
		g.Filters[i].Clients = union(g.Filters[i].Clients, f.Clients)
	}

	for _, l := range more.Lags {
		i, found := slices.BinarySearchFunc(g.Lags, l, func(a, b InstanceLag) int {
			return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Topic, b.Topic))
		})
		if found {
			g.Lags[i].Lag, g.Lags[i].Connected = g.Lags[i].Lag+l.Lag, g.Lags[i].Connected || l.Connected
		} else {
			g.Lags = slices.Insert(g.Lags, i, l)
		}
	}

	g.AwaitReset = union(g.AwaitReset, more.AwaitReset)
	if len(more.SharedIDs) > len(g.SharedIDs) {
		g.SharedIDs = more.SharedIDs // each broker group sees the same instances at other ports
	}
}

func union(a, b []string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b))))
}

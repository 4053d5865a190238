package protocol

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Contradiction is a topic of which clients of one consumer group want different things. Each message goes to one of
// them, and if that one does not want it, nobody gets it.
type Contradiction struct {
	Topic  string `json:"topic"`
	Wishes []Wish `json:"wishes"`
}

// Wish is one filter for a topic, or the lack of a subscription to it, with the clients that have it.
type Wish struct {
	Type    string   `json:"type,omitempty"`   // TAG or SQL92
	Filter  string   `json:"filter,omitempty"` // "": they are not subscribed
	Clients []string `json:"clients"`          // by id
}

// Contradictions compares what the clients of a consumer group are subscribed to, by their ids, and returns what
// differs, by topic.
func Contradictions(clients map[string][]SubscriptionData) (all []Contradiction) {
	topics := map[string]bool{}
	for _, subscriptions := range clients {
		for i := range subscriptions {
			topics[subscriptions[i].Topic] = true
		}
	}
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		if strings.HasPrefix(topic, "%RETRY%") { // clients subscribe to it by themselves
			continue
		}
		if wishes := wishesFor(topic, clients); len(wishes) > 1 {
			all = append(all, Contradiction{topic, wishes})
		}
	}
	return all
}

// wishesFor groups clients by what they want of a topic.
func wishesFor(topic string, clients map[string][]SubscriptionData) (all []Wish) {
	for _, id := range slices.Sorted(maps.Keys(clients)) {
		var w Wish
		for i := range clients[id] {
			if s := &clients[id][i]; s.Topic == topic {
				w.Type, w.Filter = s.wanted()
			}
		}
		at := slices.IndexFunc(all, func(o Wish) bool { return o.Type == w.Type && o.Filter == w.Filter })
		if at < 0 {
			at, all = len(all), append(all, w)
		}
		all[at].Clients = append(all[at].Clients, id)
	}
	slices.SortStableFunc(all, func(a, b Wish) int {
		return cmp.Or(cmp.Compare(len(b.Clients), len(a.Clients)), strings.Compare(a.Filter, b.Filter))
	})
	return all
}

// wanted is the expression in one form: tags in any order mean the same.
func (s *SubscriptionData) wanted() (kind, filter string) {
	if s.ExpressionType != "" && s.ExpressionType != "TAG" {
		return s.ExpressionType, strings.TrimSpace(s.SubString)
	}
	var tags []string
	for _, tag := range strings.Split(s.SubString, "||") {
		if tag = strings.TrimSpace(tag); tag != "" {
			tags = append(tags, tag)
		}
	}
	if len(tags) == 0 {
		return "TAG", "*"
	}
	slices.Sort(tags)
	return "TAG", strings.Join(slices.Compact(tags), " || ")
}

// SameWishes reports whether two clients want the same. Some clients name their topics in another order each time.
func SameWishes(a, b []SubscriptionData) bool {
	same := func(a, b SubscriptionData) bool {
		return a.Topic == b.Topic && a.SubString == b.SubString && a.ExpressionType == b.ExpressionType
	}
	if len(a) != len(b) || slices.EqualFunc(a, b, same) {
		return len(a) == len(b)
	}
	byTopic := func(a, b SubscriptionData) int { return strings.Compare(a.Topic, b.Topic) }
	return slices.EqualFunc(slices.SortedFunc(slices.Values(a), byTopic), slices.SortedFunc(slices.Values(b), byTopic), same)
}

package catalog

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/internal/topics"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/remoting/message"
)

func topicKey(brokerGroup, name string) state.CatalogKey {
	return state.CatalogKey{Kind: catalogserver.KindTopic, Scope: brokerGroup, Name: name}
}

func consumerGroupKey(name string) state.CatalogKey {
	return state.CatalogKey{Kind: catalogserver.KindConsumerGroup, Name: name}
}

// validText replaces what is not UTF-8 without making s longer. JSON would take three bytes for each, and the result
// might not fit into a command.
func validText(s string) string { return strings.ToValidUTF8(s, "?") }

func topicRecord(brokerGroup string, t state.Topic) *state.CatalogRecord {
	var attributes map[string]string
	if len(t.Attributes) > 0 {
		attributes = map[string]string{}
	}
	for name, value := range t.Attributes {
		attributes[validText(name)] = validText(value)
	}
	t.ID = 0
	t.FilterType = validText(t.FilterType)
	t.Attributes = attributes
	value, _ := json.Marshal(t) // strings, numbers and a map of strings always encode
	return &state.CatalogRecord{CatalogKey: topicKey(brokerGroup, t.Name), Value: string(value)}
}

func consumerGroupRecord(g state.Group) *state.CatalogRecord {
	g.RetryPolicyJSON, g.Attributes = validText(g.RetryPolicyJSON), topics.PublicGroupAttributes(&g)
	value, _ := json.Marshal(g)
	return &state.CatalogRecord{CatalogKey: consumerGroupKey(g.Name), Value: string(value)}
}

func accessRecord(name, text string) *state.CatalogRecord {
	return &state.CatalogRecord{CatalogKey: state.CatalogKey{Kind: catalogserver.KindAccess, Name: name}, Value: text}
}

// settingRecord scopes the broker settings to the broker group: a shorter retention that is meant for one full disk
// must not delete messages everywhere. The access control switches and the request modes of consumer groups are
// cluster-wide.
func settingRecord(brokerGroup, name, value string) *state.CatalogRecord {
	k := state.CatalogKey{Kind: catalogserver.KindSetting, Name: name}
	isBrokerSetting := settings.Settable[name] != nil && !catalogserver.IsAccessControl(k)
	if isBrokerSetting || name == settings.KeyRetirement {
		k.Scope = brokerGroup
	}
	return &state.CatalogRecord{CatalogKey: k, Value: value}
}

// textRecords returns the access texts and settings of a broker group as records.
func textRecords(s *state.State, brokerGroup string) (records []*state.CatalogRecord) {
	for name, text := range s.Access().Texts {
		records = append(records, accessRecord(name, text))
	}
	for name, value := range s.Settings() {
		records = append(records, settingRecord(brokerGroup, name, value))
	}
	return records
}

// ownRecords returns what a broker group brings into a catalog: its tables without system, retry and dead-letter
// topics, and the records of unknown kinds that it has copied from an earlier catalog.
func ownRecords(s *state.State, config *settings.Config) []*state.CatalogRecord {
	records := textRecords(s, config.Name)
	groups, _ := s.Groups()
	for _, g := range groups {
		records = append(records, consumerGroupRecord(*g))
	}
	system := topics.SystemNames(config)
	all, _ := s.Topics()
	for _, t := range all {
		if !system[t.Name] && !message.IsSystemTopic(t.Name) && !message.IsRetryTopic(t.Name) && !message.IsDLQTopic(t.Name) {
			records = append(records, topicRecord(config.Name, *t))
		}
	}
	for _, rec := range s.CatalogCopy().Records("") {
		isKnown := slices.Contains(applyOrder, rec.Kind) || rec.Kind == catalogserver.KindBrokerGroup || !catalogserver.IsAdoptable(rec.CatalogKey)
		if !isKnown && catalogserver.Concerns(rec.CatalogKey, config.Name) {
			records = append(records, rec)
		}
	}
	return records
}

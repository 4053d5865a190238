package catalog

import (
	"bytes"
	"testing"

	"github.com/raftmq/raftmq/broker/internal/settings"
	"github.com/raftmq/raftmq/broker/state"
)

func TestCommandsOfARecord(t *testing.T) {
	orders := state.Topic{Name: "orders", ReadQueues: 1, WriteQueues: 1}
	created := func(revision uint64) *state.CatalogRecord {
		rec := topicRecord("g0", orders)
		rec.Created = revision
		return rec
	}
	put, remove := state.AppendPutTopic(nil, orders, false), state.AppendDeleteTopic(nil, "orders")
	for name, c := range map[string]struct {
		held, fetched *state.CatalogRecord
		restored      bool
		want          [][]byte
	}{
		"an updated topic keeps its messages":           {held: created(1), fetched: created(1), want: [][]byte{put}},
		"so does one that was created on first use":     {fetched: created(5), want: [][]byte{put}},
		"a re-created topic loses the old messages":     {held: created(1), fetched: created(5), want: [][]byte{remove, put}},
		"unless the broker group was restored for them": {held: created(1), fetched: created(5), restored: true, want: [][]byte{put}},
		"an unknown kind has no effect":                 {fetched: &state.CatalogRecord{CatalogKey: state.CatalogKey{Kind: "node", Name: "n3"}, Value: "?"}},
	} {
		u := update{config: &settings.Config{Name: "g0"}, held: func(state.CatalogKey) *state.CatalogRecord { return c.held }, keepTopics: c.restored}
		got, err := u.commands([]*state.CatalogRecord{c.fetched})
		if err != nil || got.count != len(c.want) || !bytes.Equal(got.bytes, bytes.Join(c.want, nil)) {
			t.Errorf("%s: %d commands, %v", name, got.count, err)
		}
	}
}

// The values are part of the log format (docs/format/catalog.md), so renaming a field of state.Topic or state.Group
// must not change them.
func TestValuesKeepTheirFormat(t *testing.T) {
	topic := state.Topic{ID: 7, Name: "orders", ReadQueues: 8, WriteQueues: 4, Perm: 6, FilterType: "SINGLE_TAG",
		Order: true, Attributes: map[string]string{"k": "v"}}
	for got, want := range map[string]string{
		topicRecord("g0", topic).Value: `{"ID":0,"Name":"orders","ReadQueues":8,"WriteQueues":4,"Perm":6,"FilterType":"SINGLE_TAG","SysFlag":0,"Order":true,"Attributes":{"k":"v"}}`,
		consumerGroupRecord(
			state.DefaultGroup("billing")).Value: `{"Name":"billing","ConsumeEnable":true,"ConsumeFromMinEnable":true,"ConsumeBroadcastEnable":true,` +
			`"ConsumeMessageOrderly":false,"RetryQueueNums":1,"RetryMaxTimes":16,"BrokerID":0,"WhichBrokerWhenConsumeSlowly":1,"NotifyConsumerIDsChangedEnable":true,` +
			`"GroupSysFlag":0,"ConsumeTimeoutMinute":15,"RetryPolicyJSON":"","Attributes":null}`,
	} {
		if got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

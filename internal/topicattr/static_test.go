package topicattr

import (
	"slices"
	"strings"
	"testing"
)

// fromTool is a mapping as RocketMQ's tool makes it, with physical ids that count from 0.
const fromTool = `{"bname":"g0","currIdMap":{},"dirty":false,"epoch":17,"hostedQueues":{` +
	`"1":[{"bname":"g0","endOffset":-1,"gen":0,"logicOffset":0,"queueId":0,"startOffset":0,"timeOfEnd":-1,"timeOfStart":-1}],` +
	`"4":[{"bname":"g0","endOffset":-1,"gen":0,"logicOffset":0,"queueId":1,"startOffset":0,"timeOfEnd":-1,"timeOfStart":-1}]},` +
	`"scope":"__global__","topic":"T","totalQueues":5}`

func TestAMappingSurvivesItsEncodings(t *testing.T) {
	m, err := DecodeMapping([]byte(fromTool), "T", "g0")
	if err != nil || m.String() != "17;5;21" || !slices.Equal(m.Hosted(), []int32{1, 4}) {
		t.Fatalf("decoded %v, %v", m, err)
	}
	if got := MappingOf(map[string]string{AttributeStatic: m.String()}); got != m {
		t.Errorf("from the attribute: %v", got)
	}
	if got, err := MappingFromConfig(m.AddToConfig([]byte(`{"perm":6}`), "T", "g0"), "T", "g0"); err != nil || got != m {
		t.Errorf("from the topic configuration: %v, %v", got, err)
	}
	const route = `{"a":1,"topicQueueMappingByBroker":{"g0":{"bname":"g0","currIdMap":{"1":1,"4":4},"dirty":false,"epoch":17,"scope":"__global__","topic":"T","totalQueues":5}}}`
	if got := AddMappingsToRoute([]byte(`{"a":1}`), "T", map[string]Mapping{"g0": m}); string(got) != route {
		t.Errorf("route %s", got)
	}
}

func TestTheLargestMappingDecodes(t *testing.T) {
	var all []int32
	for id := range int32(StaticQueuesMax) {
		all = append(all, id)
	}
	m := NewMapping(1, StaticQueuesMax, all)
	if got, err := DecodeMapping(m.EncodeDetail("T", "g0"), "T", "g0"); err != nil || got != m || got.LeadingHosted() != StaticQueuesMax {
		t.Errorf("%d leading queues, %v", got.LeadingHosted(), err)
	}
}

func TestDecodeDetailRefusals(t *testing.T) {
	for _, tt := range []struct{ is, becomes, want string }{
		{`{"bname":"g0","curr`, `{"bname":"g1","curr`, "this is broker group g0"},
		{`"topic":"T"`, `"topic":"U"`, `for topic "U"`},
		{`__global__`, `zone`, "scope"},
		{`"dirty":false`, `"dirty":true`, "dirty"},
		{`"totalQueues":5`, `"totalQueues":0`, "allowed are 1 to"},
		{`"totalQueues":5`, `"totalQueues":16385`, "allowed are 1 to"},
		{`"totalQueues":5`, `"totalQueues":4`, "queue 4 is not one of"},
		{`"1":[`, `"-1":[`, "queue -1 is not one of"},
		{`"1":[`, `"1":[{"bname":"g1"},`, "remapping"},
		{`"1":[`, `"2":[],"1":[`, "remapping"},
		{`"1":[{"bname":"g0"`, `"1":[{"bname":"g1"`, "remapping"},
		{`"logicOffset":0`, `"logicOffset":-1`, "remapping"},
		{`"epoch":17`, `"epoch":[`, "does not decode"},
	} {
		if _, err := DecodeMapping([]byte(strings.Replace(fromTool, tt.is, tt.becomes, 1)), "T", "g0"); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("with %s: %v, want %q", tt.becomes, err, tt.want)
		}
	}
}

func TestAMalformedAttributeIsNoMapping(t *testing.T) {
	for _, text := range []string{"", "1", "x;4;f", "1;0;", "1;-4;", "1;5;f", "1;4;ff", "1;99999999999;f"} {
		if m := MappingOf(map[string]string{AttributeStatic: text}); m.IsStatic() || m.Hosts(0) || m.Hides(0) {
			t.Errorf("%q gives %v", text, m)
		}
	}
}

package protocol

import (
	"reflect"
	"testing"
)

func TestContradictions(t *testing.T) {
	wants := func(topic, filter, kind string) SubscriptionData {
		return SubscriptionData{Topic: topic, SubString: filter, ExpressionType: kind}
	}
	retry := wants("%RETRY%g", "*", "TAG")
	for name, tt := range map[string]struct {
		clients map[string][]SubscriptionData
		want    []Contradiction
	}{
		"nobody":           {},
		"one client":       {clients: map[string][]SubscriptionData{"a": {wants("T", "x", "")}}},
		"the same tags":    {clients: map[string][]SubscriptionData{"a": {wants("T", "x || y", "TAG"), retry}, "b": {wants("T", " y||x||x ", "")}}},
		"all, in two ways": {clients: map[string][]SubscriptionData{"a": {wants("T", "*", "TAG")}, "b": {wants("T", "", "")}}},
		"other tags": {map[string][]SubscriptionData{"a": {wants("T", "x", "")}, "b": {wants("T", "y", "")}, "c": {wants("T", "y", "TAG")}},
			[]Contradiction{{"T", []Wish{{"TAG", "y", []string{"b", "c"}}, {"TAG", "x", []string{"a"}}}}}},
		"another topic": {map[string][]SubscriptionData{"a": {wants("T", "*", "")}, "b": {wants("T", "*", ""), wants("U", "*", "")}},
			[]Contradiction{{"U", []Wish{{"", "", []string{"a"}}, {"TAG", "*", []string{"b"}}}}}},
		"tags and expression": {map[string][]SubscriptionData{"a": {wants("T", "x", "")}, "b": {wants("T", "x", "SQL92")}},
			[]Contradiction{{"T", []Wish{{"TAG", "x", []string{"a"}}, {"SQL92", "x", []string{"b"}}}}}},
	} {
		if got := Contradictions(tt.clients); !reflect.DeepEqual(got, tt.want) {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

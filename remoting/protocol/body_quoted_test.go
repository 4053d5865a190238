package protocol

import (
	"reflect"
	"testing"
)

func TestSettingsMayBeQuoted(t *testing.T) {
	var topic TopicConfig
	err := topic.Decode([]byte(`{"topicName":"7","readQueueNums":"4","perm":"2","order":"true"}`))
	if want := (TopicConfig{TopicName: "7", ReadQueueNums: 4, WriteQueueNums: 16, Perm: 2, Order: true}); err != nil || !reflect.DeepEqual(topic, want) {
		t.Errorf("got %+v, %v", topic, err)
	}
	var group SubscriptionGroupConfig
	if err := group.Decode([]byte(`{"retryMaxTimes":"3"}`)); err != nil || group.RetryMaxTimes != 3 {
		t.Errorf("got %+v, %v", group, err)
	}
	for _, wrong := range []string{`{"perm":"six"}`, `{"perm":"true"}`, `{"perm":"99999999999"}`, `{"attributes":"1"}`} {
		if topic.Decode([]byte(wrong)) == nil {
			t.Errorf("%s is accepted", wrong)
		}
	}
}

package admin

import (
	"maps"
	"testing"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/topicattr"
)

func TestAlterAttributes(t *testing.T) {
	old := map[string]string{"message.type": "FIFO", "reserve.time": "5"}
	tests := []struct {
		text string
		want map[string]string // nil: refused
	}{
		{"", old},
		{"+message.type=DELAY", map[string]string{"message.type": "DELAY", "reserve.time": "5"}},
		{"-message.type, +queue.type=SimpleCQ", map[string]string{"queue.type": "SimpleCQ", "reserve.time": "5"}},
		{"message.type=DELAY", nil},
		{"+message.type", nil},
		{"+queue.type=batch", nil},
		{"+cleanup.policy=COMPACT", nil},
		{"+message.type=LITE,+lite.topic.expiration=43201", nil},
		{"+unknown=1", nil},
		{"-unknown", nil},
		{"+reserve.time=soon", nil},
		{"+reserve.time=6", map[string]string{"message.type": "FIFO", "reserve.time": "6", "retention": "6h"}},
		{"+reserve.time=6,+retention=7h", nil},
		{"+reserve.time=5", old},
		{"-reserve.time", map[string]string{"message.type": "FIFO"}},
	}
	for _, tt := range tests {
		got, err := alterAttributes(old, tt.text)
		if tt.want == nil {
			if err == nil {
				t.Errorf("%q was accepted: %v", tt.text, got)
			}
			continue
		}
		if err != nil || !maps.Equal(got, tt.want) {
			t.Errorf("%q = %v, %v, want %v", tt.text, got, err, tt.want)
		}
	}
	if old["message.type"] != "FIFO" {
		t.Error("the attributes of the existing topic were changed")
	}
}

func TestNewTopicNames(t *testing.T) {
	fixed := map[string]bool{"RaftNode00": true}
	for name, ok := range map[string]bool{"orders": true, "%RETRY%g": true, "": false, "a/b": false, "..": false, "TBW102": false, "SCHEDULE_TOPIC_XXXX": false,
		"rmq_sys_x": false, "RaftNode00": false} {
		if err := validateNewTopic(name, fixed); (err == nil) != ok {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestAttributesNameTheFeatureLevelsOfTheState(t *testing.T) {
	for _, a := range topicattr.OfGroups {
		if releases[a.Level] == "" {
			t.Errorf("%s has the level %d, which belongs to no release", a.Name, a.Level)
		}
	}
	for _, a := range topicattr.OfTopics {
		if a.Level != 0 && a.Level != state.LevelDedup && releases[a.Level] == "" {
			t.Errorf("%s has the level %d, which belongs to no release", a.Name, a.Level)
		}
	}
}

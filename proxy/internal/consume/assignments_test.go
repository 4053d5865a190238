package consume

import (
	"testing"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/session"
)

func TestTheShareOfACacheFollowsTheAssignments(t *testing.T) {
	var as assignments
	now := time.Now()
	for _, step := range []struct {
		name, topic  string
		after        time.Duration
		brokerGroups int
		share        int32
	}{
		{"one topic", "a", 0, 3, 341},
		{"a second topic", "b", 0, 3, 170},
		{"it loses a broker group", "b", 0, 2, 204},
		{"the first topic is dropped", "b", 2 * session.SessionExpiry, 2, 512},
	} {
		now = now.Add(step.after)
		q := topicQueue{topic: step.topic}
		if as.noteBatch(q, step.brokerGroups, step.share, now) == cacheUnknown || as.noteBatch(q, step.brokerGroups, step.share-1, now) != cacheUnknown {
			t.Errorf("%s: the share is not %d", step.name, step.share)
		}
	}
}

func TestAClientCannotMakeItsAssignmentsGrowWithoutBound(t *testing.T) {
	var as assignments
	for queue := range int32(3 * defaultCache) {
		as.noteBatch(topicQueue{"T", queue}, 3, 1, time.Now())
	}
	if len(as.used) > defaultCache {
		t.Errorf("%d entries", len(as.used))
	}
}

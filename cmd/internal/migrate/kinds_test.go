package migrate

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/topicattr"
	"github.com/raftmq/raftmq/remoting/protocol"
	"github.com/raftmq/raftmq/test/harness"
)

func TestCompactedValuesBeyondRocketMQsRetentionAreCopied(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.attributes = map[string]string{topicattr.AttributeCleanup: topicattr.CleanupCompaction}
		old.store("prices", 0, "survivor", "KEYS", "a")
		old.store("prices", 0, "recent", "KEYS", "b")
		old.minOffset = 1
	})
	for range 2 {
		once(t, old.Client, new.Client)
		if got := bodies(new.unread("reader", "prices")); !slices.Equal(got, []string{"survivor", "recent"}) {
			t.Errorf("the new cluster has %q", got)
		}
	}
}

func TestDryRunSaysWhatIsNotCopied(t *testing.T) {
	old, new := startRocketMQ(t), startOne(t)
	old.change(func() {
		old.config = "enableLmq=true"
		old.bodies = map[int32]string{
			protocol.CodeGetAllTopicConfig: `{"topicQueueMappingDetailMap": {"fixed": {"hostedQueues": {0: []}}}, "topicConfigTable": {"fixed": {},
				"chat": {"attributes": {"message.type": "LITE"}}, "prices": {"attributes": {"cleanup.policy": "COMPACTION"}}}}`,
			protocol.CodeGetAllMessageRequestMode: `{"messageRequestModeMap": {"prices": {"workers": {"mode": "POP"}}}}`,
		}
	})
	m := NewMirror(old.Client, new.Client, Options{})
	m.census.settle = 0
	r, err := m.Compare(t.Context())
	harness.Must(t, err)

	for _, want := range []string{"fixed: it is static", "chat: the offsets", "prices: it is compacted", "workers: its pop mode", "any light queues"} {
		if got := fmt.Sprint(r.Differences); !strings.Contains(got, want) {
			t.Errorf("the differences are %s, want %q", got, want)
		}
	}
}

func TestUnreadLiteTopicsAndLightQueuesKeepTheNewCluster(t *testing.T) {
	old, new := startTwo(t)
	old.run("topic create chat --queues 1 --type LITE")
	old.run("group create gateways --lite-parent chat")
	old.run("topic produce chat --lite-topic a -m copied")
	old.create("events", "inbox")
	once(t, old.Client, new.Client)
	wantNeeds(t, old, new, "new")

	readInbox := func(upTo int64) {
		h := &protocol.UpdateConsumerOffsetHeader{ConsumerGroup: "inbox", Topic: "%LMQ%b", CommitOffset: upTo}
		_, err := new.Invoke(t.Context(), leader(t, new), protocol.CodeUpdateConsumerOffset, h, nil)
		harness.Must(t, err)
	}
	new.run("topic produce chat --lite-topic a -m direct")
	new.run("topic produce events --light-queue b -m direct")
	readInbox(0)
	awaitNeeds(t, old.Client, new.Client, 2)

	new.run("group reset gateways --topic chat --to last")
	readInbox(1)
	awaitNeeds(t, old.Client, new.Client, 0)
}

// awaitNeeds waits for so many reasons to keep the new cluster, because brokers cache the lag of light queues.
func awaitNeeds(t *testing.T, old, new *client.Client, want int) {
	t.Helper()
	harness.Eventually(t, fmt.Sprint(want, " reasons"), func() bool {
		c, err := NewMirror(old, new, Options{}).CheckNew(t.Context())
		harness.Must(t, err)
		return len(c.Needs) == want
	})
}

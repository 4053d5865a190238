package state

import (
	"errors"
	"testing"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// A snapshot is older than the copies of the survivors before it. Until a member has applied those, it cannot tell a
// survivor from a hole.
func TestMemberWithASnapshotShowsNoHoleBeforeItKnowsTheSurvivors(t *testing.T) {
	m := newMember(t)
	m.must(AppendFeatureLevel(nil, LevelTopicKinds))
	m.must(AppendPutTopic(nil, Topic{Name: "T", ReadQueues: 1, Attributes: map[string]string{"cleanup.policy": "COMPACTION"}}, false))
	k := consumequeue.Key{Topic: m.state.Topic("T").ID}
	m.must(send(k.Topic, 0, 1, "old"))
	stored, err := m.state.MessageAt(m.must(send(k.Topic, 0, 2, "new")).Position)
	if err != nil {
		t.Fatal(err)
	}
	m.must(AppendBoundary(nil))
	m.checkpoint()
	boundary := m.state.Boundaries()[0].Index
	m.append(AppendCopySurvivor(nil, &SurvivorCopy{Queue: k, Ordinal: 1, Replaces: -1, Stored: stored}), AppendFeatureLevel(nil, 1))
	m.must(AppendRetain(nil, boundary))

	n := m.installed(t, boundary)
	_, image, _, _ := n.host.NewestImage()
	if err := n.state.Install(boundary, image); err != nil {
		t.Fatal(err)
	}
	if _, err := n.state.Units(nil, k, 0, 2); !errors.Is(err, tier.ErrUnavailable) || n.state.SkipHole(k, 0) != 0 {
		t.Errorf("before catching up: %v", err)
	}
	n.catchUp()
	_, err = n.state.Units(nil, k, 0, 2)
	if hole, ok := errors.AsType[*GivenUpError](err); !ok || *hole != (GivenUpError{Next: 1, Compacted: true}) || n.digest() != m.digest() {
		t.Errorf("after catching up: %v", err)
	}
}

func TestTruncatedCompactionCommandsHaveNoEffect(t *testing.T) {
	m := newMember(t)
	for kind, command := range map[Kind][]byte{
		kindCopySurvivor: AppendCopySurvivor(nil, &SurvivorCopy{IndexHashes: []uint32{1}}),
		kindDropMessages: AppendDropMessages(nil, consumequeue.Key{}, m.state.Range(consumequeue.Key{})),
	} {
		payload := command[commitlog.SubRecordHeaderSize:]
		for n := range len(payload) {
			if r := m.append(commitlog.AppendSubRecord(nil, uint8(kind), kindVersion, 0, payload[:n])); r[0].Code != Invalid {
				t.Errorf("%v with %d of %d bytes: result %d", kind, n, len(payload), r[0].Code)
			}
		}
	}
}

package state

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/vfs"
)

func TestACheckpointWaitsUntilItCostsNoMoreThanTheLog(t *testing.T) {
	const interval, queues = 5 * time.Second, 1000
	for name, tt := range map[string]struct {
		then  func(m *member, topic *Topic)
		saved bool // after the next interval
	}{
		"nothing else": {func(*member, *Topic) {}, false},
		"a commit": {func(m *member, _ *Topic) {
			m.must(AppendCommitOffsets(nil, []OffsetCommit{{Group: "g", Topic: "T", Offset: 1}}))
		}, false},
		"a new topic":   {func(m *member, _ *Topic) { m.createTopic("U", 1) }, true},
		"a setting":     {func(m *member, _ *Topic) { m.must(AppendPutSettings(nil, map[string]string{"a": "b"})) }, true},
		"a deletion":    {func(m *member, _ *Topic) { m.must(AppendDeleteTopic(nil, "T")) }, true},
		"a longer wait": {func(*member, *Topic) { time.Sleep(queues * pageBytes / checkpointAllowance * time.Second) }, true},
		"as much log": {func(m *member, topic *Topic) {
			for range queues * pageBytes / (32 << 10) {
				m.must(send(topic.ID, 0, 1, strings.Repeat("x", 32<<10)))
			}
		}, true},
	} {
		dir := vfs.MemDir(t)
		synctest.Test(t, func(t *testing.T) {
			m := emptyMember(t, dir, func(o *Options) { o.CheckpointInterval = interval })
			m.start()
			defer m.kill()
			m.must(AppendFeatureLevel(nil, LevelHardening))
			topic := m.createTopic("T", queues)
			sendToAll := func() {
				var subs [][]byte
				for queue := range int32(queues) {
					subs = append(subs, send(topic.ID, queue, 1, fmt.Sprint(queue)))
				}
				m.append(subs...)
			}
			for range 15 {
				sendToAll()
			}
			time.Sleep(interval + time.Millisecond)
			sendToAll()
			tt.then(m, topic)
			time.Sleep(interval)
			synctest.Wait()
			if saved := m.saved() == m.state.Applied(); saved != tt.saved {
				t.Errorf("%s: saved: %t", name, saved)
			}
			want := m.digest()
			m.restart()
			if m.digest() != want {
				t.Errorf("%s: the state differs after a crash", name)
			}
		})
	}
}

package state

import (
	"slices"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// replay runs the log of a member from an entry on.
func (m *member) replay(r *Replay, from offset.Index) error {
	log := m.host.Log()
	for i := from; i <= log.LastIndex(); i++ {
		e, err := log.Entry(i)
		if err != nil {
			return err
		}
		at, err := log.DataPosition(i)
		if err != nil {
			return err
		}
		if err := r.Entry(at, e); err != nil {
			return err
		}
	}
	return nil
}

// A replay gives the state of the member whose log it was, from the first entry and from an image, and counts what the
// log has.
func TestReplayOfALog(t *testing.T) {
	m := newMember(t)
	m.story()
	index, image, ok, err := m.host.OldestImage()
	if err != nil || !ok {
		t.Fatal(ok, err)
	}
	defer image.Close()
	whole, part := NewReplay(), NewReplay()
	if err := part.Image(index, image); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name     string
		replay   *Replay
		from     offset.Index
		messages int64
	}{{"from the first entry", whole, 1, 302}, {"from the first image", part, index, 302 - 102}} {
		if err := m.replay(tt.replay, tt.from); err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
		if got := tt.replay.machine.digest(); got != m.digest() {
			t.Errorf("%s: another state", tt.name)
		}
		if got := tt.replay.Topics(); !slices.Equal(got, []TopicContent{{"A", 2, tt.messages}}) || tt.replay.Groups() != 1 {
			t.Errorf("%s: topics %v, %d groups", tt.name, got, tt.replay.Groups())
		}
	}
	unknown := commitlog.AppendSubRecord(commitlog.AppendBatchHeader(nil, 1, 0, 0), 250, 1, 0, nil)
	if err := whole.Entry(0, commitlog.Entry{Index: m.host.Log().LastIndex() + 1, Data: unknown}); err == nil {
		t.Error("a command that is not known was applied")
	}
}

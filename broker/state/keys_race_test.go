package state

import (
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// TestTheNewestKeysAreFoundWhenTheirOwnIndexEnds: a look-up comes just before the index of the whole log takes over.
func TestTheNewestKeysAreFoundWhenTheirOwnIndexEnds(t *testing.T) {
	const messages = keysPart + 100
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) {
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		var last offset.Physical
		for n := range messages {
			last = m.append(keyed(topic.ID, uint32(n+1), int64(n)))[0].Position
		}
		m.killWithoutKeys()
		m.near = 10
		m.start()
		m.catchUp()
		m.find(messages, 0, messages, 1)
		keys := &m.state.keys
		keys.indexing.Lock()
		found := make(chan []offset.Physical)
		go func() {
			places, _ := m.state.FindByKey(messages, 0, messages, 1)
			found <- places
		}()
		synctest.Wait()
		filled := make(chan error)
		go func() {
			_, err := keys.fill()
			filled <- err
		}()
		synctest.Wait()
		keys.indexing.Unlock()
		if got := <-found; !slices.Equal(got, []offset.Physical{last}) {
			t.Errorf("the newest message, at %d, is found at %v", last, got)
		}
		if err := <-filled; err != nil || keys.newest != nil {
			t.Errorf("the index of the newest is still there: %v", err)
		}
	})
}

// TestKeysAreFoundWhileAnotherLookUpForgetsTheIndex: one meets damage and has all indexed again, while another one
// reads an undamaged run.
func TestKeysAreFoundWhileAnotherLookUpForgetsTheIndex(t *testing.T) {
	m := newMember(t)
	topic := m.createTopic("T", 1)
	var first offset.Physical
	for n := range uint32(6) { // more hashes than a run holds
		at := m.append(AppendMessage(nil, topic.ID, 0, append(make([]uint32, 65_000), n+1), testMessage("T", 0, int64(n), "x")))[0].Position
		if n == 0 {
			first = at
		}
	}
	m.find(6, 0, 100, 1)
	var once sync.Once
	defer m.fs.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpOpen && strings.HasPrefix(op.Path, "m/keyindex/0") {
			once.Do(func() {
				if err := m.state.keys.reset(); err != nil {
					t.Error(err)
				}
			})
		}
		return nil
	})()
	if got := m.find(1, 0, 100, 10); !slices.Equal(got, []offset.Physical{first}) {
		t.Errorf("the first message, at %d, is found at %v", first, got)
	}
}

// TestKeysOfALongLogDoNotGatherInMemory: while the disk refuses them, those of the newest messages are indexed, and the
// others wait.
func TestKeysOfALongLogDoNotGatherInMemory(t *testing.T) {
	const messages = 5 * keysPart
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) {
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		var last offset.Physical
		for n := range messages {
			hashes := append(make([]uint32, 70), uint32(n+1)) // a run has those of fewer messages than a part
			last = m.append(AppendMessage(nil, topic.ID, 0, hashes, testMessage("T", 0, int64(n), "x")))[0].Position
		}
		m.killWithoutKeys()
		refuse := m.fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpCreate && strings.HasPrefix(op.Path, "m/keyindex") {
				return syscall.ENOSPC
			}
			return nil
		})
		m.near, m.run = 100, keysPart*70/2
		m.start()
		m.catchUp()
		for range 5 {
			time.Sleep(keysPause + keysIdle)
			if got := m.find(messages, 0, messages, 1); !slices.Equal(got, []offset.Physical{last}) {
				t.Fatalf("the newest message, at %d, is found at %v", last, got)
			}
		}
		if next := m.state.keys.store.Next(); next > 2*keysPart {
			t.Errorf("the keys of %d entries are in memory", next)
		}
		refuse()
		time.Sleep(keysPause + 2*keysIdle)
		if got := m.find(1, 0, messages, 1); len(got) != 1 || m.state.KeysBehind() > 0 {
			t.Errorf("with room the first message is found at %v, %d entries are behind", got, m.state.KeysBehind())
		}
	})
}

// TestTheNewestKeysAreFoundWhileRetentionCutsTheLog: a look-up indexes the log from its beginning, and that goes
// meanwhile.
func TestTheNewestKeysAreFoundWhileRetentionCutsTheLog(t *testing.T) {
	const messages = 20
	m := newMember(t)
	topic := m.createTopic("T", 1)
	var last offset.Physical
	for n := range uint32(messages) {
		last = m.append(keyed(topic.ID, n+1, 7))[0].Position
	}
	m.killWithoutKeys()
	m.run = 4
	m.start()
	m.catchUp()
	var once sync.Once
	defer m.fs.AddHook(func(op *vfs.Op) error {
		if op.Kind == vfs.OpCreate && strings.HasPrefix(op.Path, "m/keyindex") {
			once.Do(func() {
				if err := m.host.log.Retain(m.state.Applied() - 2); err != nil {
					t.Error(err)
				}
			})
		}
		return nil
	})()
	if got := m.find(messages, 0, 10, 10); !slices.Equal(got, []offset.Physical{last}) {
		t.Errorf("the newest message, at %d, is found at %v", last, got)
	}
}

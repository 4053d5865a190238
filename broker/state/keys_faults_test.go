package state

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// TestNewKeysAreFoundAfterAnyFailure: each operation that changes files of the key index fails in turn, once or with
// all from then on. Who looks whether a message was stored before finds it all the same, and once.
func TestNewKeysAreFoundAfterAnyFailure(t *testing.T) {
	race.SkipSlow(t)
	for name, lasts := range map[string]bool{"once": false, "from then on": true} {
		t.Run(name, func(t *testing.T) {
			for n, fired := 0, true; fired && !t.Failed(); n++ {
				dir := vfs.MemDir(t)
				synctest.Test(t, func(t *testing.T) { fired = keysWithAFailure(t, dir, n, lasts) })
			}
		})
	}
}

// keysWithAFailure looks for each new message while runs are written, trimmed and made again, and after a start. It
// reports whether there was an n-th operation.
func keysWithAFailure(t *testing.T, dir string, failing int, lasts bool) (fired bool) {
	m := emptyMember(t, dir)
	m.near, m.run = 6, 4
	m.start()
	defer m.kill()
	topic := m.createTopic("T", 1)
	seen := 0
	remove := m.fs.AddHook(func(op *vfs.Op) error {
		if !strings.HasPrefix(op.Path, "m/keyindex") || !op.Changes() {
			return nil
		}
		seen++
		if seen == failing+1 || (lasts && seen > failing) {
			return syscall.EIO
		}
		return nil
	})
	defer remove()
	var places []offset.Physical // of the message with key n+1
	look := func(n int) {
		t.Helper()
		hash := uint32(n + 1)
		got, err := m.state.FindByKey(hash, 0, 10, 10)
		if err != nil || !slices.Equal(got, places[n:n+1]) {
			t.Errorf("failure %d: message %d at %d is found at %v, %v", failing, hash, places[n], got, err)
		}
	}
	add := func() { places = append(places, m.append(keyed(topic.ID, uint32(len(places)+1), 7))[0].Position) }
	send := func(messages int) {
		t.Helper()
		for range messages {
			add()
			look(len(places) - 1)
		}
	}
	send(8)
	m.append(AppendBoundary(nil))
	m.checkpoint()
	if err := m.host.log.Retain(m.state.Applied()); err != nil {
		t.Fatal(err)
	}
	send(2)
	if err := m.state.keys.reset(); err != nil && !errors.Is(err, syscall.EIO) {
		t.Fatal(err)
	}
	for range 10 {
		add()
	}
	send(5)
	time.Sleep(2 * keysPause)
	synctest.Wait()
	send(2)
	remove()
	time.Sleep(2 * keysPause)
	synctest.Wait()
	send(5)
	m.restart()
	send(2)
	time.Sleep(2 * keysPause)
	synctest.Wait()
	for n, at := range places {
		if at >= m.host.log.FirstPosition() {
			look(n)
		}
	}
	return seen > failing
}

// TestKeysDoNotGatherInMemory: while only the files of the key index cannot be written, a member that runs on for long
// keeps its newest keys, and finds all once there is room.
func TestKeysDoNotGatherInMemory(t *testing.T) {
	const run, messages, common = 5, 500, 1 << 30
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) {
		m := emptyMember(t, dir)
		m.run = run
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		refuse := m.fs.AddHook(func(op *vfs.Op) error {
			if op.Changes() && strings.HasPrefix(op.Path, "m/keyindex") {
				return syscall.ENOSPC
			}
			return nil
		})
		for n := range uint32(messages) {
			at := m.append(AppendMessage(nil, topic.ID, 0, []uint32{common, n}, testMessage("T", 0, 7, "x")))[0].Position
			if got := m.find(n, 0, 10, 10); !slices.Equal(got, []offset.Physical{at}) {
				t.Fatalf("message %d at %d is found at %v", n, at, got)
			}
			if n%100 == 99 {
				time.Sleep(keysPause + keysIdle)
			}
		}
		if kept := len(m.find(common, 0, 10, messages)); kept < keysKept*run/2 || kept > (keysKept+2)*run {
			t.Errorf("the keys of %d messages are in memory", kept)
		}
		refuse()
		time.Sleep(2 * keysPause)
		synctest.Wait()
		if found := len(m.find(common, 0, 10, messages)); found != messages || m.state.keys.newest != nil || m.state.KeysBehind() > 0 {
			t.Errorf("with room %d messages of %d are found, %d entries are behind", found, messages, m.state.KeysBehind())
		}
	})
}

// TestDamagedEntriesArePassedOver: the only member of a group, or one without which it cannot go on, finds all other
// messages.
func TestDamagedEntriesArePassedOver(t *testing.T) {
	const messages = 3 * keysPart
	for name, near := range map[string]int64{"all are near": messages, "most are made again in the background": 20} {
		t.Run(name, func(t *testing.T) {
			dir := vfs.MemDir(t)
			synctest.Test(t, func(t *testing.T) {
				var said bytes.Buffer
				m := emptyMember(t, dir, func(o *Options) { o.Logger = hclog.New(&hclog.LoggerOptions{Output: &said}) })
				m.start()
				defer m.kill()
				topic := m.createTopic("T", 1)
				var places [messages]offset.Physical
				for n := range places {
					places[n] = m.append(keyed(topic.ID, uint32(n+1), 7))[0].Position
				}
				m.checkpoint()
				m.killWithoutKeys()
				damaged := []int{5, 6, 2 * keysPart, messages - 3}
				for _, n := range damaged {
					if err := m.fs.FlipBit("m/commitlog/00000000000000000000", (commitlog.SegmentHeaderSize+int64(places[n])+commitlog.SubRecordHeaderSize+8)*8); err != nil {
						t.Fatal(err)
					}
				}
				m.near = near
				m.start()
				time.Sleep(4 * keysPause)
				synctest.Wait()
				if behind := m.state.KeysBehind(); behind > 0 {
					t.Errorf("%d entries are behind", behind)
				}
				for n, at := range places {
					want := []offset.Physical{at}
					if slices.Contains(damaged, n) {
						want = nil
					}
					if got := m.find(uint32(n+1), 0, 10, 10); !slices.Equal(got, want) {
						t.Errorf("message %d at %d is found at %v", n, at, got)
					}
				}
				if n := strings.Count(said.String(), "cannot be looked up by key"); n != 1 {
					t.Errorf("said %d times: %s", n, said.String())
				}
			})
		})
	}
}

// TestAMemberStartsWithoutItsKeyIndex: its files are damaged, and cannot be removed.
func TestAMemberStartsWithoutItsKeyIndex(t *testing.T) {
	m := newMember(t)
	m.run = 2
	m.restart()
	topic := m.createTopic("T", 1)
	var places []offset.Physical
	for n := range uint32(9) {
		places = append(places, m.append(keyed(topic.ID, n+1, 7))[0].Position)
	}
	m.find(1, 0, 10, 1)
	m.kill()
	names, err := m.fs.List("m/keyindex")
	if err != nil || len(names) == 0 {
		t.Fatal(names, err)
	}
	if err := m.fs.FlipBit("m/keyindex/"+names[0], 0); err != nil {
		t.Fatal(err)
	}
	defer m.fs.AddHook(func(op *vfs.Op) error {
		if strings.HasPrefix(op.Path, "m/keyindex") && op.Changes() {
			return syscall.EIO
		}
		return nil
	})()
	m.start()
	m.catchUp()
	for n, at := range places {
		if got := m.find(uint32(n+1), 0, 10, 10); !slices.Equal(got, []offset.Physical{at}) {
			t.Errorf("message %d at %d is found at %v", n, at, got)
		}
	}
}

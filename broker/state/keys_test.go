package state

import (
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// keyed is the command of a message with one key.
func keyed(topic uint32, hash uint32, storeTime int64) []byte {
	return AppendMessage(nil, topic, 0, []uint32{hash}, testMessage("T", 0, storeTime, "x"))
}

func (m *member) find(hash uint32, begin, end int64, max int) []offset.Physical {
	m.t.Helper()
	found, err := m.state.FindByKey(hash, begin, end, max)
	if err != nil {
		m.t.Fatal(err)
	}
	return found
}

func TestMessagesAreFoundByKey(t *testing.T) {
	m := newMember(t)
	topic := m.createTopic("T", 1)
	var want []offset.Physical // newest first
	for n := range 60 {
		results := m.append(keyed(topic.ID, 5, int64(n)), keyed(topic.ID, 6, int64(n)), AppendBoundary(nil))
		want = slices.Insert(want, 0, results[0].Position)
	}
	check := func(what string) {
		t.Helper()
		if got := m.find(5, 0, 100, 100); !slices.Equal(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	check("at once")
	if got := m.find(5, 10, 20, 4); !slices.Equal(got, want[39:43]) {
		t.Errorf("four of a range: %v, want %v", got, want[39:43])
	}
	if got := m.find(7, 0, 100, 10); len(got) != 0 {
		t.Errorf("a key that no message has: %v", got)
	}
	for _, p := range want {
		if _, err := m.state.MessageAt(p); err != nil {
			t.Errorf("at %d: %v", p, err)
		}
	}
	m.restart()
	check("after a restart")
	if behind := m.state.KeysBehind(); behind != 0 {
		t.Errorf("%d entries behind after a look-up", behind)
	}
}

// TestAllKeysAreFoundAfterAStart: a leader that has just started asks at once whether a message was stored before.
func TestAllKeysAreFoundAfterAStart(t *testing.T) {
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) { // in which no time passes for the index to follow the log
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		var last offset.Physical
		for n := range int64(20_000) {
			last = m.append(keyed(topic.ID, uint32(n), n))[0].Position
		}
		m.restart()
		if got := m.find(19_999, 0, 20_000, 10); !slices.Equal(got, []offset.Physical{last}) {
			t.Errorf("found %v, want %d", got, last)
		}
	})
}

// TestAStopLeavesNoKeysToIndex: a start would have to read the log again for them, and a look-up to wait for that.
func TestAStopLeavesNoKeysToIndex(t *testing.T) {
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) { // in which no time passes for the index to follow the log
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		for range 2 {
			last := m.append(keyed(topic.ID, 5, 7))[0].Position
			m.find(5, 0, 10, 1)
			if err := errors.Join(m.state.Stop(), m.host.log.Close()); err != nil {
				t.Fatal(err)
			}
			m.start()
			if behind := m.state.KeysBehind(); behind > 0 {
				t.Errorf("%d entries are to be indexed after a start", behind)
			}
			if got := m.find(5, 0, 10, 1); !slices.Equal(got, []offset.Physical{last}) {
				t.Errorf("found at %v, want %d", got, last)
			}
		}
	})
}

// TestTheNewestKeysAreFoundWhileTheIndexIsMadeAnew: clients send again what they sent just now, however long the log is that the index lacks.
func TestTheNewestKeysAreFoundWhileTheIndexIsMadeAnew(t *testing.T) {
	const near, messages = 5000, 20_000
	for name, lose := range map[string]func(m *member, name string) error{
		"its files are gone":       func(m *member, name string) error { return m.fs.RemoveAll(name) },
		"a block of it is damaged": func(m *member, name string) error { return damageRuns(m.fs, name) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := vfs.MemDir(t)
			synctest.Test(t, func(t *testing.T) {
				m := emptyMember(t, dir)
				m.start()
				defer m.kill()
				topic := m.createTopic("T", 1)
				var places [messages]offset.Physical
				for n := range places {
					hashes := append(make([]uint32, 20), uint32(n%(messages/2)+1)) // so that there are runs, and each hash is there twice
					places[n] = m.append(AppendMessage(nil, topic.ID, 0, hashes, testMessage("T", 0, int64(n), "x")))[0].Position
				}
				m.find(1, 0, messages, 1)
				m.kill()
				if err := lose(m, "m/keyindex"); err != nil {
					t.Fatal(err)
				}
				m.near = near
				m.start()
				m.catchUp()
				for _, n := range []int{messages - 1, messages - near + 1} {
					if got := m.find(uint32(n%(messages/2)+1), 0, messages, 10); len(got) == 0 || got[0] != places[n] {
						t.Errorf("message %d at %d is found at %v", n, places[n], got)
					}
				}
				last := m.append(keyed(topic.ID, messages, 7))[0].Position
				if got := m.find(messages, 0, messages, 10); !slices.Equal(got, []offset.Physical{last}) {
					t.Errorf("what came since is at %v, want %d", got, last)
				}
				for step := 0; m.state.KeysBehind() > 0 && step < 10; step++ {
					time.Sleep(keysInterval)
					synctest.Wait()
					n := messages - 1
					if got := m.find(uint32(n%(messages/2)+1), 0, messages, 10); len(got) == 0 || len(got) > 2 || got[0] != places[n] {
						t.Errorf("step %d: message %d at %d is found at %v", step, n, places[n], got)
					}
				}
				for _, n := range []int{0, messages/2 - 1} {
					if got, want := m.find(uint32(n+1), 0, messages, 10), []offset.Physical{places[n+messages/2], places[n]}; !slices.Equal(got, want) {
						t.Errorf("with all keys, message %d is at %v, want %v", n, got, want)
					}
				}
				if names, _ := m.fs.List("m/keyindex/newest"); len(names) > 0 || m.state.keys.newest != nil {
					t.Errorf("the index of the newest is still there: %v", names)
				}
			})
		})
	}
}

// TestOldMessagesAreNotDeniedWhileTheIndexIsMadeAnew: who has to know that there is none is told when nobody can say.
func TestOldMessagesAreNotDeniedWhileTheIndexIsMadeAnew(t *testing.T) {
	const messages = 2 * keysPart
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) {
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		for n := range uint32(messages) {
			m.append(keyed(topic.ID, n+1, 7))
		}
		check := func(what string, hash uint32, count int, whole bool) {
			t.Helper()
			if found, is, err := m.state.FindEver(hash, 10); err != nil || len(found) != count || is != whole {
				t.Errorf("%s: %v, whole %t, %v", what, found, is, err)
			}
		}
		check("with all keys", 1, 1, true)
		m.killWithoutKeys()
		m.near = 10
		m.start()
		m.catchUp()
		check("an old message", 1, 0, false)
		check("a new one", messages, 1, false)
		time.Sleep(2 * keysIdle)
		check("the old one later", 1, 1, true)
		check("none", messages+1, 0, true)
	})
}

// TestALookUpReadsSoManyBytesOfTheLog: after a crash the newest keys are indexed again, and their messages may be large.
func TestALookUpReadsSoManyBytesOfTheLog(t *testing.T) {
	const messages, applied, size = 300, 250, 10_000
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) { // in which no time passes for the index to follow the log
		m := emptyMember(t, dir)
		m.bytes = 10 * size
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		var places [messages]offset.Physical
		for n := range places {
			body := testMessage("T", 0, int64(n), strings.Repeat("x", size))
			places[n] = m.append(AppendMessage(nil, topic.ID, 0, []uint32{uint32(n + 1)}, body))[0].Position
			if n == applied {
				m.checkpoint()
			}
		}
		look := func(n int) {
			t.Helper()
			if got := m.find(uint32(n+1), 0, messages, 1); !slices.Equal(got, places[n:n+1]) {
				t.Errorf("message %d at %d is found at %v", n, places[n], got)
			}
		}
		m.kill()
		m.start()
		look(applied)
		m.catchUp()
		before := m.state.KeysBehind()
		look(messages - 1)
		look(messages - 9)
		if after := m.state.KeysBehind(); before < messages || after != before {
			t.Errorf("%d entries were behind, and %d are after a look-up", before, after)
		}
		time.Sleep(2 * keysIdle)
		look(0)
		if behind := m.state.KeysBehind(); behind > 0 {
			t.Errorf("%d entries are behind in the end", behind)
		}
	})
}

// TestKeysAreFoundWhileTheirDiskRefusesThem: what cannot be written is found in memory.
func TestKeysAreFoundWhileTheirDiskRefusesThem(t *testing.T) {
	m := newMember(t)
	topic := m.createTopic("T", 1)
	defer m.fs.AddHook(func(op *vfs.Op) error {
		if op.Changes() && strings.HasPrefix(op.Path, "m/keyindex") {
			return syscall.ENOSPC
		}
		return nil
	})()
	for n := range uint32(6) { // more hashes than a run holds
		at := m.append(AppendMessage(nil, topic.ID, 0, append(make([]uint32, 65_000), n+1), testMessage("T", 0, int64(n), "x")))[0].Position
		if got := m.find(n+1, 0, 100, 10); !slices.Equal(got, []offset.Physical{at}) {
			t.Errorf("message %d is found at %v, want %d", n, got, at)
		}
	}
}

// TestTheIndexLeavesTheDiskToSends: while it is made again most of the time is for others, and the newest keys are indexed, so that no look-up has to wait for them.
func TestTheIndexLeavesTheDiskToSends(t *testing.T) {
	const messages, size, reads = 400, 200 << 10, 10 * time.Millisecond
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) {
		m := emptyMember(t, dir)
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		for n := range uint32(messages) {
			m.append(AppendMessage(nil, topic.ID, 0, []uint32{n + 1}, testMessage("T", 0, 7, strings.Repeat("x", size))))
		}
		m.checkpoint()
		m.killWithoutKeys()
		m.near = 10
		m.start()
		m.find(messages, 0, 10, 1)
		var busy atomic.Int64
		defer m.fs.AddHook(func(op *vfs.Op) error {
			if op.Kind == vfs.OpRead && strings.HasPrefix(op.Path, "m/commitlog") {
				busy.Add(int64(reads))
				time.Sleep(reads)
			}
			return nil
		})()
		part := (keysPartBytes/size + 1) * reads
		steps := 0
		for ; m.state.KeysBehind() > keysPart && steps < 100; steps++ {
			m.append(keyed(topic.ID, messages+1, 7))
			busy.Store(0)
			time.Sleep(time.Second)
			if got := time.Duration(busy.Load()); got > time.Second/(keysRest+1)+part {
				t.Errorf("step %d: the disk was read for %v of a second", steps, got)
			}
			m.state.keys.indexing.Lock()
			if newest := m.state.keys.newest; steps > 2 && newest != nil && newest.store.Next() <= m.state.Applied() {
				t.Errorf("step %d: the newest keys end before %d, and %d is applied", steps, newest.store.Next(), m.state.Applied())
			}
			m.state.keys.indexing.Unlock()
		}
		if steps < 5 || m.state.KeysBehind() > keysPart {
			t.Errorf("%d entries are behind after %d steps", m.state.KeysBehind(), steps)
		}
		if got := m.find(1, 0, 10, 10); len(got) != 1 {
			t.Errorf("the oldest message is found at %v", got)
		}
	})
}

// damageRuns overwrites the entries of all runs in dir, not their headers.
func damageRuns(fsys vfs.FS, dir string) error {
	names, err := fsys.List(dir)
	for _, name := range names {
		f, e := fsys.OpenReadWrite(path.Join(dir, name))
		if e == nil {
			_, e = f.WriteAt(make([]byte, 1<<20), 64)
			e = errors.Join(e, f.Close())
		}
		err = errors.Join(err, e)
	}
	return err
}

// TestKeysAfterTheLogLostItsEnd: with background flush a power cut may take entries that the key index has already written. What comes in their place is found.
func TestKeysAfterTheLogLostItsEnd(t *testing.T) {
	m := newMember(t)
	topic := m.createTopic("T", 1)
	for n := range int64(6) { // more hashes than a run holds
		m.append(AppendMessage(nil, topic.ID, 0, make([]uint32, 65_535), testMessage("T", 0, n, "x")))
	}
	m.find(0, 0, 100, 1)
	m.kill()
	log, err := commitlog.Open(logOptions(m.fs))
	if err == nil {
		err = errors.Join(log.TruncateSuffix(3), log.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	m.start()
	m.catchUp()
	at := m.append(keyed(topic.ID, 5, 7))[0].Position
	if got := m.find(5, 0, 100, 10); !slices.Equal(got, []offset.Physical{at}) {
		t.Errorf("found %v, want %d", got, at)
	}
}

// TestKeysBeforeTheLostEndStay: all others would have to be read from the log again.
func TestKeysBeforeTheLostEndStay(t *testing.T) {
	dir := vfs.MemDir(t)
	synctest.Test(t, func(t *testing.T) { // in which no time passes for the index to follow the log
		m := emptyMember(t, dir)
		m.run = 2
		m.start()
		defer m.kill()
		topic := m.createTopic("T", 1)
		var last offset.Physical
		for n := range uint32(9) {
			at := m.append(keyed(topic.ID, n+1, 7))[0].Position
			m.find(n+1, 0, 10, 1)
			if n == 4 {
				last = at
			}
		}
		end := m.state.Applied() - 3 // in the middle of a run
		m.kill()
		log, err := commitlog.Open(logOptions(m.fs))
		if err == nil {
			err = errors.Join(log.TruncateSuffix(end), log.Close())
		}
		if err != nil {
			t.Fatal(err)
		}
		m.start()
		if next := m.state.keys.store.Next(); next > end || next+2 < end {
			t.Errorf("the log ends before entry %d, and is indexed from %d on", end, next)
		}
		m.catchUp()
		if got := m.find(5, 0, 10, 10); !slices.Equal(got, []offset.Physical{last}) {
			t.Errorf("found %v, want %d", got, last)
		}
	})
}

// TestKeysOfAnEntry: commands without keys, and those that had no effect, do no harm.
func TestKeysOfAnEntry(t *testing.T) {
	data := batch(1, 2, AppendBoundary(nil), keyed(1, 9, 7), AppendPutTopic(nil, Topic{Name: "A"}, true), keyed(2, 10, 8))
	got := appendKeys(nil, data, 1000)
	if len(got) != 2 || got[0].Hash != 9 || got[1].Hash != 10 || got[1].StoreTime != 8 || got[0].Position <= 1000 {
		t.Errorf("got %+v", got)
	}
	sub, err := commitlog.DecodeSubRecord(data[got[1].Position-1000:], true)
	if err != nil || Kind(sub.Kind) != KindMessage {
		t.Errorf("no message lies at %d: %v", got[1].Position, err)
	}
	for n := range len(data) {
		appendKeys(nil, data[:n], 0) // must not panic
	}
	if fmt.Sprint(appendKeys(nil, nil, 0)) != "[]" {
		t.Error("keys of nothing")
	}
}

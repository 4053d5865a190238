package state

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

func TestDamagedBlocksAreRepairedFromTheirPartOfTheLog(t *testing.T) {
	const blockBits, messages = 8 * 1020, 320
	for name, tt := range map[string]struct {
		blocks   []int64 // of 50 units, two in each file
		prepare  func(m *member, topic *Topic, sent int)
		rebuilds bool
	}{
		"the first block":         {blocks: []int64{0}},
		"a block in the middle":   {blocks: []int64{3}},
		"neighbours in two files": {blocks: []int64{2, 1, 3}},
		"the last block":          {blocks: []int64{5}},
		"a message in that part was refused": {blocks: []int64{1}, rebuilds: true, prepare: func(m *member, topic *Topic, sent int) {
			if sent == 70 {
				wantCodes(m.t.(*testing.T), m.append(AppendAdvanceDelay(nil, 1, 5, 6, 1), send(topic.ID, 0, 0, "cancelled")), Stale, SpanCancelled)
			}
		}},
		"the block begins before the log": {blocks: []int64{1}, rebuilds: true, prepare: func(m *member, _ *Topic, sent int) {
			if sent == 70 {
				m.append(AppendBoundary(nil))
				m.must(AppendRetain(nil, m.state.Boundaries()[0].Index))
				m.checkpoint()
				m.host.retain(m.t)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			var logged bytes.Buffer
			m := newMember(t, func(o *Options) { o.Logger = hclog.New(&hclog.LoggerOptions{Output: &logged}) })
			topic := m.createTopic("A", 2)
			for sent := range messages {
				m.append(send(topic.ID, 1, int64(sent), "other"), send(topic.ID, 0, int64(sent), "wanted"))
				if tt.prepare != nil {
					tt.prepare(m, topic, sent)
				}
			}
			m.checkpoint()
			k := consumequeue.Key{Topic: topic.ID}
			first := m.state.Range(k).Min
			want, _ := m.state.Units(nil, k, first, messages)
			files, _ := m.fs.List("m/consumequeue/1/0")
			for _, block := range tt.blocks {
				after, _ := slices.BinarySearch(files, fmt.Sprintf("%020d", 50*block+1))
				begin, _ := strconv.ParseInt(files[after-1], 10, 64)
				if err := m.fs.FlipBit("m/consumequeue/1/0/"+files[after-1], (block-begin/50)*blockBits+333); err != nil {
					t.Fatal(err)
				}
			}
			_, err := m.state.Units(nil, k, max(first, offset.Queue(50*tt.blocks[0])), 1)
			if errors.Is(err, consumequeue.ErrDamaged) != tt.rebuilds || (err == nil) == tt.rebuilds {
				t.Fatalf("the read has ended with %v", err)
			}
			if tt.rebuilds {
				m.restart()
				m.host.fatal = nil
			}
			got, err := m.state.Units(nil, k, first, messages)
			m.restart()
			if err != nil || !slices.Equal(got, want) || len(m.host.fatal) > 0 {
				t.Errorf("%d of %d units are read: %v, %v", len(got), len(want), err, m.host.fatal)
			}
			m.kill()
			if rebuilt := strings.Contains(logged.String(), "rebuilding the state"); rebuilt != tt.rebuilds || strings.Count(logged.String(), "repairing") > 1 {
				t.Errorf("the log has:\n%s", &logged)
			}
		})
	}
}

// sharedLog is the output of a logger that a test reads while a member runs.
type sharedLog struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *sharedLog) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func TestOneDamagedBlockHasAllQueuesCheckedWithAtMostOneRestart(t *testing.T) {
	const blockBits, messages = 8 * 1020, 320
	for name, tt := range map[string]struct {
		queues      int32
		metByOther  bool // another member of the node has met damage, and the node starts again
		wantRebuild bool
	}{
		"two blocks in each of two queues": {queues: 2},
		"more than a rebuild would read":   {queues: 8, wantRebuild: true},
		"another member is marked":         {queues: 2, metByOther: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var logged sharedLog
				m := newMember(t, func(o *Options) { o.Logger = hclog.New(&hclog.LoggerOptions{Output: &logged.text, Mutex: &logged.mu}) })
				topic := m.createTopic("A", tt.queues)
				for i := range tt.queues * messages {
					m.append(send(topic.ID, i%tt.queues, 0, "wanted"))
				}
				m.checkpoint()
				readAll := func() (units []consumequeue.Unit, err error) {
					for queue := int32(0); queue < tt.queues && err == nil; queue++ {
						units, err = m.state.Units(units, consumequeue.Key{Topic: topic.ID, Queue: queue}, 0, messages)
					}
					return units, err
				}
				want, err := readAll()

				for queue := range tt.queues {
					for _, file := range []int{0, 100} {
						err = errors.Join(err, m.fs.FlipBit(fmt.Sprintf("m/consumequeue/1/%d/%020d", queue, file), blockBits+333))
					}
				}
				if tt.metByOther {
					err = errors.Join(err, m.fs.MkdirAll("other"), writeMark(m.fs, "other", nil))
					ShareDamageMark(m.fs, []string{"m", "other", "new"})
					m.restart()
					if strings.Contains(logged.String(), "repairing") {
						t.Errorf("the start has waited for the check:\n%s", &logged)
					}
				} else {
					_, readErr := m.state.Units(nil, consumequeue.Key{Topic: topic.ID}, 50, 1)
					err = errors.Join(err, readErr)
				}
				if err != nil {
					t.Fatal(err)
				}

				time.Sleep(time.Second)
				synctest.Wait()
				if (len(m.host.fatal) > 0) != tt.wantRebuild {
					t.Errorf("fatal: %v", m.host.fatal)
				}
				m.restart()
				m.host.fatal = nil
				repairs := strings.Count(logged.String(), "repairing")
				got, err := readAll()
				marked, _, _ := m.state.readMark()
				m.kill()
				isRebuilt, isLate := strings.Contains(logged.String(), "rebuilding the state"), strings.Count(logged.String(), "repairing") > repairs
				if !slices.Equal(got, want) || isRebuilt != tt.wantRebuild || isLate || marked {
					t.Errorf("%d of %d units are read: %v; marked: %v\n%s", len(got), len(want), err, marked, &logged)
				}
			})
		})
	}
}

func TestASlowRepairHoldsUpOnlyTheReadsOfItsBlock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMember(t)
		m.story()
		m.checkpoint()
		want, _ := m.state.Units(nil, storyKey, 0, 200)
		if err := m.fs.FlipBit("m/consumequeue/1/0/00000000000000000000", 333); err != nil {
			t.Fatal(err)
		}
		_, release := m.fs.Hang(func(op vfs.Op) bool { return op.Kind == vfs.OpWrite && strings.Contains(op.Path, "consumequeue/") })
		if _, err := m.state.Units(nil, storyKey, 5, 1); !errors.Is(err, consumequeue.ErrRepairing) {
			t.Errorf("the read of the block has ended with %v", err)
		}
		if _, err := m.state.Units(nil, storyKey, 50, 1); err != nil {
			t.Errorf("the read of the next block has ended with %v", err)
		}
		m.must(AppendBoundary(nil))
		release()
		if got, err := m.state.Units(nil, storyKey, 0, 200); !slices.Equal(got, want) || len(m.host.fatal) > 0 {
			t.Errorf("%d of %d units are read: %v, %v", len(got), len(want), err, m.host.fatal)
		}
		m.kill()
	})
}

// Each start is ended after a third of the log, by a stop or by a failure that leaves no time for a checkpoint.
func TestAnInterruptedRebuildGoesOn(t *testing.T) {
	for _, isStopped := range []bool{true, false} {
		m := newMember(t, func(o *Options) { o.CheckpointBytes = 4 << 10 })
		m.story()
		m.checkpoint()
		want, ranged := m.digest(), m.state.Range(storyKey)
		m.kill()
		if err := m.fs.RemoveAll("m/consumequeue"); err != nil {
			t.Fatal(err)
		}
		starts := 0
		for err := ErrInterrupted; err != nil; starts++ {
			var began int64 = -1
			remove := m.fs.AddHook(func(op *vfs.Op) error {
				if m.state == nil {
					return nil
				}
				done, total := m.state.Rebuilding()
				if began < 0 && total > 0 {
					began = done
				}
				switch {
				case total == 0 || op.Kind != vfs.OpRead || done-began < total/3:
				case isStopped:
					m.state.Interrupt()
				default:
					return errors.New("failed")
				}
				return nil
			})
			err = m.tryStart()
			remove()
			if err != nil {
				m.state = nil
				m.host.log.Close()
			}
			if errors.Is(err, ErrInterrupted) != (isStopped && err != nil) || starts == 5 {
				t.Fatalf("start %d has ended with %v", starts+1, err)
			}
		}
		m.catchUp()
		if _, total := m.state.Rebuilding(); starts < 2 || total != 0 || m.digest() != want || m.state.Range(storyKey) != ranged {
			t.Errorf("after %d starts, the state differs or has the range %v", starts, m.state.Range(storyKey))
		}
	}
}

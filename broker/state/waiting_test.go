package state

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// halves is how many half messages the model ends and checks: some blocks.
const halves = 3 * blockSize

// endTransactions ends some half messages, or one with a message.
func (r *run) endTransactions(t *rapid.T) {
	from := offset.Queue(rapid.IntRange(0, halves-1).Draw(t, "from"))
	if rapid.Bool().Draw(t, "many") {
		to := from + offset.Queue(rapid.IntRange(1, 2*blockSize).Draw(t, "count"))
		r.one(t, AppendEndWaits(nil, HalfMessages, from, to, consumequeue.Key{}), r.w.endTransactions(from, to))
		return
	}
	sub, code, k := r.message(t)
	want := []int32{code, SpanCancelled}
	if code == OK {
		if want[0] = r.w.endTransactions(from, from+1); want[0] == OK {
			want[1] = OK
		}
	}
	got := r.m.append(AppendEndWaits(nil, HalfMessages, from, from+1, k), sub)
	if !slices.Equal(codes(got), want) {
		t.Fatalf("codes %v, want %v", codes(got), want)
	}
	r.stored(t, got[1:], want[1:], []consumequeue.Key{k})
}

// end1 ends half messages if the first is open.
func (w *world) endTransactions(from, to offset.Queue) int32 {
	if w.ended[from] {
		return Stale
	}
	for at := from; at < to; at++ {
		w.ended[at], w.checks[at] = true, 0
	}
	return OK
}

func (r *run) checkTransaction(t *rapid.T) {
	at := offset.Queue(rapid.IntRange(0, halves-1).Draw(t, "at"))
	count := r.w.checks[at] + rapid.IntRange(1, 2).Draw(t, "more")
	if r.w.ended[at] || count != r.w.checks[at]+1 {
		r.one(t, AppendCheckTransaction(nil, at, count), Stale)
		return
	}
	r.one(t, AppendCheckTransaction(nil, at, count), OK)
	r.w.checks[at] = count
}

func (r *run) sameTransactions(t *rapid.T) {
	var open []offset.Queue
	for at := offset.Queue(0); at < halves; at++ {
		checks, is := r.m.state.Waits(HalfMessages, at)
		if is == r.w.ended[at] || (is && checks != r.w.checks[at]) {
			t.Fatalf("half message %d is open: %v, checked %d times, want %v, %d", at, is, checks, !r.w.ended[at], r.w.checks[at])
		}
		if is {
			open = append(open, at)
		}
	}
	if got := r.m.state.OpenWaits(nil, HalfMessages, 0, halves, halves); !slices.Equal(got, open) {
		t.Fatalf("open are %v, want %v", got, open)
	}
}

// What is kept of messages that wait goes when they have ended, so that it does not grow with their number.
func TestEndedWaitsTakeNoRoom(t *testing.T) {
	m := emptyMember(t, vfs.MemDir(t)+"/ended")
	m.start()
	defer m.kill()
	const count = 100 * blockSize
	for from := offset.Queue(0); from < count; from += blockSize {
		m.append(AppendCheckTransaction(nil, from+1, 1))
		m.append(AppendEndWaits(nil, HalfMessages, from, from+blockSize, consumequeue.Key{}))
	}
	table := waitingOf(m.state.live.Load())[HalfMessages]
	if len(table.blocks) != 0 || table.floor != count/blockSize {
		t.Errorf("%d blocks, floor %d", len(table.blocks), table.floor)
	}
	if open := m.state.WaitCount(HalfMessages, count+7); open != 7 {
		t.Errorf("%d open, want 7", open)
	}
}

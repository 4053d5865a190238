package state

import (
	"reflect"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/raftlog"
)

func noteSends(m *machine, at int64, ids ...uint32) int32 {
	n := &SendsNote{}
	for _, id := range ids {
		n.Sends = append(n.Sends, NotedSend{ID: id, Since: at})
	}
	m.meta.groupTime = at
	var r raftlog.Result
	m.applyNoteSends(entry{}, appendSends(nil, n), &r)
	return r.Code
}

func TestNotesOfSendsStayInOrder(t *testing.T) {
	m := newMember(t)
	results := m.append(AppendNoteSends(nil, false, NotedSend{1, 10}, NotedSend{2, 11}), AppendNoteSends(nil, true, NotedSend{1, 10}), AppendNoteSends(nil, false),
		AppendNoteSends(nil, false, make([]NotedSend, SendsMax+1)...))
	if want := []int32{OK, OK, Invalid, Invalid}; !slices.Equal(codes(results), want) {
		t.Errorf("results %v, want %v", codes(results), want)
	}
	check := func(when string) {
		t.Helper()
		got := m.state.Sends()
		if len(got) != 2 || m.state.LastSendsNote() != 2 || got[0].Answered || !got[1].Answered || !reflect.DeepEqual(got[0].Sends, []NotedSend{{1, 10}, {2, 11}}) {
			t.Errorf("%s: %+v", when, got)
		}
	}
	check("applied")
	m.restart()
	check("after a crash")
	m.checkpoint()
	m.restart()
	check("from a checkpoint")
}

// TestNotesOfSendsAreForgotten: they are kept for as long as clients send again, and within a bound.
func TestNotesOfSendsAreForgotten(t *testing.T) {
	m := newMachine(noQueues{})
	kept := func(want ...uint64) {
		t.Helper()
		var got []uint64
		for _, n := range sendsOf(m).notes {
			got = append(got, n.Number)
		}
		dirty := 0
		for name, value := range m.dirty { // what a checkpoint would hold
			if name.table == tableSends && value != nil {
				dirty++
			}
		}
		again, _, err := fromImage(noQueues{}, m.records())
		if err != nil || !slices.Equal(got, want) || dirty != len(want) || !reflect.DeepEqual(sendsOf(again).notes, sendsOf(m).notes) ||
			sendsOf(again).noted != sendsOf(m).noted {
			t.Errorf("%v are kept, %d in a checkpoint, want %v; an image: %v", got, dirty, want, err)
		}
	}
	life := notesLife.Milliseconds()
	noteSends(m, 1000, 1)
	noteSends(m, 2000, 2, 3)
	noteSends(m, 1000+life, 4)
	kept(1, 2, 3)
	noteSends(m, 1001+life, 5)
	kept(2, 3, 4)
	m.meta.groupTime = 10 * life
	m.removeOldSendsLocked()
	kept(4) // the next number follows from it
	full := make([]uint32, SendsMax)
	for range notedMax / SendsMax {
		noteSends(m, 10*life, full...)
	}
	if n := sendsOf(m).noted; n != notedMax {
		t.Errorf("%d sends are noted, want %d", n, notedMax)
	}
	noteSends(m, 10*life, 9)
	if n := sendsOf(m).noted; n != notedMax-SendsMax+1 {
		t.Errorf("%d sends are noted beyond the bound", n)
	}
}

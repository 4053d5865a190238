package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/raftlog"
)

func noteEvent(m *machine, e Event) int32 {
	var r raftlog.Result
	m.applyNoteEvent(entry{}, appendEvent(nil, &e), &r)
	return r.Code
}

func numbersOf(events []keptEvent) (all []uint64) {
	for _, e := range events {
		all = append(all, e.Number)
	}
	return all
}

func TestEventsAreKeptOnceAndInOrder(t *testing.T) {
	m := newMember(t)
	same := Event{Time: 5, Node: "n0", Kind: "started", Fields: map[string]string{"build": "v1"}}
	first, second := same, same
	first.ID, second.ID = "n0.1", "n0.2"
	nowhere := Event{ID: "n0.3", Kind: "started"}
	long := Event{ID: "n0.4", Node: "n0", Kind: "x", Fields: map[string]string{"long": strings.Repeat("x", EventBytesMax)}}
	results := m.append(AppendNoteEvent(nil, &first), AppendNoteEvent(nil, &second), AppendNoteEvent(nil, &first),
		AppendNoteEvent(nil, &nowhere), AppendNoteEvent(nil, &long))
	if want := []int32{OK, OK, Stale, Invalid, Invalid}; !slices.Equal(codes(results), want) {
		t.Errorf("results %v, want %v", codes(results), want)
	}
	check := func(when string) {
		t.Helper()
		got := m.state.Events(0)
		if len(got) != 2 || got[0].Number != 1 || got[0].ID != "n0.1" || got[1].Number != 2 || got[1].ID != "n0.2" || got[1].Fields["build"] != "v1" {
			t.Errorf("%s: %+v", when, got)
		}
		if later := m.state.Events(1); len(later) != 1 || later[0].Number != 2 || len(m.state.Events(2)) != 0 {
			t.Errorf("%s: after the first: %+v", when, later)
		}
	}
	check("applied")
	m.restart()
	check("after a crash")
	m.checkpoint()
	m.restart()
	check("from a checkpoint")
}

// TestAFloodOfOneKindDisplacesNoOther: a process that dies again and again leaves the elections of last week where they
// are.
func TestAFloodOfOneKindDisplacesNoOther(t *testing.T) {
	m := newMachine(noQueues{})
	noteEvent(m, Event{ID: "e", Node: "n1", Kind: "election"})
	for i := range 3 * eventsOfKindMax {
		if code := noteEvent(m, Event{ID: fmt.Sprint(i), Node: "n0", Kind: "started"}); code != OK {
			t.Fatalf("event %d: %d", i, code)
		}
	}
	table := eventsOf(m)
	if len(table.all) != eventsOfKindMax+1 || table.all[0].Kind != "election" || table.last() != 3*eventsOfKindMax+1 {
		t.Errorf("%d events, the first %+v, the last %d", len(table.all), table.all[0].Event, table.last())
	}
}

func TestEventsStayWithinTheirBytes(t *testing.T) {
	m := newMachine(noQueues{})
	long := map[string]string{"text": strings.Repeat("x", EventBytesMax-100)}
	for i := range 1500 {
		if code := noteEvent(m, Event{ID: fmt.Sprint(i), Node: "n0", Kind: fmt.Sprint("kind", i%4), Fields: long}); code != OK {
			t.Fatalf("event %d: %d", i, code)
		}
	}
	records, size := 0, 0
	eventsOf(m).records(func(_ string, value []byte) { records, size = records+1, size+len(value) })
	if size > eventsBytesMax || size < eventsBytesMax-EventBytesMax || size != eventsOf(m).bytes || records != len(eventsOf(m).ids) {
		t.Errorf("%d records with %d bytes; counted %d ids with %d", records, size, len(eventsOf(m).ids), eventsOf(m).bytes)
	}
	kept := 0
	for name, value := range m.dirty { // what a checkpoint would hold
		if name.table == tableEvents && value != nil {
			kept++
		}
	}
	if kept != records {
		t.Errorf("a checkpoint holds %d events, the machine %d", kept, records)
	}
	again, _, err := fromImage(noQueues{}, m.records())
	if err != nil || !slices.Equal(numbersOf(eventsOf(again).all), numbersOf(eventsOf(m).all)) {
		t.Errorf("another table comes out of the image: %v", err)
	}
}

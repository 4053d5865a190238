package compacted

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

var testQueue = consumequeue.Key{Topic: 7, Queue: 1}

func recordsOf(t *Table) map[string][]byte {
	all := map[string][]byte{}
	t.Records(func(key string, value []byte) { all[key] = value })
	return all
}

func restored(t *testing.T, records map[string][]byte) *Table {
	t.Helper()
	table := &Table{}
	for _, key := range slices.Sorted(maps.Keys(records)) {
		if !table.Restore([]byte(key), records[key]) {
			t.Fatalf("record %x does not decode", key)
		}
	}
	return table
}

// A table answers like a sorted list. Its checkpoints have its records, and one that is restored again and again keeps
// the records of one that never is.
func TestTableAgainstAList(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	table, restarted, saved := &Table{}, &Table{}, map[string][]byte{}
	both := func(change func(*Table) bool) {
		t.Helper()
		if !change(table) || !change(restarted) {
			t.Fatal("a valid change was refused")
		}
	}
	both(func(t *Table) bool { t.AddQueue(testQueue, offset.Range{}, 0); return true })
	var list []Survivor
	var horizon offset.Queue
	for step := range 12_000 {
		s := Survivor{Ordinal: horizon + offset.Queue(rng.IntN(50)), Position: offset.Physical(step),
			TagsCode: int64(rng.Int32()) - 1<<30, Size: rng.Uint32N(1 << 22), KeyHash: rng.Uint32()}
		i, shrinks := rng.IntN(len(list)+1), step/2000%2 == 1
		switch choice := rng.IntN(10); {
		case i < len(list) && shrinks && choice < 7:
			both(func(t *Table) bool {
				return t.Drop(testQueue, offset.Range{Min: list[i].Ordinal, Max: list[i].Ordinal + 1})
			})
			list = slices.Delete(list, i, i+1)
		case i < len(list) && choice == 9:
			s.Ordinal = list[i].Ordinal
			both(func(t *Table) bool { return t.Move(testQueue, s) })
			list[i] = s
		default:
			replaces := offset.Queue(-1)
			if i < len(list) && choice == 8 {
				replaces = list[i].Ordinal
				list = slices.Delete(list, i, i+1)
			}
			both(func(t *Table) bool { return t.Keep(testQueue, horizon, s, replaces) })
			list, horizon = append(list, s), s.Ordinal+1
		}
		if step%100 != 0 {
			continue
		}
		table.Gather(func(key string, value []byte) {
			saved[key] = value
			if value == nil {
				delete(saved, key)
			}
		})
		if want := recordsOf(table); !maps.EqualFunc(saved, want, bytes.Equal) || !maps.EqualFunc(recordsOf(restarted), want, bytes.Equal) {
			t.Fatalf("step %d: the records differ", step)
		}
		if most := 2 + len(list)/(pageSize/4); len(saved) > most {
			t.Fatalf("step %d: %d records for %d survivors", step, len(saved), len(list))
		}
		restarted = restored(t, saved)
		for _, table := range []*Table{table, restarted} {
			checkQueries(t, table, list, offset.Queue(rng.Int64N(int64(horizon))), offset.Physical(rng.IntN(step+1)))
		}
	}
	table.RemoveTopic(testQueue.Topic)
	table.Gather(func(key string, value []byte) {
		if value == nil {
			delete(saved, key)
		}
	})
	if len(saved) > 0 || table.InUse() || table.Bytes() != 0 {
		t.Errorf("%d records and %d bytes are left of the deleted topic", len(saved), table.Bytes())
	}
}

func checkQueries(t *testing.T, table *Table, list []Survivor, ordinal offset.Queue, end offset.Physical) {
	t.Helper()
	var size int64
	var old []Survivor
	below := 0
	for _, s := range list {
		size += int64(s.Size)
		if s.Position < end {
			old = append(old, s)
		}
		if s.Ordinal < ordinal {
			below++
		}
	}
	if !slices.Equal(slices.Collect(table.All(testQueue)), list) || !slices.Equal(slices.Collect(table.Before(testQueue, end)), old) ||
		table.Needs(end) != (len(old) > 0) {
		t.Fatalf("the survivors before %d differ", end)
	}
	if table.Bytes() != size || table.TopicCount(testQueue.Topic) != int64(len(list)) ||
		table.Count(testQueue, offset.Range{Min: ordinal, Max: 1 << 40}) != int64(len(list)-below) {
		t.Fatalf("the counts from %d differ", ordinal)
	}
	if s, ok := table.Next(testQueue, ordinal); ok != (below < len(list)) || (ok && s != list[below]) {
		t.Fatalf("next from %d: %+v", ordinal, s)
	}
	if s, ok := table.Previous(testQueue, ordinal); ok != (below > 0) || (ok && s != list[below-1]) {
		t.Fatalf("previous of %d: %+v", ordinal, s)
	}
}

func TestLogIsNeededUntilTheHorizonHasPassedItsMessages(t *testing.T) {
	table := &Table{}
	table.AddQueue(testQueue, offset.Range{}, 0)
	for i, next := range []offset.Queue{0, 5, 5, 9} {
		table.Mark(offset.Physical(100*(i+1)), func(consumequeue.Key) offset.Queue { return next })
	}
	table = restored(t, recordsOf(table))
	if table.Needs(100) || !table.Needs(200) || table.Backlog(300)[testQueue] != 5 || table.Backlog(400)[testQueue] != 9 {
		t.Fatalf("backlogs: %v, %v", table.Backlog(300), table.Backlog(400))
	}
	s := Survivor{Ordinal: 4, Position: 450}
	if table.Keep(testQueue, 1, s, -1) || table.Move(testQueue, s) || table.Drop(testQueue, offset.Range{Min: 1, Max: 5}) {
		t.Fatal("a command that does not begin at the horizon had an effect")
	}
	if !table.Keep(testQueue, 0, s, -1) || table.Needs(300) || !table.Needs(400) {
		t.Fatalf("with the horizon at 5: %v", table.Backlog(400))
	}
	if !table.Drop(testQueue, offset.Range{Min: 5, Max: 9}) || table.Needs(450) || !table.Needs(451) {
		t.Fatalf("with the horizon at 9: %v", table.Backlog(451))
	}
}

func TestDamagedRecordsAreRefused(t *testing.T) {
	table := &Table{}
	table.AddQueue(testQueue, offset.Range{}, 0)
	table.Keep(testQueue, 0, Survivor{Ordinal: 3, Position: 1 << 40, Size: 300}, -1)
	records := recordsOf(table)
	for key, value := range records {
		for n := range len(value) {
			if restored(t, map[string][]byte{string(queueKey(testQueue)): records[string(queueKey(testQueue))]}).Restore([]byte(key), value[:n]) {
				t.Errorf("record %x decodes with %d of %d bytes", key, n, len(value))
			}
		}
	}
}

// The hash is part of the log format.
func TestHashIsFNV1a(t *testing.T) {
	if got := Hash("foobar"); got != 0xbf9cf968 {
		t.Errorf("got %#x", got)
	}
}

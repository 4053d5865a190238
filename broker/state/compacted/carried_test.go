package compacted

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
)

// A run of carried messages answers like a list, also after it was restored from its checkpoints.
func TestCarriedRunAgainstAList(t *testing.T) {
	rng := rand.New(rand.NewPCG(2, 2))
	table, saved := &Table{}, map[string][]byte{}
	var run []Survivor
	var end offset.Physical
	copyOf := func(ordinal offset.Queue) Survivor {
		end++
		return Survivor{Ordinal: ordinal, Position: end, Size: 1}
	}
	for range 2000 {
		switch n := rng.IntN(10); {
		case n == 0 || len(run) == 0:
			s := copyOf(offset.Queue(rng.IntN(2000)))
			if len(run) > 0 && run[len(run)-1].Ordinal+1 != s.Ordinal {
				run = nil
			}
			run = append(run, s)
			table.Extend(testQueue, s)
		case n < 5:
			for range rng.IntN(300) {
				run = append(run, copyOf(run[len(run)-1].Ordinal+1))
				table.Extend(testQueue, run[len(run)-1])
			}
		case n < 8:
			for i := rng.IntN(len(run)); i < len(run) && rng.IntN(200) > 0; i++ {
				run[i] = copyOf(run[i].Ordinal)
				table.Move(testQueue, run[i])
			}
		default:
			cut := run[rng.IntN(len(run))].Position + 1
			table.Trim(cut)
			for slices.ContainsFunc(run, func(s Survivor) bool { return s.Position < cut }) {
				run = run[1:]
			}
		}
		table.Gather(func(key string, value []byte) {
			saved[key] = value
			if value == nil {
				delete(saved, key)
			}
		})
		if !maps.EqualFunc(saved, recordsOf(table), bytes.Equal) {
			t.Fatal("the checkpoints differ from the table")
		}
		if rng.IntN(5) == 0 {
			table = restored(t, saved)
		}
		n := int64(len(run))
		if !slices.Equal(slices.Collect(table.All(testQueue)), run) || table.Len() != n || table.Bytes() != n || table.InUse() != (n > 0) {
			t.Fatalf("the table has %d copies of %d bytes, and differs from the list of %d", table.Len(), table.Bytes(), n)
		}
		if n == 0 {
			continue
		}
		rest := run[rng.IntN(len(run)):]
		want := slices.MinFunc(rest, func(a, b Survivor) int { return int(a.Position - b.Position) }).Position
		first, _, _ := table.Bounds(testQueue)
		if oldest, horizon, _ := table.OldestFrom(testQueue, rest[0].Ordinal); oldest != want || first != run[0].Ordinal || horizon != first+offset.Queue(n) {
			t.Fatalf("the run is [%d, %d) with the oldest copy at %d; want %d copies from %d, and %d", first, horizon, oldest, n, run[0].Ordinal, want)
		}
	}
}

// A set with holes loses exactly the copies that are trimmed, also after it was restored from its checkpoints.
func TestCarriedSetAgainstAList(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 3))
	table, saved := &Table{}, map[string][]byte{}
	var set []Survivor
	last := Survivor{Size: 1}
	for range 300 {
		for range 1 + rng.IntN(600) {
			last.Ordinal, last.Position = last.Ordinal+1+offset.Queue(rng.IntN(3)), last.Position+1
			if set = append(set, last); !table.Add(testQueue, last) || table.Add(testQueue, set[rng.IntN(len(set))]) {
				t.Fatal("a new copy is refused, or a repeated one accepted")
			}
		}
		for i := rng.IntN(len(set)); i < len(set); i += 1 + rng.IntN(9) {
			last.Position++
			set[i].Position = last.Position
			table.Move(testQueue, set[i])
		}
		cut := min(set[rng.IntN(len(set))].Position+offset.Physical(rng.IntN(100)), last.Position+1)
		table.Trim(cut)
		set = slices.DeleteFunc(set, func(s Survivor) bool { return s.Position < cut })
		table.Gather(func(key string, value []byte) {
			saved[key] = value
			if value == nil {
				delete(saved, key)
			}
		})
		if !maps.EqualFunc(saved, recordsOf(table), bytes.Equal) {
			t.Fatal("the checkpoints differ from the table")
		}
		if rng.IntN(5) == 0 {
			table = restored(t, saved)
		}
		first, horizon, ok := table.Bounds(testQueue)
		if !slices.Equal(slices.Collect(table.All(testQueue)), set) || table.Len() != int64(len(set)) || ok != (len(set) > 0) {
			t.Fatalf("the table has %d copies, and differs from the list of %d", table.Len(), len(set))
		}
		if ok && (first != set[0].Ordinal || horizon != NoHorizon) {
			t.Fatalf("the bounds are %d and %d, and the first copy is %d", first, horizon, set[0].Ordinal)
		}
	}
}

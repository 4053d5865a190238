package commitlog

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"syscall"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// member returns a log of its own file system, which has the entries and knows them to be committed.
func member(t *testing.T, entries []Entry) (*Log, *vfs.Mem) {
	m := vfs.NewMem()
	o := small(m)
	o.SegmentBytes, o.TailCacheBytes = 16<<10, 1
	l := mustOpen(t, o)
	t.Cleanup(func() { l.Close() })
	must(t, l.Append(entries))
	l.SetCommitted(l.LastIndex())
	return l, m
}

func sameSizes(count int) []Entry { return entriesFrom(1, 2, slices.Repeat([]int{100}, count)...) }

// flip flips a bit of a byte of the record of index, and returns the position of that record.
func flip(t *testing.T, l *Log, m *vfs.Mem, index offset.Index, at int64) offset.Physical {
	f, err := l.findIndex(index)
	must(t, err)
	defer f.seg.release()
	must(t, m.FlipBit(f.seg.name, 8*(f.seg.fileOffset(f.at.position)+at)+at%8))
	return f.at.position
}

// offer has r accept the copies of a peer.
func offer(r *Repair, peer *Log) error {
	for _, index := range r.Missing() {
		offered, err := peer.CopyForRepair(index, r.Witness)
		if err == nil {
			err = r.Accept(index, offered)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func repair(l *Log, pos offset.Physical, peer *Log) error {
	r, err := l.BeginRepair(pos)
	if err == nil && r != nil {
		if err = offer(r, peer); err == nil {
			err = r.Finish()
		}
	}
	return err
}

func TestEveryByteOfARecordIsRepaired(t *testing.T) {
	want := sameSizes(200)
	l, m := member(t, want)
	peer, _ := member(t, want)
	for _, index := range []offset.Index{1, 50, 198} {
		for at := range int64(RecordHeaderSize + len(want[index-1].Data)) {
			must(t, repair(l, flip(t, l, m, index, at), peer))
			if got, err := l.Entry(index); err != nil || !sameEntry(got, want[index-1]) {
				t.Fatalf("byte %d of entry %d: %v", at, index, err)
			}
		}
	}
	checkEntries(t, l, want)
}

func TestAWrongCopyIsNeverAccepted(t *testing.T) {
	const damaged, inHeader, inData = 5, 17, RecordHeaderSize + 60
	changed := func(first, end int, change func(*Entry)) []Entry {
		entries := sameSizes(10)
		for i := first - 1; i < end-1; i++ {
			change(&entries[i])
		}
		return entries
	}
	otherTerm := func(e *Entry) { e.Term++ }
	otherData := func(e *Entry) { e.Data = entryAt(e.Index, 9, 100).Data }

	for name, tt := range map[string]struct {
		at      []int64 // the damaged bytes
		entries []Entry // of the peer
	}{
		"another term":                      {[]int64{inData}, changed(damaged, 11, otherTerm)},
		"other data":                        {[]int64{inData}, changed(damaged, damaged+1, otherData)},
		"another term, and the header lost": {[]int64{inHeader}, changed(damaged, 11, otherTerm)},
		"another position":                  {[]int64{inHeader}, append(entriesFrom(1, 2, 101), sameSizes(10)[1:]...)},
		"other data before a damaged record": {
			[]int64{inData, RecordHeaderSize + int64(len(sameSizes(1)[0].Data)) + inData}, changed(damaged, damaged+1, otherData),
		},
	} {
		l, m := member(t, sameSizes(10))
		peer, _ := member(t, tt.entries)
		var pos offset.Physical
		for _, at := range tt.at {
			pos = flip(t, l, m, damaged, at)
		}
		r, err := l.BeginRepair(pos)
		must(t, err)
		if err := offer(r, peer); !errors.Is(err, ErrWrongCopy) || r.Finish() == nil {
			t.Errorf("%s: %v", name, err)
		}
	}

	l, m := member(t, sameSizes(10))
	peer, _ := member(t, sameSizes(10))
	r, err := l.BeginRepair(flip(t, l, m, damaged, inHeader))
	must(t, err)
	right, err := peer.CopyForRepair(damaged, r.Witness)
	must(t, err)
	other, err := peer.CopyForRepair(damaged-1, r.Witness)
	must(t, err)
	wrong := [][]byte{other, append(bytes.Clone(right), 0)}
	for at := range right {
		flipped := bytes.Clone(right)
		flipped[at] ^= 1 << (at % 8)
		wrong = append(wrong, flipped, right[:at])
	}
	for i, offered := range wrong {
		if err := r.Accept(damaged, offered); !errors.Is(err, ErrWrongCopy) {
			t.Fatalf("wrong copy %d: %v", i, err)
		}
	}
}

func TestOnlyCommittedAndProvenRecordsAreRepaired(t *testing.T) {
	l, m := member(t, sameSizes(10))
	if _, err := l.BeginRepair(flip(t, l, m, 10, 17)); err == nil {
		t.Error("nothing proves the term of the last record, but its repair begins")
	}
	must(t, l.Append(entriesFrom(11, 2, 100, 100)))
	if _, err := l.BeginRepair(flip(t, l, m, 12, 60)); !errors.Is(err, ErrUncommitted) {
		t.Errorf("the repair of an uncommitted record: %v", err)
	}
	if _, err := l.CopyForRepair(9, 11); !errors.Is(err, ErrUncommitted) {
		t.Errorf("a copy with an uncommitted witness: %v", err)
	}
}

func TestACrashOrAFailureDuringARepairDamagesNothingElse(t *testing.T) {
	want := sameSizes(50)
	peer, _ := member(t, want)
	l, m := member(t, want)
	o := l.opts
	must(t, l.Close())
	l = mustOpen(t, o)
	defer l.Close()
	l.SetCommitted(50)
	var pos offset.Physical
	for index := offset.Index(20); index <= 24; index++ {
		flip(t, l, m, index, 50)
		pos = flip(t, l, m, index, 100)
	}

	f, err := l.findIndex(24)
	must(t, err)
	segment := f.seg.name // the keeper writes other files meanwhile
	f.seg.release()

	var crashed []*vfs.Mem
	random := rand.New(rand.NewPCG(1, 2))
	remove := m.AddHook(func(op *vfs.Op) error {
		if op.Path == segment && op.Changes() {
			for range 8 {
				crashed = append(crashed, m.CrashClone(random))
			}
		}
		return nil
	})
	must(t, repair(l, pos, peer))
	remove()
	if len(crashed) == 0 {
		t.Fatal("the repair has not changed the segment")
	}
	o.FS = m.CrashClone(nil)
	durable := mustOpen(t, o)
	defer durable.Close()
	checkEntries(t, durable, want)

	for _, o.FS = range crashed {
		again := mustOpen(t, o)
		again.SetCommitted(50)
		for _, e := range want {
			_, err := again.Entry(e.Index)
			if damage, ok := errors.AsType[*DamageError](err); ok && e.Index >= 20 && e.Index <= 24 {
				err = repair(again, damage.Position, peer)
			}
			must(t, err)
		}
		checkEntries(t, again, want)
		must(t, again.Close())
	}

	m.FailNth(0, func(op vfs.Op) bool { return op.Path == segment && op.Kind == vfs.OpSync }, syscall.EIO)
	if err := repair(l, flip(t, l, m, 24, 60), peer); !errors.Is(err, ErrFailed) || l.Err() == nil {
		t.Errorf("a failed fsync is not final: %v", err)
	}
}

package commitlog

import (
	"errors"
	"testing"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// zero overwrites a part of a file, as far as the file goes.
func zero(t *testing.T, m *vfs.Mem, name string, at, size int64) {
	f, err := m.OpenReadWrite(name)
	must(t, err)
	length, err := f.Size()
	must(t, err)
	_, err = f.WriteAt(make([]byte, min(size, length-at)), at)
	must(t, errors.Join(err, f.Sync(), f.Close()))
}

// stopWithZeros closes l, zeroes bytes from the record of index on, and removes the index file of that segment.
func stopWithZeros(t *testing.T, l *Log, m *vfs.Mem, index offset.Index, size int64) {
	f, err := l.findIndex(index)
	must(t, err)
	f.seg.release()
	must(t, l.Close())
	zero(t, m, f.seg.name, f.seg.fileOffset(f.at.position), size)
	must(t, vfs.Discard(m, f.seg.name+indexSuffix))
}

// repairStart repairs the damage that Open must find.
func repairStart(t *testing.T, o Options, fetch func(index, witness offset.Index) ([]byte, error)) error {
	_, err := Open(o)
	damage, ok := errors.AsType[*DamageError](err)
	if !ok {
		t.Fatalf("Open returns %v", err)
	}
	r, err := NewStartRepair(o.FS, o.Group, damage)
	must(t, err)
	return errors.Join(r.Follow(fetch), r.Finish(nil))
}

func TestAStartRepairsAnyRecordButTheLast(t *testing.T) {
	want := sameSizes(200)
	peer, _ := member(t, want)
	for index := offset.Index(1); index < 190; index++ {
		l, m := member(t, want)
		stopWithZeros(t, l, m, index, []int64{1 + RecordHeaderSize/2, 1000}[index%2])
		must(t, repairStart(t, l.opts, peer.CopyForRepair))
		o := l.opts
		o.FS = m.CrashClone(nil)
		l = mustOpen(t, o)
		checkEntries(t, l, want)
		must(t, l.Close())
	}

	l, m := member(t, want)
	stopWithZeros(t, l, m, 200, RecordHeaderSize)
	if err := repairStart(t, l.opts, peer.CopyForRepair); !errors.Is(err, ErrUncommitted) {
		t.Errorf("nothing proves the term of the last record, but its repair ends with %v", err)
	}
}

func TestAStartAcceptsNoWrongCopy(t *testing.T) {
	laterTerm := sameSizes(10)
	for i := 4; i < len(laterTerm); i++ {
		laterTerm[i].Term++
	}
	otherHistory, _ := member(t, laterTerm)
	peer, _ := member(t, sameSizes(10))
	changed := func(change func([]byte) []byte) func(index, witness offset.Index) ([]byte, error) {
		return func(index, witness offset.Index) ([]byte, error) {
			offered, err := peer.CopyForRepair(index, witness)
			return change(offered), err
		}
	}

	for name, fetch := range map[string]func(index, witness offset.Index) ([]byte, error){
		"another term":   otherHistory.CopyForRepair,
		"another record": func(index, _ offset.Index) ([]byte, error) { return peer.CopyForRepair(index-1, index-1) },
		"damaged data":   changed(func(b []byte) []byte { b[len(b)-1] ^= 1; return b }),
		"too long":       changed(func(b []byte) []byte { return append(b, 0) }),
		"too short":      changed(func(b []byte) []byte { return b[:len(b)-1] }),
		"empty":          changed(func([]byte) []byte { return nil }),
	} {
		l, m := member(t, sameSizes(10))
		stopWithZeros(t, l, m, 5, RecordHeaderSize)
		if err := repairStart(t, l.opts, fetch); !errors.Is(err, ErrWrongCopy) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestTheFirstBlockOfASegmentIsRepairedWithItsHeader(t *testing.T) {
	want := sameSizes(50)
	l, m := member(t, want)
	peer, _ := member(t, want)
	zero(t, m, segmentName(l.opts.Dir, 0), 0, 4096)
	must(t, errors.Join(repair(l, 0, peer), l.Close()))
	l = mustOpen(t, l.opts)
	defer l.Close()
	checkEntries(t, l, want)
}

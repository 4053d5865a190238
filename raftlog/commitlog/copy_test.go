package commitlog

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"pgregory.net/rapid"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// What Copy writes reads back as the same entries at the same positions, from any record to any other, and no changed
// or missing byte passes.
func TestACopyIsTheLog(t *testing.T) {
	l := mustOpen(t, small(vfs.NewMem()))
	all := entriesFrom(1, 1, 100, 1000, 300, 1000, 600, 60, 100, 9000, 30, 0, 30, 500)
	must(t, l.Append(all))
	rapid.Check(t, func(rt *rapid.T) {
		first := rapid.IntRange(0, len(all)-1).Draw(rt, "first")
		last := rapid.IntRange(first, len(all)-1).Draw(rt, "last")
		data, err := l.DataPosition(all[first].Index)
		var b bytes.Buffer
		if err := errors.Join(err, l.Copy(&b, all[first].Index, all[last].Index)); err != nil {
			rt.Fatal(err)
		}
		read := func(b []byte, group UUID) (n int, err error) {
			r := NewCopyReader(bytes.NewReader(b), group, all[first].Index, data-RecordHeaderSize)
			for ; ; n++ {
				e, err := r.Next()
				if err != nil {
					return n, err
				}
				if !sameEntry(e, all[first+n]) {
					rt.Fatalf("entry %d is not the one that was appended", e.Index)
				}
				if after, err := l.DataPosition(e.Index); err != nil || r.Position() != after+offset.Physical(len(e.Data)) {
					rt.Fatalf("behind entry %d at %d: %v", e.Index, r.Position(), err)
				}
			}
		}
		if n, err := read(b.Bytes(), testGroup); err != io.EOF || n != last-first+1 {
			rt.Fatalf("%d entries, then %v", n, err)
		}
		if _, err := read(b.Bytes(), UUID{7}); !errors.Is(err, ErrCorrupt) {
			rt.Fatal("read as that of another group:", err)
		}
		at := rapid.IntRange(0, b.Len()-1).Draw(rt, "at")
		if n, err := read(b.Bytes()[:at], testGroup); n == last-first+1 || (err == io.EOF && n == 0 && at > 0) {
			rt.Fatalf("cut at %d: %d entries, then %v", at, n, err)
		}
		b.Bytes()[at] ^= 1
		if _, err := read(b.Bytes(), testGroup); err == io.EOF {
			rt.Fatal("a changed byte passes at", at)
		}
	})
	if err := l.Copy(io.Discard, 1, offset.Index(len(all)+1)); !errors.Is(err, ErrNotFound) {
		t.Error("beyond the end:", err)
	}
}

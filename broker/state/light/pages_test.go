package light

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestPagesAgainstMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 0))
	key := func() string { return fmt.Sprintf("%03d%c", random.IntN(300), 'a'+random.IntN(3)) }
	var s pages
	want, stored := map[string][]byte{}, map[string][]byte{}
	for step := range 10_000 {
		switch from, to := key(), key(); random.IntN(100) {
		case 0:
			s.removeRange([]byte(from), []byte(to))
			maps.DeleteFunc(want, func(k string, _ []byte) bool { return k >= from && k < to })
		case 1:
			s.removeSuffix(3, []byte(from[3:]), func([]byte, int) {})
			maps.DeleteFunc(want, func(k string, _ []byte) bool { return strings.HasSuffix(k, from[3:]) })
		case 2, 3, 4, 5, 6, 7, 8, 9:
			s.removeRange([]byte(from), []byte(from+"\x00"))
			delete(want, from)
		default:
			want[from] = bytes.Repeat([]byte{byte(step)}, random.IntN(100)+random.IntN(50)/49*pageBytesMax)
			s.set([]byte(from), want[from])
		}
		if step%100 != 0 {
			continue
		}
		s.flush(0, func(k string, v []byte) {
			stored[k] = v
			if v == nil {
				delete(stored, k)
			}
		})
		var restored pages
		for _, k := range slices.Sorted(maps.Keys(stored)) {
			if !restored.restore(0, []byte(k[1:]), stored[k], func(_, _ []byte) bool { return true }) {
				t.Fatalf("step %d: page %q does not decode", step, k)
			}
		}
		got := map[string][]byte{}
		restored.ascend(nil, func(k, _ []byte) bool {
			got[string(k)], _ = s.get(k)
			return true
		})
		if !maps.EqualFunc(got, want, bytes.Equal) || restored.bytes != s.bytes {
			t.Fatalf("step %d: %d entries in %d bytes, want %d in %d", step, len(got), restored.bytes, len(want), s.bytes)
		}
		for _, p := range s.all {
			if _, _, next := p.entryAt(0); len(p.data) > pageBytesMax && next < len(p.data) {
				t.Fatalf("step %d: a page of %d bytes", step, len(p.data))
			}
		}
	}
}

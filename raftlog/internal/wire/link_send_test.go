package wire

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"testing"
)

func TestFramesArriveWholeWhateverTheirPieces(t *testing.T) {
	small := slices.Repeat([]int{1000}, 1500)
	for name, sizes := range map[string][]int{ // the first is that of the head
		"no data":                    {40},
		"few small pieces":           {40, 100, 200},
		"large pieces":               {40, copyBelow, joinedMax},
		"many small pieces":          small,
		"exactly one buffer":         slices.Repeat([]int{1024}, joinedMax/1024),
		"a large piece among others": slices.Concat(small, []int{5 * joinedMax}, small),
		"a large head":               slices.Concat([]int{joinedMax + 1}, small),
	} {
		random, pieces := rand.NewChaCha8([32]byte{}), make([][]byte, len(sizes))
		for i, size := range sizes {
			pieces[i] = make([]byte, size)
			_, _ = random.Read(pieces[i]) // it never fails
		}
		want := bytes.Join(pieces, nil)
		ours, theirs := net.Pipe()
		l, sent := &link{Conn: ours}, make(chan error, 1)
		go func() {
			defer ours.Close()
			sent <- l.sendWithData(pieces[0], pieces[1:], len(want)-sizes[0])
		}()
		got, _ := io.ReadAll(theirs)
		if err := <-sent; err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s: got %d bytes, %v; want the %d that were sent", name, len(got), err, len(want))
		}
		if cap(l.head) > 2*joinedMax {
			t.Errorf("%s: the link keeps a buffer of %d bytes", name, cap(l.head))
		}
	}
}

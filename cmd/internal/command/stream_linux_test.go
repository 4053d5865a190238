package command

import (
	"io"
	"os"
	"testing"
)

func TestSyncFailsIfAPipeWasClosedWithUnreadData(t *testing.T) {
	for _, c := range []struct {
		read         int64
		closed, fail bool
	}{{0, false, false}, {4, true, false}, {3, true, true}} {
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { r.Close(); w.Close() })
		out := newStreams(w, io.Discard).stdout
		io.WriteString(out, "data")
		io.CopyN(io.Discard, r, c.read)
		if c.closed {
			r.Close()
		}
		if err := Sync(out); (err != nil) != c.fail {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

package client

import (
	"bytes"
	"compress/zlib"
	"io"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/raftmq/raftmq/internal/race"
	"github.com/raftmq/raftmq/remoting/message"
)

func compressed(t *testing.T, body []byte, by func(io.Writer) (io.WriteCloser, error)) []byte {
	t.Helper()
	var out bytes.Buffer
	w, err := by(&out)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(body); err != nil {
		t.Fatal(err)
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return out.Bytes()
}

func byZlib(w io.Writer) (io.WriteCloser, error) { return zlib.NewWriter(w), nil }
func byLZ4(w io.Writer) (io.WriteCloser, error)  { return lz4.NewWriter(w), nil }
func byZstd(w io.Writer) (io.WriteCloser, error) { return zstd.NewWriter(w) }

// Messages of every kind of compression lie between plain ones. All come; a body that nobody can read is as it was
// stored, says so, and hides nothing.
func TestNoBodyHidesItsNeighbours(t *testing.T) {
	race.SkipSlow(t)
	body := bytes.Repeat([]byte("large "), 1000)
	bomb := make([]byte, bodyMax+1)
	for _, c := range []struct {
		name     string
		kind     int32 // as RocketMQ's MessageSysFlag has it
		body     []byte
		readable bool
	}{
		{"zlib of clients before 5.0", 0, compressed(t, body, byZlib), true},
		{"LZ4", 0x100, compressed(t, body, byLZ4), true},
		{"Zstandard", 0x200, compressed(t, body, byZstd), true},
		{"zlib", 0x300, compressed(t, body, byZlib), true},
		{"a kind to come", 0x400, body, false},
		{"no zlib", 0x300, body, false},
		{"no LZ4", 0x100, body, false},
		{"no Zstandard", 0x200, body, false},
		{"half of it", 0x200, compressed(t, body, byZstd)[:20], false},
		{"a bomb", 0x200, compressed(t, bomb, byZstd), false},
	} {
		t.Run(c.name, func(t *testing.T) {
			bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
				f.topics["T"] = 1
				q := Queue{"T", "b0", 0}
				f.put(q, "before")
				f.append(q, c.body, "", message.FlagCompressed|c.kind)
				f.put(q, "after")
				cl := f.client("c")
				defer cl.Close()
				r, err := cl.NewPullConsumer("G").Pull(t.Context(), NewPullRequest(q, 0))
				if err != nil || len(r.Messages) != 3 || string(r.Messages[0].Body)+string(r.Messages[2].Body) != "beforeafter" {
					t.Fatalf("%d messages, %v", len(r.Messages), err)
				}
				m, want := r.Messages[1], body
				if !c.readable {
					want = c.body
				}
				if !bytes.Equal(m.Body, want) || (m.SysFlag&message.FlagCompressed == 0) != c.readable || (Decompress(m) == nil) != c.readable {
					t.Errorf("a body of %d bytes, flags %#x, %v", len(m.Body), m.SysFlag, Decompress(m))
				}
			})
		})
	}
}

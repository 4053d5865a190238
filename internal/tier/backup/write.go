package backup

import (
	"bytes"
	"context"
	"encoding/json"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/raftmq/raftmq/internal/offset"
)

// ObjectBytes is the size of a snapshot's part, and the amount of log after which a chunk ends.
const ObjectBytes = 64 << 20

// windowBytes is the zstd window. It bounds the memory of writers and readers.
const windowBytes = 1 << 20

func newEncoder(w io.Writer) (*zstd.Encoder, error) {
	return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(1),
		zstd.WithWindowSize(windowBytes), zstd.WithLowerEncoderMem(true))
}

// PutChunk uploads a chunk that begins with entry first. write supplies its content, and returns its last entry.
func (h History) PutChunk(ctx context.Context, first offset.Index, starts bool, write func(io.Writer) (last offset.Index, err error)) (Chunk, error) {
	var payload bytes.Buffer
	z, err := newEncoder(&payload)
	if err != nil {
		return Chunk{}, err
	}
	c := Chunk{First: first, Starts: starts}
	if c.Last, err = write(z); err != nil {
		return Chunk{}, err
	}
	if err := z.Close(); err != nil {
		return Chunk{}, err
	}
	return c, put(ctx, h.Store, h.ChunkName(c), payload.Bytes())
}

// PutSnapshot uploads the snapshot of m, which write supplies, in parts of at most partBytes. It sets m.Parts.
func (h History) PutSnapshot(ctx context.Context, m *Manifest, partBytes int, write func(io.Writer) error) error {
	m.Parts = 0
	parts := &partWriter{
		size: partBytes,
		put: func(payload []byte) error {
			m.Parts++
			return put(ctx, h.Store, h.partName(m, m.Parts-1), payload)
		},
	}
	z, err := newEncoder(parts)
	if err != nil {
		return err
	}
	if err := write(z); err != nil {
		return err
	}
	if err := z.Close(); err != nil {
		return err
	}
	return parts.put(parts.pending)
}

// partWriter cuts a stream into parts. It keeps the last one, which is never empty, in pending.
type partWriter struct {
	size    int
	put     func([]byte) error
	pending []byte
}

func (p *partWriter) Write(b []byte) (int, error) {
	for p.pending = append(p.pending, b...); len(p.pending) > p.size; {
		if err := p.put(p.pending[:p.size]); err != nil {
			return 0, err
		}
		p.pending = append(p.pending[:0], p.pending[p.size:]...)
	}
	return len(b), nil
}

// PutManifest makes the snapshot of m the one from which a restore begins. The caller must keep invariant 2.
func (h History) PutManifest(ctx context.Context, m *Manifest) error {
	payload, err := json.Marshal(m)
	if err != nil {
		return err
	}
	return put(ctx, h.Store, h.ManifestName(m.Snapshot), payload)
}

package backup

import (
	"bytes"
	"context"
	"io"

	"github.com/klauspost/compress/zstd"

	"github.com/raftmq/raftmq/internal/offset"
)

// Manifest reads the manifest of a snapshot. Like all methods that read, it returns an *ObjectError if an object cannot
// be used.
func (h History) Manifest(ctx context.Context, snapshot offset.Index) (*Manifest, error) {
	name := h.ManifestName(snapshot)
	payload, err := get(ctx, h.Store, name)
	if err != nil {
		return nil, err
	}
	m, err := decodeManifest(snapshot, payload)
	if err != nil {
		return nil, &ObjectError{name, err}
	}
	return m, nil
}

// ReadChunk passes the content of a chunk to read, and returns its error.
func (h History) ReadChunk(ctx context.Context, c Chunk, read func(io.Reader) error) error {
	payload, err := get(ctx, h.Store, h.ChunkName(c))
	if err != nil {
		return err
	}
	return decompress(bytes.NewReader(payload), read)
}

// ReadSnapshot passes the snapshot of m to read, and returns its error. It holds one part in memory at a time.
func (h History) ReadSnapshot(ctx context.Context, m *Manifest, read func(io.Reader) error) error {
	parts := &partReader{
		count: m.Parts,
		get:   func(part int) ([]byte, error) { return get(ctx, h.Store, h.partName(m, part)) },
	}
	err := decompress(parts, read)
	if parts.err != nil {
		return parts.err // the cause, whatever the layers above have made of it
	}
	return err
}

func decompress(src io.Reader, read func(io.Reader) error) error {
	z, err := zstd.NewReader(src, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(windowBytes))
	if err != nil {
		return err
	}
	defer z.Close()
	return read(z)
}

// partReader joins the parts of a snapshot.
type partReader struct {
	get         func(part int) ([]byte, error)
	next, count int
	rest        []byte
	err         error
}

func (p *partReader) Read(b []byte) (int, error) {
	for len(p.rest) == 0 {
		if p.err != nil {
			return 0, p.err
		}
		if p.next == p.count {
			return 0, io.EOF
		}
		p.rest, p.err = p.get(p.next)
		p.next++
	}
	n := copy(b, p.rest)
	p.rest = p.rest[n:]
	return n, nil
}

package client

import (
	"bytes"
	"compress/zlib"
	"errors"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"

	"github.com/raftmq/raftmq/remoting/message"
)

// Compressor compresses bodies as RocketMQ's clients do: zlib at level 5. It keeps its writers, each of which is more
// than a megabyte, for the next body. The zero value is ready; all methods may be called from any goroutine.
type Compressor struct{ writers sync.Pool }

// Compress returns the compressed body in a slice of its own.
func (c *Compressor) Compress(body []byte) []byte {
	var out bytes.Buffer
	w, ok := c.writers.Get().(*zlib.Writer)
	if ok {
		w.Reset(&out)
	} else {
		w, _ = zlib.NewWriterLevel(&out, 5) // the level is valid
	}
	w.Write(body) // a Buffer does not fail
	w.Close()
	c.writers.Put(w)
	return out.Bytes()
}

// How a body is compressed, in the bits message.MaskCompression of sysFlag. Source: MessageSysFlag.
const (
	compressedLZ4  = 0x100
	compressedZstd = 0x200
	compressedZlib = 0x300
)

// bodyMax bounds what a compressed body may grow to.
const bodyMax = 64 << 20

// Decompress replaces a compressed body by its content and clears the flag message.FlagCompressed. After an error the
// message is as it was.
func Decompress(m *message.Message) error {
	if m.SysFlag&message.FlagCompressed == 0 {
		return nil
	}
	body, err := expand(m.Body, m.SysFlag&message.MaskCompression)
	if err == nil && len(body) > bodyMax {
		err = fmt.Errorf("more than %d bytes", bodyMax)
	}
	if err != nil {
		return fmt.Errorf("compressed body: %w", err)
	}
	m.Body = body
	m.SysFlag &^= message.FlagCompressed | message.MaskCompression
	return nil
}

// expand returns what was compressed, or the beginning of it that is longer than bodyMax. Clients before 5.0 name no
// kind: theirs is zlib.
func expand(body []byte, kind int32) ([]byte, error) {
	var in io.Reader = bytes.NewReader(body)
	switch kind {
	case 0, compressedZlib:
		r, err := zlib.NewReader(in)
		if err != nil {
			return nil, err
		}
		in = r
	case compressedLZ4:
		in = lz4.NewReader(in)
	case compressedZstd:
		r, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(bodyMax))
		if err != nil {
			return nil, err
		}
		defer r.Close()
		in = r
	default:
		return nil, errors.New("unknown compression type")
	}
	return io.ReadAll(io.LimitReader(in, bodyMax+1))
}

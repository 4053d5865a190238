package convert

import (
	"bytes"
	"compress/gzip"
	"crypto/md5"
	"io"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

// inflatedMax bounds what a compressed body may grow to, as in package client. A larger one is delivered as it is
// stored, so it blocks no queue.
const inflatedMax = 64 << 20

// plainBody is the body without its compression, since no way to compress is read by all clients. One that is not what
// its flag says stays as it is.
func plainBody(m *message.Message) []byte {
	if m.SysFlag&message.FlagCompressed == 0 {
		return m.Body
	}
	if body, ok := gunzip(m.Body); ok {
		return body
	}
	plain := *m
	if client.Decompress(&plain) != nil {
		return m.Body
	}
	return plain.Body
}

// md5Hex is the digest of a body as clients compare it, in upper case.
func md5Hex(body []byte) string {
	const digits = "0123456789ABCDEF"
	var text [2 * md5.Size]byte
	for i, b := range md5.Sum(body) {
		text[2*i], text[2*i+1] = digits[b>>4], digits[b&15]
	}
	return string(text[:])
}

// gunzip decompresses a body that really is gzip. Most clients that declare GZIP send zlib.
func gunzip(body []byte) ([]byte, bool) {
	r, err := gzip.NewReader(bytes.NewReader(body))
	if err != nil {
		return nil, false
	}
	plain, err := io.ReadAll(io.LimitReader(r, inflatedMax+1))
	return plain, err == nil && len(plain) <= inflatedMax
}

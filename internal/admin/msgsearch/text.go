package msgsearch

import (
	"bytes"
	"strings"
	"unicode"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/remoting/message"
)

// Text looks for a text in the bodies and properties of messages, and ignores letter case. It is for one goroutine.
type Text struct {
	lower        []byte
	needsUnicode bool   // it has letters beyond ASCII that have a case
	buffer       []byte // reused, since a million copies would keep the garbage collector busy
}

// NewText returns a Text. An empty one is in every message.
func NewText(text string) *Text {
	hasCase := func(r rune) bool {
		return r > unicode.MaxASCII && (unicode.IsUpper(r) || unicode.IsLower(r) || unicode.SimpleFold(r) != r)
	}
	return &Text{lower: bytes.ToLower([]byte(text)), needsUnicode: strings.ContainsFunc(text, hasCase)}
}

// IsIn reports whether m contains the text. A body that cannot be decompressed is searched as it is.
func (t *Text) IsIn(m message.Message) bool {
	if len(t.lower) == 0 {
		return true
	}
	_ = client.Decompress(&m)
	t.buffer = append(append(append(t.buffer[:0], m.Properties...), 0), m.Body...)
	if t.needsUnicode {
		return bytes.Contains(bytes.ToLower(t.buffer), t.lower)
	}
	all := t.buffer
	for i, c := range all {
		all[i] = lowerASCII[c]
	}
	return bytes.Contains(all, t.lower)
}

var lowerASCII = func() (table [256]byte) {
	for c := range table {
		if table[c] = byte(c); c <= unicode.MaxASCII {
			table[c] = byte(unicode.ToLower(rune(c)))
		}
	}
	return table
}()

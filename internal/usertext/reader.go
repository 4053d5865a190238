package usertext

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/encoding/htmlindex"
)

// heldMax is how much of a line is held back until its end is known to be valid. It is above the size of a message.
const heldMax = 8 << 20

var errInvalid = errors.New("it has bytes that are no character")

// NewReader returns in as UTF-8 without a byte order mark. It fails if the mark contradicts the named encoding. It
// blocks until the first byte arrives.
func NewReader(in io.Reader, named Encoding) io.Reader {
	r := bufio.NewReader(&stickyReader{in: in})
	switch marked := skipMark(r); {
	case marked == utf32:
		return &stickyReader{err: errors.New("the input is UTF-32; save it as UTF-8")}
	case marked.order() != nil && (named == "" || named.order() != nil): // the name utf-16 says nothing about the order
		named = marked
	case marked != "" && named != "" && marked != named:
		return &stickyReader{err: fmt.Errorf("the input begins with the byte order mark of %s, so it is not %s; leave out --encoding", marked, named)}
	}
	if named == "" {
		return r
	}
	return &lineReader{next: characters(r, named), encoding: named}
}

// Convert is NewReader for a file that has been read. Without a named encoding, it returns src as it is.
func Convert(src []byte, named Encoding) ([]byte, error) {
	if named == "" {
		return src, nil
	}
	return io.ReadAll(NewReader(bytes.NewReader(src), named))
}

// skipMark removes a byte order mark, and returns its encoding.
func skipMark(r *bufio.Reader) Encoding {
	for _, mark := range marks {
		if first, _ := r.Peek(1); len(first) == 0 || first[0] != mark.bytes[0] { // do not wait for more than a short line that was typed
			continue
		}
		if head, _ := r.Peek(len(mark.bytes)); string(head) == mark.bytes {
			_, _ = r.Discard(len(head)) // they are buffered
			return mark.of
		}
	}
	return ""
}

// characters returns a function that reads the next character.
func characters(in *bufio.Reader, e Encoding) func() (rune, error) {
	if order := e.order(); order != nil {
		return utf16Characters(in, order)
	}
	if e != UTF8 {
		codec, _ := htmlindex.Get(string(e)) // Set has checked the name
		in = bufio.NewReader(codec.NewDecoder().Reader(in))
	}
	return func() (rune, error) {
		c, size, err := in.ReadRune()
		if c == utf8.RuneError && (size == 1 || e != UTF8) { // that is how decoders report invalid bytes
			return 0, errInvalid
		}
		return c, err
	}
}

func utf16Characters(in io.Reader, order binary.ByteOrder) func() (rune, error) {
	var buffer [2]byte
	unit := func() (rune, error) {
		_, err := io.ReadFull(in, buffer[:])
		return rune(order.Uint16(buffer[:])), err
	}
	return func() (rune, error) {
		c, err := unit()
		if err != nil || !utf16.IsSurrogate(c) {
			return c, err
		}
		low, err := unit()
		if c = utf16.DecodeRune(c, low); err != nil || c == utf8.RuneError {
			return 0, errors.New("incomplete surrogate pair")
		}
		return c, nil
	}
}

// stickyReader repeats its first error. A terminal reports the end of the input only once.
type stickyReader struct {
	in  io.Reader
	err error
}

func (r *stickyReader) Read(p []byte) (n int, _ error) {
	if r.err == nil {
		n, r.err = r.in.Read(p)
	}
	return n, r.err
}

// lineReader converts line by line (invariant 2).
type lineReader struct {
	next     func() (rune, error)
	encoding Encoding
	line     bytes.Buffer // converted and not yet read
	ended    int          // lines so far
	err      error
}

func (r *lineReader) Read(p []byte) (int, error) {
	if r.line.Len() == 0 && r.err == nil {
		if r.err = r.convertLine(); r.err != nil && r.err != io.EOF {
			r.line.Reset()
			r.err = fmt.Errorf("line %d cannot be read as %s: %w", r.ended+1, r.encoding.family(), r.err)
		}
	}
	if r.line.Len() == 0 {
		return 0, r.err
	}
	return r.line.Read(p)
}

func (r *lineReader) convertLine() error {
	for r.line.Len() <= heldMax {
		c, err := r.next()
		if err != nil {
			return err
		}
		r.line.WriteRune(c)
		if c == '\n' {
			r.ended++
			break
		}
	}
	return nil
}

// family returns the name of e in a message.
func (e Encoding) family() string {
	if e.order() != nil {
		return "UTF-16"
	}
	return strings.ToUpper(string(e))
}

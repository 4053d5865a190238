package usertext

import (
	"bufio"
	"encoding/binary"
	"io"
)

// FirstLine returns the first line of a text as UTF-8, with its line end, or its first limit bytes. It does not wait
// for more input. The input cannot be binary, so [UTF16Order] applies as it does to a file with settings.
func FirstLine(in io.Reader, limit int64) (string, error) {
	r := bufio.NewReader(&stickyReader{in: in})
	head, _ := r.Peek(1) // the read below repeats an error
	if string(head) != "\n" {
		head, _ = r.Peek(2)
	}

	var encoding Encoding
	switch UTF16Order(head) {
	case binary.LittleEndian:
		encoding = UTF16LE
	case binary.BigEndian:
		encoding = UTF16BE
	}

	line, err := bufio.NewReader(io.LimitReader(NewReader(r, encoding), limit)).ReadString('\n')
	if err == io.EOF {
		err = nil
	}
	return line, err
}

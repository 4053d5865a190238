package bench

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/remoting"
)

// ack is what the answer to a send says.
type ack struct {
	opaque int32
	code   int32
	remark string
	offset int64 // queue offset; -1: not told
	place  int64 // in the log; -1: not told
}

// readAck reads the answer at the start of b, if it is whole, and its size; 0: it is not. Answers that look as expected
// are not decoded: three fields are picked out. The names of fields cannot stand in a value, where their quotes would
// be escaped.
func readAck(b []byte) (a ack, size int, err error) {
	if len(b) < framePrefix {
		return ack{}, 0, nil
	}
	length, header := int64(binary.BigEndian.Uint32(b)), int64(binary.BigEndian.Uint32(b[4:]))
	if length < 4 || length > answerMax || header&0xffffff > length-4 {
		return ack{}, 0, fmt.Errorf("%w: an answer of %d bytes with a header of %d", remoting.ErrFrame, length, header&0xffffff)
	}
	if int64(len(b)) < 4+length {
		return ack{}, 0, nil
	}
	frame := b[:4+length]
	if header>>24 == 0 {
		text := frame[framePrefix : framePrefix+header]
		code, ok := pick(text, `"code":`, ",}")
		opaque, ok2 := pick(text, `"opaque":`, ",}")
		offset, ok3 := pick(text, `"queueOffset":"`, `"`)
		if ok && ok2 && ok3 && code == 0 {
			return ack{int32(opaque), 0, "", offset, pickPlace(text)}, len(frame), nil
		}
	}
	a, err = decodeAck(frame)
	return a, len(frame), err
}

// answerMax is the largest answer to a send that is believed.
const answerMax = 1 << 20

// decodeAck decodes any answer.
func decodeAck(frame []byte) (ack, error) {
	c, _, err := remoting.DecodeFrame(frame, remoting.Limits{})
	if err != nil {
		return ack{}, err
	}
	a := ack{opaque: c.Opaque, code: c.Code, remark: c.Remark, offset: -1, place: -1}
	if text, ok := c.Ext.Get("queueOffset"); ok {
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			a.offset = n
		}
	}
	if id, ok := c.Ext.Get("msgId"); ok {
		a.place = placeOf([]byte(id))
	}
	return a, nil
}

// pickPlace reads the place in the log out of the msgId of an answer.
func pickPlace(text []byte) int64 {
	const name = `"msgId":"`
	at := bytes.Index(text, []byte(name))
	if at < 0 {
		return -1
	}
	id := text[at+len(name):]
	return placeOf(id[:max(bytes.IndexByte(id, '"'), 0)])
}

// placeOf is the last of the numbers in a msgId: 16 hex digits.
func placeOf(id []byte) int64 {
	if len(id) < 16 {
		return -1
	}
	n, err := strconv.ParseUint(string(id[len(id)-16:]), 16, 63)
	if err != nil {
		return -1
	}
	return int64(n)
}

// pick reads the number after name; it has to end at one of ends.
func pick(text []byte, name, ends string) (int64, bool) {
	at := bytes.Index(text, []byte(name))
	if at < 0 {
		return 0, false
	}
	n := int64(0)
	for i, c := range text[at+len(name):] {
		switch {
		case c >= '0' && c <= '9' && i < 18:
			n = 10*n + int64(c-'0')
		default:
			return n, i > 0 && strings.IndexByte(ends, c) >= 0
		}
	}
	return 0, false
}

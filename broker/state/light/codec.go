package light

import (
	"encoding/binary"
	"math"

	"github.com/raftmq/raftmq/internal/offset"
)

// numberMax bounds every decoded offset and time, so that the sum of a few cannot overflow.
const numberMax = 1 << 60

func appendNumber[N ~int | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64](dst []byte, n N) []byte {
	return binary.AppendUvarint(dst, uint64(n))
}

func appendText[T string | []byte](dst []byte, text T) []byte {
	return append(appendNumber(dst, len(text)), text...)
}

func appendFlag(dst []byte, flag bool) []byte {
	if flag {
		return append(dst, 1)
	}
	return append(dst, 0)
}

// reader decodes varints and texts. After the first failure every read returns zero and bad stays set.
type reader struct {
	src []byte
	bad bool
}

func (r *reader) require(holds bool) {
	if !holds {
		r.src, r.bad = nil, true
	}
}

func (r *reader) upTo(most uint64) uint64 {
	if len(r.src) > 0 && uint64(r.src[0]) <= min(most, 127) {
		n := uint64(r.src[0])
		r.src = r.src[1:]
		return n
	}
	n, size := binary.Uvarint(r.src)
	if size <= 0 || n > most {
		r.require(false)
		return 0
	}
	r.src = r.src[size:]
	return n
}

func (r *reader) signed() int64 {
	n := r.upTo(math.MaxUint64)
	return int64(n>>1) ^ -int64(n&1)
}

func (r *reader) number() int64        { return int64(r.upTo(numberMax)) }
func (r *reader) offset() offset.Queue { return offset.Queue(r.number()) }
func (r *reader) uint32() uint32       { return uint32(r.upTo(math.MaxUint32)) }
func (r *reader) flag() bool           { return r.upTo(1) == 1 }

// count reads the length of a list whose elements take at least one byte each.
func (r *reader) count() int {
	n := r.number()
	r.require(n <= int64(len(r.src)))
	if r.bad {
		return 0
	}
	return int(n)
}

// text returns a part of the source.
func (r *reader) text() []byte {
	n := r.count()
	text := r.src[:n:n]
	r.src = r.src[n:]
	return text
}

func (r *reader) name() []byte {
	name := r.text()
	r.require(len(name) > 0 && len(name) <= NameBytesMax)
	return name
}

func (r *reader) done() bool { return !r.bad && len(r.src) == 0 }

// splice replaces data[from:to]. It grows data by only an eighth, because append would leave up to half of all blocks
// unused, and it shrinks data that uses less than half of its capacity.
func splice(data []byte, from, to int, with []byte) []byte {
	size := len(data) - (to - from) + len(with)
	result := data
	if size > cap(data) || size < cap(data)/2 {
		result = append(make([]byte, 0, size+size/8), data[:from]...)
	}
	result = result[:size]
	copy(result[from+len(with):], data[to:])
	copy(result[from:], with)
	return result
}

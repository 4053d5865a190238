package state

import (
	"encoding/binary"
	"math/bits"

	"github.com/raftmq/raftmq/internal/offset"
)

// blockSize is the number of consecutive queue offsets in a block. Per-message state is stored by block, so this is
// part of the format.
const blockSize = 256

// blockOf returns the number of the block that contains a queue offset, and its place: the index within that block.
func blockOf(at offset.Queue) (number int64, place int) {
	return int64(at) / blockSize, int(int64(at) % blockSize)
}

// blockSet marks messages of a block.
type blockSet [blockSize / 64]uint64

func (b *blockSet) has(place int) bool { return b[place/64]&(1<<(place%64)) != 0 }
func (b *blockSet) add(place int)      { b[place/64] |= 1 << (place % 64) }
func (b *blockSet) full() bool         { return b.count() == blockSize }

// clear unmarks the messages below a place.
func (b *blockSet) clear(place int) {
	clear(b[:place/64])
	b[place/64] &= ^uint64(0) << (place % 64)
}

func (b *blockSet) count() (marked int) {
	for _, word := range b {
		marked += bits.OnesCount64(word)
	}
	return marked
}

// next returns the first place from one on whose message is marked, or is not; blockSize if there is none.
func (b *blockSet) next(place int, marked bool) int {
	for word := place / 64; word < len(b); word++ {
		w := b[word]
		if !marked {
			w = ^w
		}
		if word == place/64 {
			w &= ^uint64(0) << (place % 64)
		}
		if w != 0 {
			return word*64 + bits.TrailingZeros64(w)
		}
	}
	return blockSize
}

func (b *blockSet) append(dst []byte) []byte {
	for _, word := range b {
		dst = binary.BigEndian.AppendUint64(dst, word)
	}
	return dst
}

func (r *reader) blockSet() (b blockSet) {
	for i := range b {
		b[i] = r.uint64()
	}
	return b
}

package light

import (
	"encoding/binary"
	"math"
)

// blockSlots is how many ids share a block. With values of at most NameBytesMax, a block stays below 64 KiB.
const blockSlots = 32

// slots maps small ids to short values. An empty value is a free slot. Each block is one record.
type slots struct {
	blocks  []block
	changed []uint32 // numbers of the blocks that changed since the last flush
	bytes   int64    // the size of all values
}

type block struct {
	data    []byte
	ends    [blockSlots]uint16 // the end of each value in data
	changed bool
}

func (b *block) bounds(slot uint32) (from, to int) {
	if slot > 0 {
		from = int(b.ends[slot-1])
	}
	return from, int(b.ends[slot])
}

// end is above every id that has a value.
func (s *slots) end() uint32 { return uint32(len(s.blocks)) * blockSlots }

// get returns a value that is valid until the next set.
func (s *slots) get(id uint32) []byte {
	if id >= s.end() {
		return nil
	}
	b := &s.blocks[id/blockSlots]
	from, to := b.bounds(id % blockSlots)
	return b.data[from:to:to]
}

func (s *slots) block(number uint32) *block {
	for int(number) >= len(s.blocks) {
		s.blocks = append(s.blocks, block{})
	}
	return &s.blocks[number]
}

// set copies value, which must not be a result of get.
func (s *slots) set(id uint32, value []byte) {
	b := s.block(id / blockSlots)
	from, to := b.bounds(id % blockSlots)
	b.data = splice(b.data, from, to, value)
	growth := len(value) - (to - from)
	for slot := id % blockSlots; slot < blockSlots; slot++ {
		b.ends[slot] += uint16(growth)
	}
	s.bytes += int64(growth)
	if !b.changed {
		b.changed, s.changed = true, append(s.changed, id/blockSlots)
	}
}

// record returns nil for an empty block.
func (b *block) record() []byte {
	if len(b.data) == 0 {
		return nil
	}
	value := make([]byte, 0, 2*blockSlots+len(b.data))
	for slot := range uint32(blockSlots) {
		from, to := b.bounds(slot)
		value = appendText(value, b.data[from:to])
	}
	return value
}

func blockKey(part byte, number uint32) string {
	return string(binary.BigEndian.AppendUint32([]byte{part}, number))
}

func (s *slots) records(part byte, add func(key string, value []byte)) {
	for number := range s.blocks {
		if value := s.blocks[number].record(); value != nil {
			add(blockKey(part, uint32(number)), value)
		}
	}
}

func (s *slots) flush(part byte, put func(key string, value []byte)) {
	for _, number := range s.changed {
		s.blocks[number].changed = false
		put(blockKey(part, number), s.blocks[number].record())
	}
	s.changed = s.changed[:0]
}

func (s *slots) restore(key, record []byte, valid func(value []byte) bool) bool {
	if len(key) != 4 || binary.BigEndian.Uint32(key) >= idsMax/blockSlots || len(record) > math.MaxUint16 {
		return false
	}
	b, r := block{data: make([]byte, 0, len(record))}, reader{src: record}
	for slot := range b.ends {
		value := r.text()
		r.require(len(value) == 0 || (len(value) <= NameBytesMax && valid(value)))
		b.data = append(b.data, value...)
		b.ends[slot] = uint16(len(b.data))
	}
	*s.block(binary.BigEndian.Uint32(key)) = b
	s.bytes += int64(len(b.data))
	return r.done() && len(b.data) > 0
}

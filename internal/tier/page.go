package tier

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/klauspost/compress/zstd"
)

// ref locates a page or a block, and has its checksum. The class is that of the table.
type ref struct {
	object   uint32 // number of the data object, or inIndex
	offset   uint32
	size     uint32 // in the object
	rawSize  uint32 // after decompression; equal to size if it is not compressed
	checksum [sha256.Size]byte
}

const (
	inIndex = math.MaxUint32
	refSize = 16 + sha256.Size
	// rawSizeMax bounds what is allocated for one page or block. It is far above the largest message.
	rawSizeMax = 256 << 20
	// valuesMax bounds the values of one page.
	valuesMax = 1 << 20
)

// page is a node of a table, or a block of messages. It does not change once it is decoded. The bytes of a node:
//
//	u8   level, 0 for a leaf
//	u8   columns
//	u32  rows
//	u32  refs
//	     for each ref: u32 object, u32 offset, u32 size, u32 raw size, SHA-256
//	     for each column, for each row: the difference from the row before, as a signed varint
//
// Above the leaves, row i is the first row of the subtree at ref i. The refs of a leaf are its blocks.
type page struct {
	level   uint8
	columns int
	values  []int64 // row by row
	refs    []ref
	block   []byte // the content of a block, which has nothing else: stored messages, one after another
}

const pageHeaderSize = 10

func (p *page) rows() int { return len(p.values) / p.columns }

func (p *page) row(i int) []int64 { return p.values[i*p.columns : (i+1)*p.columns] }

// memory is the size of p in the cache.
func (p *page) memory() int64 { return int64(8*len(p.values) + refSize*len(p.refs) + cap(p.block)) }

func appendPage(dst []byte, p *page) []byte {
	dst = append(dst, p.level, uint8(p.columns))
	dst = binary.BigEndian.AppendUint32(dst, uint32(p.rows()))
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(p.refs)))
	for _, r := range p.refs {
		for _, field := range [...]uint32{r.object, r.offset, r.size, r.rawSize} {
			dst = binary.BigEndian.AppendUint32(dst, field)
		}
		dst = append(dst, r.checksum[:]...)
	}
	for column := range p.columns {
		previous := int64(0)
		for i := column; i < len(p.values); i += p.columns {
			dst = binary.AppendVarint(dst, p.values[i]-previous)
			previous = p.values[i]
		}
	}
	return dst
}

var errMalformed = errors.New("malformed page")

func decodePage(b []byte) (*page, error) {
	if len(b) < pageHeaderSize {
		return nil, errMalformed
	}

	p := &page{level: b[0], columns: int(b[1])}
	rows, refs := int64(binary.BigEndian.Uint32(b[2:])), int64(binary.BigEndian.Uint32(b[6:]))
	b = b[pageHeaderSize:]
	values := rows * int64(p.columns)
	isTooLarge := values > valuesMax || refs*refSize+values > int64(len(b))
	isBadInnerPage := p.level > 0 && (rows != refs || rows == 0)
	if p.columns == 0 || isTooLarge || isBadInnerPage {
		return nil, errMalformed
	}

	p.refs, p.values = make([]ref, refs), make([]int64, values)
	for i := range p.refs {
		field := func(n int) uint32 { return binary.BigEndian.Uint32(b[4*n:]) }
		r := ref{field(0), field(1), field(2), field(3), [sha256.Size]byte(b[16:refSize])}
		if r.size == 0 || r.size > r.rawSize || r.rawSize > rawSizeMax {
			return nil, errMalformed
		}
		p.refs[i], b = r, b[refSize:]
	}

	for column := range p.columns {
		value := int64(0)
		for i := column; i < len(p.values); i += p.columns {
			difference, n := binary.Varint(b)
			if n <= 0 {
				return nil, errMalformed
			}
			value += difference
			p.values[i], b = value, b[n:]
		}
	}
	if len(b) > 0 {
		return nil, errMalformed
	}
	return p, nil
}

// unpack verifies the bytes that were read for r, and decompresses them.
func unpack(decoder *zstd.Decoder, r ref, b []byte) ([]byte, error) {
	if len(b) != int(r.size) {
		return nil, fmt.Errorf("it ends before byte %d", int64(r.offset)+int64(r.size))
	}
	if sha256.Sum256(b) != r.checksum {
		return nil, fmt.Errorf("wrong checksum of the %d bytes at %d", r.size, r.offset)
	}
	if r.size == r.rawSize {
		return b, nil
	}
	raw, err := decoder.DecodeAll(b, make([]byte, 0, r.rawSize))
	if err == nil && len(raw) != int(r.rawSize) {
		err = errMalformed
	}
	if err != nil {
		return nil, fmt.Errorf("decompress the %d bytes at %d: %w", r.size, r.offset, err)
	}
	return raw, nil
}

// The index object ends with its root page, which is not compressed, and a trailer. Interval.IndexRoot is the SHA-256
// of both.
//
//	0  "RMQT"
//	4  u32  format version
//	8  u32  size of the root page and the trailer
const (
	trailerMagic  = "RMQT"
	formatVersion = 1
	trailerSize   = 12
)

func appendRoot(dst []byte, root *page) []byte {
	start := len(dst)
	dst = append(appendPage(dst, root), trailerMagic...)
	dst = binary.BigEndian.AppendUint32(dst, formatVersion)
	return binary.BigEndian.AppendUint32(dst, uint32(len(dst)+4-start))
}

// rootSize reads the trailer at the end of tail.
func rootSize(tail []byte) (int64, error) {
	if len(tail) < trailerSize || string(tail[len(tail)-trailerSize:][:4]) != trailerMagic {
		return 0, errors.New("it does not end like an index")
	}
	if version := binary.BigEndian.Uint32(tail[len(tail)-8:]); version != formatVersion {
		return 0, fmt.Errorf("format version %d is unknown to this release", version)
	}
	size := int64(binary.BigEndian.Uint32(tail[len(tail)-4:]))
	if size < trailerSize || size > rawSizeMax {
		return 0, errMalformed
	}
	return size, nil
}

// decodeRoot decodes a root page with its trailer.
func decodeRoot(b []byte, checksum [sha256.Size]byte) (*page, error) {
	if len(b) < trailerSize || sha256.Sum256(b) != checksum {
		return nil, errors.New("wrong checksum of the root page")
	}
	root, err := decodePage(b[:len(b)-trailerSize])
	if err == nil && (root.columns != rootColumns || root.rows() != len(root.refs)) {
		return nil, errMalformed
	}
	return root, err
}

package history

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"slices"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
)

// The file is a gzip stream, whose checksum detects corruption. All numbers are little-endian. It holds fileMagic,
// store.lossyUntil (i64) and, for each series: kind (u8), length of the name (u16), name, and the fields of the series
// in their order. The points of a range are the number of runs (u8), and for each its count (u8) and values (f32). Any
// change of the ranges or columns needs a new fileMagic.
const fileMagic = "raftmq history 3\n"

// Earlier files have all points of a series, by column. Each range is a ring buffer, indexed by slot.
const (
	fileMagicWithRings  = "raftmq history 2\n" // up to release 0.8
	fileMagicWithoutIDs = "raftmq history 1\n" // the first line of release 0.4, whose series also lack topicID
)

const (
	// nodeSeriesMax bounds the series that a file may have besides those of topics and consumer groups.
	nodeSeriesMax = 256
)

var errBadFile = errors.New("not a history file of this release")

// Save replaces a file with the history, and returns its size. It does not fsync, because Load detects a torn file.
func (r *Recorder) Save(fsys vfs.FS, name string) (size int64, err error) {
	err = vfs.Replace(fsys, name, func(f vfs.File) (err error) {
		if err = r.store.encode(io.NewOffsetWriter(f, 0)); err == nil {
			size, err = f.Size()
		}
		return err
	})
	return size, err
}

// Load replaces the history with that in a file. After an error the history is unchanged. Call it before the first
// Record.
func (r *Recorder) Load(fsys vfs.FS, name string) error {
	f, err := fsys.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return err
	}
	return r.store.decode(io.NewSectionReader(f, 0, size))
}

func (st *store) encode(to io.Writer) error {
	buffered := bufio.NewWriterSize(to, 64<<10)
	z, err := gzip.NewWriterLevel(buffered, gzip.BestSpeed)
	if err != nil {
		return err
	}

	le := binary.LittleEndian
	b := le.AppendUint64([]byte(fileMagic), uint64(st.lossyUntil))
	z.Write(b) // Close returns the first error of any write

	var pace wait.Pacer
	for k, s := range st.series {
		pace.Step()
		b = append(le.AppendUint16(append(b[:0], byte(k.kind)), uint16(len(k.name))), k.name...)
		b = le.AppendUint64(le.AppendUint64(b, uint64(s.updated)), uint64(s.active))
		b = le.AppendUint64(b, s.topicID)
		for _, counts := range s.counts {
			for _, n := range counts {
				b = le.AppendUint16(b, n)
			}
		}
		for _, points := range s.points {
			b = append(b, uint8(len(points.all)))
			for _, r := range points.all {
				b = append(b, r.count)
				for _, v := range r.values {
					b = le.AppendUint32(b, math.Float32bits(v))
				}
			}
		}
		z.Write(b)
	}
	return errors.Join(z.Close(), buffered.Flush())
}

func (st *store) decode(from io.Reader) error {
	z, err := gzip.NewReader(bufio.NewReaderSize(from, 64<<10))
	if err != nil {
		return err
	}
	head := make([]byte, len(fileMagic)+8)
	_, err = io.ReadFull(z, head)
	magic := string(head[:len(fileMagic)])
	if err != nil || !slices.Contains([]string{fileMagic, fileMagicWithRings, fileMagicWithoutIDs}, magic) {
		return errBadFile
	}

	all := map[key]*series{}
	tracked := 0
	in := &fileReader{from: bufio.NewReader(z)}
	for {
		if _, err := in.from.Peek(1); errors.Is(err, io.EOF) {
			break
		}
		k, s := in.series(magic)
		if in.bad {
			return errBadFile
		}
		if k.isLimited() {
			tracked++
		}
		if all[k] != nil || tracked > TrackedMax || len(all)-tracked >= nodeSeriesMax {
			return errBadFile
		}
		all[k] = s
	}

	st.mu.Lock()
	defer st.mu.Unlock()
	st.series = all
	st.tracked = tracked
	st.lossyUntil = int64(binary.LittleEndian.Uint64(head[len(fileMagic):]))
	return nil
}

// fileReader decodes series. After a failure it returns zeros.
type fileReader struct {
	from   *bufio.Reader
	buffer []byte
	bad    bool
}

// next returns n bytes, which are valid until the next call.
func (in *fileReader) next(n int) []byte {
	in.buffer = slices.Grow(in.buffer[:0], n)[:n]
	if _, err := io.ReadFull(in.from, in.buffer); err != nil {
		in.bad = true
		clear(in.buffer)
	}
	return in.buffer
}

func (in *fileReader) uint16() uint16 { return binary.LittleEndian.Uint16(in.next(2)) }
func (in *fileReader) uint64() uint64 { return binary.LittleEndian.Uint64(in.next(8)) }
func (in *fileReader) float32() float32 {
	return math.Float32frombits(binary.LittleEndian.Uint32(in.next(4)))
}

func (in *fileReader) series(magic string) (key, *series) {
	k := key{kind: kind(in.next(1)[0])}
	k.name = string(in.next(int(in.uint16())))
	s := &series{updated: int64(in.uint64()), active: int64(in.uint64())}
	if magic != fileMagicWithoutIDs {
		s.topicID = in.uint64()
	}
	for tier := range s.counts {
		for c := range width {
			s.counts[tier][c] = in.uint16()
		}
	}
	switch {
	case k.kind >= kindCount || s.updated < 0:
		in.bad = true
	case magic == fileMagic:
		in.runs(s)
	default:
		in.rings(s)
	}
	return k, s
}

func (in *fileReader) runs(s *series) {
	for tier, r := range ranges {
		for range in.next(1)[0] {
			count := int(in.next(1)[0])
			s.points[tier].push(row{in.float32(), in.float32(), in.float32(), in.float32()}, min(count, r.Points), r.Points)
		}
	}
}

func (in *fileReader) rings(s *series) {
	var all [pointsPerSeries]row
	for c := range width {
		for i := range all {
			all[i][c] = in.float32()
		}
	}
	ring := all[:]
	for tier, r := range ranges {
		for i := range int64(r.Points) {
			s.points[tier].push(ring[(r.slot(s.updated)+1+i)%int64(r.Points)], 1, r.Points)
		}
		ring = ring[r.Points:]
	}
}

package history

import (
	"bufio"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
	"math"

	"github.com/raftmq/raftmq/internal/vfs"
)

// The file is a gzip stream, whose checksum detects corruption. All numbers are little-endian. It holds fileMagic,
// store.lossyUntil (i64) and, for each series: kind (u8), length of the name (u16), name, and the fields of the series
// in their order. Any change of the ranges or columns needs a new fileMagic.
const fileMagic = "raftmq history 2\n"

// fileMagicWithoutIDs begins a file of release 0.4, whose series lack topicID.
const fileMagicWithoutIDs = "raftmq history 1\n"

const (
	topicIDBytes       = 8
	encodedSeriesBytes = 8 + 8 + topicIDBytes + len(ranges)*width*2 + pointsPerSeries*width*4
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

// Load replaces the history with that in a file. After an error the history is unchanged.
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
	for k, s := range st.series {
		b = append(le.AppendUint16(append(b[:0], byte(k.kind)), uint16(len(k.name))), k.name...)
		b = le.AppendUint64(le.AppendUint64(b, uint64(s.updated)), uint64(s.active))
		b = le.AppendUint64(b, s.topicID)
		for _, counts := range s.counts {
			for _, n := range counts {
				b = le.AppendUint16(b, n)
			}
		}
		for c := range width { // by column, which compresses better
			for i := range s.points {
				b = le.AppendUint32(b, math.Float32bits(s.points[i][c]))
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
	if err != nil || magic != fileMagic && magic != fileMagicWithoutIDs {
		return errBadFile
	}
	all, tracked, buffer := map[key]*series{}, 0, make([]byte, math.MaxUint16+encodedSeriesBytes)
	for {
		k, s, err := decodeSeries(z, buffer, magic == fileMagic)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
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
	st.series, st.tracked, st.lossyUntil = all, tracked, int64(binary.LittleEndian.Uint64(head[len(fileMagic):]))
	return nil
}

// decodeSeries reads one series. It returns io.EOF at the end of a valid stream.
func decodeSeries(from io.Reader, buffer []byte, hasID bool) (key, *series, error) {
	le := binary.LittleEndian
	if _, err := io.ReadFull(from, buffer[:3]); err != nil {
		return key{}, nil, err
	}
	k, nameBytes := key{kind: kind(buffer[0])}, int(le.Uint16(buffer[1:]))
	b := buffer[:nameBytes+encodedSeriesBytes]
	if !hasID {
		b = b[:len(b)-topicIDBytes]
	}
	if _, err := io.ReadFull(from, b); err != nil || k.kind >= kindCount {
		return key{}, nil, errBadFile
	}
	k.name, b = string(b[:nameBytes]), b[nameBytes:]
	s := &series{updated: int64(le.Uint64(b)), active: int64(le.Uint64(b[8:]))}
	if b = b[16:]; hasID {
		s.topicID, b = le.Uint64(b), b[topicIDBytes:]
	}
	for tier := range s.counts {
		for c := range width {
			s.counts[tier][c], b = le.Uint16(b), b[2:]
		}
	}
	for c := range width {
		for i := range s.points {
			s.points[i][c], b = math.Float32frombits(le.Uint32(b)), b[4:]
		}
	}
	return k, s, nil
}

package commitlog

import (
	"fmt"
	"path"

	"github.com/raftmq/raftmq/internal/vfs"
)

// spare is a preallocated file that will be the next segment. It has no header and no position yet.
type spare struct {
	file      vfs.File
	name      string
	limit     int64 // of the segment; it does not change once the spare was offered
	allocated int64
	written   int64 // by the segment that the file was before, see reuse
}

func spareName(dir string, number int64) string {
	return path.Join(dir, fmt.Sprintf("%s%d", sparePrefix, number))
}

// newSpare reserves the disk space of a segment. ErrFull if there is none; nothing is left behind then.
func newSpare(fsys vfs.FS, dir string, number int64, segmentBytes int64) (*spare, error) {
	name := spareName(dir, number)
	if err := vfs.Discard(fsys, name); err != nil {
		return nil, fullError(err)
	}
	file, err := fsys.Create(name)
	if err != nil {
		return nil, fullError(err)
	}
	s := &spare{file: file, name: name, limit: segmentBytes}
	if err := s.reserve(SegmentHeaderSize + segmentBytes); err != nil {
		s.discard(fsys)
		return nil, err
	}
	if err := file.Sync(); err != nil { // so that the roll has little left to sync
		s.discard(fsys)
		return nil, fullError(err)
	}
	return s, nil
}

// reserve extends the reserved space to size.
func (s *spare) reserve(size int64) error {
	if size <= s.allocated {
		return nil
	}
	if err := s.file.Preallocate(size); err != nil {
		return fullError(err)
	}
	s.allocated = size
	return nil
}

// become makes the spare the segment of h: header, fsync, name, fsync of the directory. A segment therefore
// never has a name without a header. ErrFull if the directory has no room for the name; it is a spare still then.
func (s *spare) become(fsys vfs.FS, dir string, h segmentHeader) (*segment, error) {
	if _, err := s.file.WriteAt(appendSegmentHeader(nil, h), 0); err != nil {
		return nil, fullError(err)
	}
	if err := s.file.Sync(); err != nil {
		return nil, fullError(err)
	}
	name := segmentName(dir, h.first.position)
	if err := fsys.Rename(s.name, name); err != nil {
		return nil, fullError(err)
	}
	if err := fsys.SyncDir(dir); err != nil {
		return nil, err
	}
	seg := newSegment(s.file, name, h.first)
	seg.limit, seg.allocated, seg.written = s.limit, s.allocated, s.written
	if s.written > 0 {
		seg.reach = h.first.position + reachBytes
	}
	return seg, nil
}

// discard removes the file. A failure leaves a file that the next Open removes.
func (s *spare) discard(fsys vfs.FS) {
	s.file.Close()
	_ = vfs.Discard(fsys, s.name)
}

func fullError(err error) error {
	if vfs.IsFull(err) {
		return fmt.Errorf("%w: %w", ErrFull, err)
	}
	return err
}

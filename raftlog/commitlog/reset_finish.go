package commitlog

import (
	"bytes"
	"errors"
	"io"
	"path"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

// finishReset does the steps of an interrupted reset again. The disk may be full by now: the new log then gets the room
// that the reset had reserved, and the old segments go to the directory that it had made. Only a log that was never
// there needs room for a whole segment.
func finishReset(o Options, target place, isNew bool) error {
	files, err := list(o.FS, o.Dir)
	if err != nil {
		return err
	}
	header := segmentHeader{o.Group, o.Instance, target}
	if done, err := isReset(o, files, header); done || err != nil {
		return errors.Join(err, o.FS.SyncDir(o.Dir))
	}

	room, err := removeSpares(o, files)
	if err != nil {
		return err
	}
	spare, err := newSpare(o.FS, o.Dir, 0, o.smallestSegment())
	if errors.Is(err, ErrFull) && !isNew {
		spare, err = newSpare(o.FS, o.Dir, 0, room)
	}
	if err != nil {
		return err
	}

	var aside string
	if n := len(files.setAside); n > 0 {
		aside = path.Join(o.Dir, files.setAside[n-1])
	} else {
		aside, err = makeAside(o.FS, o.Dir)
	}
	var seg *segment
	if err == nil {
		seg, err = resetFiles(o.FS, o.Dir, aside, header, spare)
	}
	if err != nil {
		spare.file.Close()
		return err
	}
	seg.release()
	return nil
}

// isReset reports whether the only segment is the one that a reset makes, without a record.
func isReset(o Options, files listing, h segmentHeader) (bool, error) {
	if !slices.Equal(files.segments, []offset.Physical{h.first.position}) {
		return false, nil
	}
	f, err := o.FS.Open(segmentName(o.Dir, h.first.position))
	if err != nil {
		return false, err
	}
	defer f.Close()
	b := make([]byte, SegmentHeaderSize+RecordHeaderSize)
	n, err := f.ReadAt(b, 0)
	if err != nil && err != io.EOF {
		return false, err
	}
	empty := make([]byte, len(b))
	copy(empty, appendSegmentHeader(nil, h))
	return n >= SegmentHeaderSize && bytes.Equal(b[:n], empty[:n]), nil
}

// removeSpares returns how many bytes of records the largest one had room for.
func removeSpares(o Options, files listing) (room int64, err error) {
	for _, name := range files.spares {
		name = path.Join(o.Dir, name)
		f, err := o.FS.Open(name)
		if err != nil {
			return 0, err
		}
		size, err := f.Size()
		if err = errors.Join(err, f.Close(), vfs.Discard(o.FS, name)); err != nil {
			return 0, err
		}
		room = max(room, size-SegmentHeaderSize)
	}
	return room, nil
}

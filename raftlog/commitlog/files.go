package commitlog

import (
	"errors"
	"slices"
	"strings"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
)

const (
	sparePrefix = "spare-"
	resetPrefix = "reset-"
)

// listing is what a log's directory holds. Names that are not ours are left alone.
type listing struct {
	segments []offset.Physical // sorted
	indexes  []offset.Physical
	spares   []string
	setAside []string // reset-* directories
	side     bool
}

func list(fsys vfs.FS, dir string) (listing, error) {
	names, err := fsys.List(dir)
	if err != nil {
		return listing{}, err
	}
	var l listing
	for _, name := range names {
		if first, ok := parseSegmentName(name); ok {
			l.segments = append(l.segments, first)
		} else if first, ok := parseIndexName(name); ok {
			l.indexes = append(l.indexes, first)
		} else if strings.HasPrefix(name, sparePrefix) {
			l.spares = append(l.spares, name)
		} else if strings.HasPrefix(name, resetPrefix) {
			l.setAside = append(l.setAside, name)
		}
		l.side = l.side || name == sideName
	}
	slices.Sort(l.segments)
	return l, nil
}

// truncateFiles makes the log end at a position, durably. The numbered steps may be interrupted anywhere and
// are done again by recovery, because the intent stands in the side file until the end.
func truncateFiles(fsys vfs.FS, dir string, at offset.Physical) error {
	l, err := list(fsys, dir)
	if err != nil {
		return err
	}
	n, found := slices.BinarySearch(l.segments, at)
	if !found {
		n--
	}
	if n < 0 {
		return &DamageError{File: segmentName(dir, at), Position: at, Reason: "the segment to truncate is missing"}
	}
	// 1. The segments behind go, newest first, and with them every index file that is no longer true.
	for _, first := range slices.Backward(l.segments[n+1:]) {
		if err := vfs.Discard(fsys, segmentName(dir, first)); err != nil {
			return err
		}
	}
	for _, first := range l.indexes {
		if first >= l.segments[n] {
			if err := vfs.Discard(fsys, indexName(dir, first)); err != nil {
				return err
			}
		}
	}
	if err := fsys.SyncDir(dir); err != nil {
		return err
	}
	// 2. The segment that holds the position is cut.
	return truncateSegment(fsys, segmentName(dir, l.segments[n]), SegmentHeaderSize+int64(at-l.segments[n]))
}

func truncateSegment(fsys vfs.FS, name string, size int64) error {
	f, err := fsys.OpenReadWrite(name)
	if err != nil {
		return err
	}
	err = f.Truncate(size)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

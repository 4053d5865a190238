package raftlog

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/internal/wait"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
)

const (
	imagesDir      = "images"
	imageTmp       = "tmp-"
	imageMetaFile  = "meta"
	imageStateFile = "state"
)

// imageStore keeps the published images (design D13) and serves them to raft as its SnapshotStore. Raft never makes one.
type imageStore struct {
	fs      vfs.FS
	dir     string
	log     *commitlog.Log
	history *confHistory
	logger  hclog.Logger

	// changing is full, over the I/O, while somebody publishes or removes images; mu is held only for a moment, so that a status can be asked
	// for while the disk hangs. It is a channel because a bubble's time stands still while somebody waits for a mutex.
	changing chan struct{}

	suspect   wait.Bell     // some image is damaged
	requested atomic.Uint64 // the index of the last snapshot that a backup could not open

	mu      sync.Mutex
	indexes []offset.Index // of published images, ascending; changed with changing full, too
	made    uint64         // names temporary directories
	damaged []offset.Index // that a reader has found damaged, until imageRepair takes them
	// base is what List returns while raft is being constructed: the index at which the state stands, so that raft
	// applies nothing twice. Nil otherwise.
	base *raft.SnapshotMeta
}

var _ raft.SnapshotStore = (*imageStore)(nil)

func newImageStore(fsys vfs.FS, dir string) *imageStore {
	return &imageStore{fs: fsys, dir: dir, changing: make(chan struct{}, 1), suspect: wait.NewBell()}
}

// openImageStore finds the published images and removes what was never published.
func openImageStore(o *Options, log *commitlog.Log, history *confHistory, logger hclog.Logger) (*imageStore, error) {
	s := newImageStore(o.FS, path.Join(o.Dir, imagesDir))
	s.log, s.history, s.logger = log, history, logger
	if err := vfs.MakeDir(s.fs, s.dir); err != nil {
		return nil, err
	}
	names, err := s.fs.List(s.dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		if strings.HasPrefix(name, imageTmp) {
			if err := vfs.Discard(s.fs, path.Join(s.dir, name)); err != nil {
				return nil, err
			}
			continue
		}
		if index, ok := parseImageName(name); ok {
			s.indexes = append(s.indexes, index)
		}
	}
	slices.Sort(s.indexes)
	return s, nil
}

func imageName(index offset.Index) string { return fmt.Sprintf("%020d", uint64(index)) }

func parseImageName(name string) (offset.Index, bool) {
	index, err := strconv.ParseUint(name, 10, 64)
	return offset.Index(index), err == nil && name == imageName(offset.Index(index))
}

func (s *imageStore) list() []offset.Index {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.indexes)
}

// meta reads the description of a published image.
func (s *imageStore) meta(index offset.Index) (*imageMeta, error) {
	content, ok, err := smallfile.Read(s.fs, path.Join(s.dir, imageName(index), imageMetaFile))
	if err == nil && !ok {
		err = fs.ErrNotExist
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot %d: %w", index, err)
	}
	m, err := decodeImageMeta(content)
	if err == nil && m.index() != index {
		err = fmt.Errorf("%w: its metadata has index %d", errImage, m.index())
	}
	if err != nil {
		return nil, fmt.Errorf("snapshot %d: %w", index, err)
	}
	return m, nil
}

// open opens a published image.
func (s *imageStore) open(index offset.Index) (*openImage, error) {
	m, err := s.meta(index)
	if err != nil {
		return nil, err
	}
	f, err := s.fs.Open(path.Join(s.dir, imageName(index), imageStateFile))
	if err != nil {
		return nil, fmt.Errorf("snapshot %d: %w", index, err)
	}
	return &openImage{meta: m, file: f, rest: io.NewSectionReader(f, 0, m.stateBytes), sum: sha256.New(), damaged: func() { s.foundDamaged(index) }}, nil
}

// suspected has the snapshots verified soon that retention or a backup needs.
func (s *imageStore) suspected() { s.suspect.Ring() }

// foundDamaged has a snapshot repaired soon.
func (s *imageStore) foundDamaged(index offset.Index) {
	s.mu.Lock()
	if !slices.Contains(s.damaged, index) {
		s.damaged = append(s.damaged, index)
	}
	s.mu.Unlock()
	s.suspect.Ring()
}

// takeDamaged returns the snapshots that foundDamaged was told of since the last call.
func (s *imageStore) takeDamaged() (damaged []offset.Index) {
	s.mu.Lock()
	defer s.mu.Unlock()
	damaged, s.damaged = s.damaged, nil
	return damaged
}

// verify reads a published image to its end, which to is told of.
func (s *imageStore) verify(index offset.Index, to io.Writer) error {
	image, err := s.open(index)
	if err != nil {
		return err
	}
	defer image.Close()
	image.damaged = func() {} // else imageRepair would wake itself for as long as it finds no replacement
	_, err = io.Copy(to, image)
	return err
}

// newest opens the newest image whose description is whole; ok is false if there is none. An older one with the log does as well, and so does
// a log that goes back to its first entry.
func (s *imageStore) newest() (image *openImage, ok bool, err error) {
	for _, index := range slices.Backward(s.list()) {
		if image, ok, err = s.openWhole(index); ok || err != nil {
			return image, ok, err
		}
	}
	return nil, false, nil
}

// oldestInLog opens the oldest image whose boundary is still in the log: everything after it follows from the log. If its description is damaged
// there is none: whoever began with a younger one would lack messages that are still to be kept.
func (s *imageStore) oldestInLog() (image *openImage, ok bool, err error) {
	first, last := s.log.FirstIndex(), s.log.LastIndex()
	for _, index := range s.list() {
		if first <= index && index <= last {
			return s.openWhole(index)
		}
	}
	return nil, false, nil
}

// openWhole opens an image unless its description is damaged.
func (s *imageStore) openWhole(index offset.Index) (*openImage, bool, error) {
	image, err := s.open(index)
	if err != nil && isDamagedImage(err) {
		s.logger.Error("snapshot skipped", "index", index, "error", err)
		s.foundDamaged(index)
		return nil, false, nil
	}
	return image, err == nil, err
}

// publish makes a finished temporary directory the image at index. A whole image that is already there is kept: both are
// the state after the same entry.
func (s *imageStore) publish(tmp string, index offset.Index) error {
	s.changing <- struct{}{}
	defer func() { <-s.changing }()
	if slices.Contains(s.list(), index) && s.verify(index, io.Discard) == nil {
		return vfs.Discard(s.fs, tmp)
	}
	name := path.Join(s.dir, imageName(index))
	if err := vfs.Discard(s.fs, name); err != nil { // a damaged one is replaced, or one whose name could not be synced
		return err
	}
	s.forget(index)
	// The files in tmp are synced. 1. Their names. 2. The switch. 3. Its name.
	if err := s.fs.SyncDir(tmp); err != nil {
		return err
	}
	if err := s.fs.Rename(tmp, name); err != nil {
		return err
	}
	if err := s.fs.SyncDir(s.dir); err != nil {
		return fmt.Errorf("snapshot %d was renamed, but its directory was not synced: %v", index, err) // not vfs.IsFull, which says that nothing has changed
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.indexes = append(s.indexes, index)
	slices.Sort(s.indexes)
	return nil
}

func (s *imageStore) forget(index offset.Index) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.indexes = slices.DeleteFunc(s.indexes, func(i offset.Index) bool { return i == index })
}

// retain removes the images below from. The first to go is the oldest, so that what is left after a crash is a suffix.
func (s *imageStore) retain(from offset.Index) error {
	return s.removeWhere(func(i offset.Index) bool { return i < from })
}

func (s *imageStore) removeWhere(stale func(offset.Index) bool) error {
	s.changing <- struct{}{}
	defer func() { <-s.changing }()
	removed := false
	for _, index := range s.list() {
		if !stale(index) {
			continue
		}
		if err := vfs.Discard(s.fs, path.Join(s.dir, imageName(index))); err != nil {
			return fmt.Errorf("snapshot %d: %w", index, err)
		}
		s.forget(index)
		removed = true
	}
	if !removed {
		return nil
	}
	return s.fs.SyncDir(s.dir)
}

// setBase sets what List returns while raft is constructed.
func (s *imageStore) setBase(m *raft.SnapshotMeta) {
	s.mu.Lock()
	s.base = m
	s.mu.Unlock()
}

// List implements raft.SnapshotStore: only the newest, which is what raft asks for.
func (s *imageStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	base := s.base
	s.mu.Unlock()
	if base != nil {
		return []*raft.SnapshotMeta{base}, nil
	}
	image, ok, err := s.newest()
	if err != nil || !ok {
		return nil, err
	}
	defer image.Close()
	return []*raft.SnapshotMeta{image.meta.snapshotMeta()}, nil
}

// Open implements raft.SnapshotStore. Raft opens a snapshot only to send it; it gets the oldest image whose own index is
// still in the log, and uses the meta returned here. So the receiver ends with all that this member has retained.
func (s *imageStore) Open(string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	image, ok, err := s.oldestInLog()
	if err != nil {
		return nil, nil, err
	}
	if !ok {
		return nil, nil, fmt.Errorf("no snapshot whose snapshot point is in the log from %d to %d", s.log.FirstIndex(), s.log.LastIndex())
	}
	return image.meta.snapshotMeta(), image, nil
}

// Create implements raft.SnapshotStore. Raft makes no snapshots here.
func (s *imageStore) Create(raft.SnapshotVersion, uint64, uint64, raft.Configuration, uint64, raft.Transport) (raft.SnapshotSink, error) {
	return nil, errNoSnapshots
}

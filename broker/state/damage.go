package state

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/vfs"
)

// damagedMark is a file in Dir that says that a consume queue was found damaged: the next start has all queues
// checked in the background, or makes them again.
const damagedMark = "consumequeue.damaged"

// markFormat is the content of that file if the damage is a block: topic id, queue id and the block's first ordinal.
const markFormat = "%d %d %d\n"

// mark makes the next start rebuild the queues and ends the member: err is damage that a read has met.
func (s *State) mark(err error) {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.apply.failed != nil {
		return
	}
	block, _ := errors.AsType[*consumequeue.BlockError](err)
	if block == nil {
		_ = s.unmark() // a mark that names a block asks for less
	}
	if fileErr := writeMark(s.opts.FS, s.opts.Dir, block); fileErr != nil {
		err = errors.Join(err, fileErr)
	}
	s.failLocked(fmt.Errorf("FATAL consume queues will be rebuilt at the next start: %w", err))
}

// writeMark marks the queues in dir, unless they are marked already. Without a block, all of them will be rebuilt.
func writeMark(fsys vfs.FS, dir string, block *consumequeue.BlockError) error {
	f, err := fsys.Create(path.Join(dir, damagedMark))
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if block != nil {
		_, _ = f.WriteAt(fmt.Appendf(nil, markFormat, block.Queue.Topic, block.Queue.Queue, int64(block.First)), 0)
	}
	return errors.Join(f.Close(), fsys.SyncDir(dir))
}

// ShareDamageMark makes the stopped members in dirs check their consume queues at the next start if one of them has
// met damage. One fault of a disk may have hit them all.
func ShareDamageMark(fsys vfs.FS, dirs []string) {
	isMarked := func(dir string) bool {
		_, err := fsys.Stat(path.Join(dir, damagedMark))
		return err == nil
	}
	if !slices.ContainsFunc(dirs, isMarked) {
		return
	}
	for _, dir := range dirs {
		if _, err := fsys.Stat(path.Join(dir, "consumequeue")); err == nil {
			_ = writeMark(fsys, dir, &consumequeue.BlockError{}) // otherwise a read finds the damage
		}
	}
}

// readMark reports whether the queues were marked as damaged, and whether the mark names a block.
func (s *State) readMark() (marked, namesBlock bool, err error) {
	f, err := s.opts.FS.Open(path.Join(s.opts.Dir, damagedMark))
	if errors.Is(err, fs.ErrNotExist) {
		return false, false, nil
	}
	if err != nil {
		return false, false, err
	}
	defer f.Close()
	text := make([]byte, 64)
	n, _ := f.ReadAt(text, 0) // a short text names no block
	var b consumequeue.BlockError
	if _, err := fmt.Sscanf(string(text[:n]), markFormat, &b.Queue.Topic, &b.Queue.Queue, &b.First); err != nil || text[n-1] != '\n' {
		return true, false, nil
	}
	return true, true, nil
}

// unmarkChecked removes the mark after a complete check, unless other damage has ended the member meanwhile.
func (s *State) unmarkChecked() error {
	s.apply.Lock()
	defer s.apply.Unlock()
	if s.apply.failed != nil {
		return nil
	}
	return s.unmark()
}

func (s *State) unmark() error {
	err := s.opts.FS.Remove(path.Join(s.opts.Dir, damagedMark))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	return s.opts.FS.SyncDir(s.opts.Dir)
}

// markDamage passes err on, after mark if it is damage.
func (s *State) markDamage(err error) error {
	if errors.Is(err, consumequeue.ErrDamaged) {
		s.mark(err)
	}
	return err
}

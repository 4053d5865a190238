package events

import (
	"encoding/json"
	"errors"
	"io/fs"
	"path"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/vfs"
)

// SpoolFile is the name of the file that holds the events that could not be replicated before a planned stop. That
// happens to the last members to stop when a whole broker group is shut down.
const SpoolFile = "untold-events"

// Save writes the pending events to SpoolFile for the next start. Nothing depends on them, so a failure is only logged.
func (rec *Recorder) Save() {
	rec.mu.Lock()
	content, err := json.Marshal(rec.pending)
	empty := len(rec.pending) == 0
	rec.mu.Unlock()
	if empty {
		return
	}
	if err == nil {
		err = rec.writeSpool(content)
	}
	if err != nil {
		rec.logger.Debug("could not save unreplicated events", "error", err)
	}
}

func (rec *Recorder) writeSpool(content []byte) error {
	name := path.Join(rec.dir, SpoolFile)
	if err := rec.fs.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := rec.fs.Create(name)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content, 0)
	return errors.Join(err, f.Sync(), f.Close(), rec.fs.SyncDir(rec.dir))
}

// loadSpool queues the events that the previous process saved, ahead of newer ones, and removes the file. A partly
// written file does not decode and is dropped.
func (rec *Recorder) loadSpool() {
	name := path.Join(rec.dir, SpoolFile)
	content, err := readSpool(rec.fs, name)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	var saved []*state.Event
	if err == nil {
		err = json.Unmarshal(content, &saved)
	}
	if err = errors.Join(err, rec.fs.Remove(name)); err != nil {
		rec.logger.Debug("could not load the events saved by the previous process", "error", err)
		return
	}
	rec.mu.Lock()
	defer rec.mu.Unlock()
	newer := rec.pending
	rec.pending = nil
	rec.addLocked(append(saved, newer...)...)
}

func readSpool(fsys vfs.FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	content := make([]byte, min(size, pendingMax*state.EventBytesMax))
	_, err = f.ReadAt(content, 0)
	return content, err
}

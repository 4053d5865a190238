package raftlog

import (
	"context"
	"encoding/binary"
	"path"
	"sync"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/smallfile"
)

const (
	scrubFirst = time.Minute // after the start, which has enough to read
	scrubPause = time.Hour   // between two passes
	// scrubNoteBytes is how much is read between two notes of how far a pass has come.
	scrubNoteBytes = 256 << 20
	// scrubFile has that note, so that a pass goes on after a restart. It may be lost.
	scrubFile = "scrub"
)

// ScrubStatus is what the scrub of the sealed segments has seen since the start.
type ScrubStatus struct {
	Rate     int64     // bytes a second; 0: off
	Bytes    int64     // read so far
	Passes   int64     // of the whole log, finished
	LastPass time.Time // when the last one was finished
}

// scrubber reads the sealed segments again and again (R-L7): damage that nobody reads would show only when the other copies are gone.
type scrubber struct {
	fs        vfs.FS
	file      string
	noteBytes int64

	mu     sync.Mutex
	status ScrubStatus
}

func newScrubber(o *Options) *scrubber {
	return &scrubber{fs: o.FS, file: path.Join(o.Dir, scrubFile), noteBytes: scrubNoteBytes, status: ScrubStatus{Rate: o.ScrubRate}}
}

func (s *scrubber) look() ScrubStatus {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

func (s *scrubber) read(n int64) {
	s.mu.Lock()
	s.status.Bytes += n
	s.mu.Unlock()
}

func (s *scrubber) passed() {
	s.mu.Lock()
	s.status.Passes++
	s.status.LastPass = time.Now()
	s.mu.Unlock()
}

// run reads the log until ctx ends. The log reports damage; if that is not repaired at once, it ends the pass.
func (s *scrubber) run(ctx context.Context, log *commitlog.Log) {
	rate := s.look().Rate
	if rate <= 0 {
		return
	}
	for wait := scrubFirst; ; wait = scrubPause {
		timer := time.NewTimer(wait)
		select {
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return
		}
		switch err := s.pass(ctx, log, rate); {
		case err == nil:
			s.passed()
		case ctx.Err() != nil:
			return
		}
	}
}

// pass reads the log from where the last pass was interrupted, or from its start. A note that cannot be read or written only repeats work.
func (s *scrubber) pass(ctx context.Context, log *commitlog.Log, rate int64) error {
	var first offset.Index
	note, isNoted, _ := smallfile.Read(s.fs, s.file)
	if len(note) == 8 {
		first = offset.Index(binary.BigEndian.Uint64(note))
	}
	var unnoted int64
	err := log.ScrubFrom(ctx, first, rate, func(index offset.Index, bytes int64) {
		s.read(bytes)
		if unnoted += bytes; unnoted >= s.noteBytes {
			unnoted, isNoted = 0, true
			_ = smallfile.Write(s.fs, s.file, binary.BigEndian.AppendUint64(nil, uint64(index+1)))
		}
	})
	if err == nil && isNoted {
		_ = vfs.Discard(s.fs, s.file)
	}
	return err
}

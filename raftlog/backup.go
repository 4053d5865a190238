package raftlog

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/archive"
)

// A backup is an archive of these parts, in this order (docs/format/backup.md). The image is there unless the log goes
// back to its first entry.
const (
	backupFormat    = 1
	manifestPart    = "manifest.json"
	imageMetaPart   = "image/meta"
	imageStatePart  = "image/state"
	logPart         = "log"
	manifestMax     = 1 << 20
	storageLockPoll = 10 * time.Millisecond
)

// BackupManifest says what a backup holds.
type BackupManifest struct {
	Format  int       `json:"format"`
	Group   string    `json:"group"`
	UUID    string    `json:"uuid"`    // the UUID of the group
	Member  ServerID  `json:"member"`  // that was copied
	Version string    `json:"version"` // the version of the program that wrote it
	Created time.Time `json:"created"`
	// Level is the feature level that a program must know to read it.
	Level uint32 `json:"level"`
	// The log from FirstIndex to LastIndex, both inclusive, is there. FirstPosition is that of the first record,
	// EndPosition is behind the last one.
	FirstIndex    offset.Index    `json:"first_index"`
	LastIndex     offset.Index    `json:"last_index"`
	LastTerm      offset.Term     `json:"last_term"`
	LastAppended  time.Time       `json:"last_appended"`
	FirstPosition offset.Physical `json:"first_position"`
	EndPosition   offset.Physical `json:"end_position"`
	// Archive names the archive in an object store that has the group's older messages, if there is one. The caller sets
	// it before Write.
	Archive string `json:"archive,omitempty"`
	// Lineage is the group's Node.Lineage. Backups of releases before 0.8 have none.
	Lineage string `json:"lineage,omitempty"`
	// Where the group ran: the id of its cluster, its NameServers, and its members as NODE=RAFT-ADDRESS. The lists are
	// separated by spaces. The caller sets them before Write.
	Cluster     string `json:"cluster,omitempty"`
	NameServers string `json:"name_servers,omitempty"`
	Members     string `json:"members,omitempty"`
}

// Backup is what a member holds up to an entry, ready to be written. It keeps the log from being cut until Close.
type Backup struct {
	Manifest BackupManifest
	log      *commitlog.Log
	image    *openImage // nil if the log goes back to its first entry
	release  func()
}

// Backup begins a backup that holds everything up to an entry at least, and whatever this member has applied since. It
// waits for that. version is that of the program. The caller must Close it.
func (n *Node) Backup(ctx context.Context, through offset.Index, version string) (*Backup, error) {
	if err := n.WaitApplied(ctx, through); err != nil {
		return nil, err
	}
	b := &Backup{log: n.store.log, release: n.retention.pins.hold()}
	err := n.store.steady(ctx, func() (err error) {
		b.image, err = n.store.beginning()
		return err
	})
	if err == nil {
		b.Manifest, err = n.manifest(b.image, version)
	}
	if err != nil {
		b.Close()
		return nil, fmt.Errorf("backup: %w", err)
	}
	return b, nil
}

// steady runs do while nobody cuts or replaces the log.
func (s *storage) steady(ctx context.Context, do func() error) error {
	for !s.installing.TryLock() {
		select {
		case <-time.After(storageLockPoll):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	defer s.installing.Unlock()
	return do()
}

// beginning is the image that the log begins with, nil if it goes back to its first entry.
func (s *storage) beginning() (*openImage, error) {
	first := s.log.FirstIndex()
	if first == 1 {
		return nil, nil
	}
	image, ok, err := s.images.oldestInLog()
	switch {
	case err != nil:
		return nil, err
	case !ok:
		return nil, fmt.Errorf("%w: this member lacks the snapshot at which its log begins, and is fetching it from another member", errImage)
	case image.meta.index() != first:
		image.Close()
		return nil, fmt.Errorf("%w: this member lacks the snapshot at entry %d, and is fetching it from another member", errImage, first)
	}
	return image, nil
}

func (n *Node) manifest(image *openImage, version string) (BackupManifest, error) {
	id, log := n.dir.identity(), n.store.log
	last := n.engine.appliedIndex() // before the level, which an entry behind it may raise
	m := BackupManifest{
		Format:     backupFormat,
		Group:      id.Group,
		UUID:       id.group().String(),
		Member:     id.serverID(),
		Version:    version,
		Created:    time.Now().UTC().Truncate(time.Second),
		Level:      n.opts.GroupLevel(),
		FirstIndex: 1,
		LastIndex:  last,
		Lineage:    n.Lineage(),
	}
	if image != nil {
		m.FirstIndex, m.FirstPosition = image.meta.index(), image.meta.position
	}
	e, err := log.Entry(m.LastIndex)
	if err != nil {
		return m, err
	}
	data, err := log.DataPosition(m.LastIndex)
	m.EndPosition = data + offset.Physical(len(e.Data))
	m.LastTerm, m.LastAppended = e.Term, e.AppendedAt.UTC()
	return m, err
}

// Write writes the backup. What was written is useless after an error.
func (b *Backup) Write(w io.Writer) error {
	m := &b.Manifest
	a := archive.NewWriter(w, m.Created)
	manifest, err := json.MarshalIndent(m, "", "  ")
	if err == nil {
		err = bytesPart(a, manifestPart, append(manifest, '\n'))
	}
	if err == nil && b.image != nil {
		err = b.writeImage(a)
	}
	if err == nil {
		err = a.Part(logPart, int64(m.EndPosition-m.FirstPosition), func(w io.Writer) error { return b.log.Copy(w, m.FirstIndex, m.LastIndex) })
	}
	if err == nil {
		err = a.Close()
	}
	if errors.Is(err, commitlog.ErrNotFound) {
		return fmt.Errorf("backup: %w: the log was cut to free disk space, or replaced", err)
	}
	return err
}

func (b *Backup) writeImage(a *archive.Writer) error {
	if err := bytesPart(a, imageMetaPart, b.image.Describe()); err != nil {
		return err
	}
	return a.Part(imageStatePart, b.image.meta.stateBytes, func(w io.Writer) error {
		_, err := io.Copy(w, b.image)
		return err
	})
}

func bytesPart(a *archive.Writer, name string, b []byte) error {
	return a.Part(name, int64(len(b)), func(w io.Writer) error {
		_, err := w.Write(b)
		return err
	})
}

// Close lets the log be cut again. It may be repeated.
func (b *Backup) Close() error {
	b.release()
	if b.image == nil {
		return nil
	}
	return b.image.Close()
}

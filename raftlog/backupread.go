package raftlog

import (
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
	"github.com/raftmq/raftmq/raftlog/internal/archive"
)

// ErrBackup: the bytes are no backup, or no whole one, or a newer program is needed to read it.
var ErrBackup = errors.New("backup cannot be used")

// BackupReader reads a backup once, from its beginning to its end: by Verify or by Restore.
type BackupReader struct {
	Manifest BackupManifest
	// KeepOffsets, set before Restore, has the new group start without the commands of Options.AfterRecovery.
	KeepOffsets bool
	// Copy, set before Restore, makes the new group part of a new cluster. Otherwise it replaces the original.
	Copy bool
	// From, set before Verify, skips the entries that an earlier reader of the same backup has verified. The source must
	// then be an io.Seeker.
	From *BackupPoint

	parts *archive.Reader
	group commitlog.UUID
	last  offset.Index    // the index of the entry that was read last
	end   offset.Physical // the end of that entry
}

// BackupPoint is how far a backup has been verified.
type BackupPoint struct {
	Last offset.Index
	End  offset.Physical
	Log  archive.Mark
}

// Point returns the point after the entry that the visitor of Verify is being shown.
func (b *BackupReader) Point() (BackupPoint, error) {
	mark, err := b.parts.Mark()
	return BackupPoint{b.last, b.end, mark}, err
}

// OpenBackup reads what a backup says of itself. Errors wrap ErrBackup, or are those of r.
func OpenBackup(r io.Reader) (*BackupReader, error) {
	b := &BackupReader{parts: archive.NewReader(r)}
	name, _, err := b.parts.Next()
	if err != nil || name != manifestPart {
		return nil, fmt.Errorf("%w: it does not begin with %s%s", ErrBackup, manifestPart, suffix(err))
	}
	content, err := io.ReadAll(io.LimitReader(b.parts, manifestMax))
	if err != nil {
		return nil, broken(err)
	}
	if err := b.understand(content); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBackup, err)
	}
	return b, nil
}

func suffix(err error) string {
	if err == nil {
		return ""
	}
	return ": " + err.Error()
}

// understand looks at the format first: a newer one may have other fields.
func (b *BackupReader) understand(content []byte) error {
	var head struct {
		Format  int
		Version string
	}
	m := &b.Manifest
	if err := json.Unmarshal(content, &head); err != nil {
		return fmt.Errorf("%s: %w", manifestPart, err)
	}
	if head.Format > backupFormat {
		return fmt.Errorf("it has format %d and was written by raftmq %s; this program knows format %d: use that release or a newer one", head.Format, head.Version, backupFormat)
	}
	if err := json.Unmarshal(content, m); err != nil {
		return fmt.Errorf("%s: %w", manifestPart, err)
	}
	uuid, err := hex.DecodeString(m.UUID)
	validIndexes := m.FirstIndex >= 1 && m.LastIndex >= m.FirstIndex
	validPositions := m.FirstPosition >= 0 && m.EndPosition > m.FirstPosition
	validGroup := err == nil && copy(b.group[:], uuid) == len(b.group)
	if !validGroup || m.Format < 1 || !validIndexes || !validPositions {
		return fmt.Errorf("%s: group %q, format %d, entries %d to %d", manifestPart, m.UUID, m.Format, m.FirstIndex, m.LastIndex)
	}
	return nil
}

// broken is an error of reading a part: of the archive, or of the source.
func broken(err error) error {
	isBadRecord := errors.Is(err, commitlog.ErrCorrupt) || errors.Is(err, commitlog.ErrLength) || errors.Is(err, commitlog.ErrMagic)
	if errors.Is(err, archive.ErrDamaged) || errors.Is(err, errImage) || isBadRecord {
		return fmt.Errorf("%w: %w", ErrBackup, err)
	}
	return err
}

// BackupVisitor is shown what a backup holds, in the order of the methods. An error ends the reading.
type BackupVisitor interface {
	// Image is the state after the entry at index, with which the log begins. It is not called if the log goes back to its
	// first entry.
	Image(index offset.Index, state io.Reader) error
	// Entry is the next entry of the log; at is the position of its data.
	Entry(at offset.Physical, e commitlog.Entry) error
}

// backupTaker is a BackupVisitor that wants the description of the image, too.
type backupTaker interface {
	image(m *imageMeta, state io.Reader) error
	entry(at offset.Physical, e commitlog.Entry) error
}

// Verify reads the backup to its end, checks every byte and shows v all of it.
func (b *BackupReader) Verify(v BackupVisitor) error { return b.read(visiting{v}) }

type visiting struct{ BackupVisitor }

func (v visiting) image(m *imageMeta, state io.Reader) error { return v.Image(m.index(), state) }

func (v visiting) entry(at offset.Physical, e commitlog.Entry) error { return v.Entry(at, e) }

// read hands all parts to t.
func (b *BackupReader) read(t backupTaker) error {
	next, size, err := b.parts.Next()
	if err == nil && next == imageMetaPart {
		if err = b.readImage(t, size); err == nil {
			next, _, err = b.parts.Next()
		}
	} else if err == nil && b.Manifest.FirstIndex > 1 {
		err = fmt.Errorf("%w: none is there, and the log begins with entry %d", errImage, b.Manifest.FirstIndex)
	}
	if err == nil && next != logPart {
		err = fmt.Errorf("%w: %q in the place of %q", archive.ErrDamaged, next, logPart)
	}
	if err == nil {
		err = b.readLog(t)
	}
	if err == nil {
		if next, _, err = b.parts.Next(); err == nil {
			err = fmt.Errorf("%w: %q is not expected", archive.ErrDamaged, next)
		}
	}
	if err == io.EOF {
		return nil
	}
	return broken(err)
}

func (b *BackupReader) readImage(t backupTaker, size int64) error {
	if size > commitlog.DataBytesMax+manifestMax {
		return fmt.Errorf("%w: %s of %d bytes", errImage, imageMetaPart, size)
	}
	meta, err := io.ReadAll(b.parts)
	if err != nil {
		return err
	}
	m, err := decodeImageMeta(meta)
	if err != nil {
		return err
	}
	if m.index() != b.Manifest.FirstIndex || m.position != b.Manifest.FirstPosition {
		return fmt.Errorf("%w: it is of entry %d, and the log begins with entry %d", errImage, m.index(), b.Manifest.FirstIndex)
	}
	name, size, err := b.parts.Next()
	if err != nil || name != imageStatePart || size != m.stateBytes {
		return fmt.Errorf("%w: %q of %d bytes in the place of %q of %d%s", archive.ErrDamaged, name, size, imageStatePart, m.stateBytes, suffix(err))
	}
	return t.image(m, b.parts)
}

func (b *BackupReader) readLog(t backupTaker) error {
	m := &b.Manifest
	b.last, b.end = m.FirstIndex-1, m.FirstPosition
	if p := b.From; p != nil {
		if err := b.parts.Resume(int64(p.End-m.FirstPosition), p.Log); err != nil {
			return err
		}
		b.last, b.end = p.Last, p.End
	}
	r := commitlog.NewCopyReader(b.parts, b.group, b.last+1, b.end)
	for {
		e, err := r.Next()
		if err == io.EOF {
			break
		}
		if err == nil {
			b.last, b.end = e.Index, r.Position()
			err = t.entry(b.end-offset.Physical(len(e.Data)), e)
		}
		if err != nil {
			return err
		}
	}
	if b.last != m.LastIndex || r.Position() != m.EndPosition {
		return fmt.Errorf("%w: the log ends with entry %d, not %d", archive.ErrDamaged, b.last, m.LastIndex)
	}
	return nil
}

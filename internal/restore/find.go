package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
)

var (
	// ErrNoBackup means that the store has no complete backup of the broker group or archive.
	ErrNoBackup = errors.New("no backup")
	// ErrAmbiguous means that the caller must choose one of several archives.
	ErrAmbiguous = errors.New("several archives")
)

// FindArchive returns the archive that has the backup of a broker group.
func FindArchive(ctx context.Context, store objectstore.Store, group string) (tier.Archive, error) {
	named, err := backup.Archives(ctx, store, group)
	if err != nil {
		return "", err
	}
	var found []backup.History
	for _, a := range named {
		histories, err := backup.Histories(ctx, store, a)
		if err != nil {
			return "", err
		}
		if len(histories) > 0 {
			found = append(found, histories[0])
		}
	}
	switch {
	case len(named) == 0:
		return "", fmt.Errorf("%w of broker group %s", ErrNoBackup, group)
	case len(found) == 0:
		return "", fmt.Errorf("%w of broker group %s is complete: %s has no manifest", ErrNoBackup, group, named[0])
	case len(found) == 1:
		return found[0].Archive, nil
	}
	var list strings.Builder
	for _, h := range found {
		fmt.Fprintf(&list, "\n  %s%s", h.Archive, describeNewest(ctx, h))
	}
	return "", &AmbiguousError{group, list.String()}
}

// AmbiguousError is ErrAmbiguous for the archives of one broker group.
type AmbiguousError struct{ Group, list string }

func (e *AmbiguousError) Error() string {
	return fmt.Sprintf("%v have a backup of a broker group named %s:%s", ErrAmbiguous, e.Group, e.list)
}

func (e *AmbiguousError) Unwrap() error { return ErrAmbiguous }

// describeNewest helps to tell archives apart. It returns "" if the newest manifest cannot be read.
func describeNewest(ctx context.Context, h backup.History) string {
	l, err := h.List(ctx)
	if err != nil || len(l.Snapshots) == 0 {
		return ""
	}
	m, err := h.Manifest(ctx, l.Snapshots[len(l.Snapshots)-1])
	if err != nil {
		return ""
	}
	return fmt.Sprintf("  %d entries, newest manifest written at %s", l.ChainAfter(m.Snapshot).Last, m.Created.Format(time.RFC3339))
}

// point is a state of the broker group that can be restored.
type point struct {
	history    backup.History
	listing    backup.Listing
	manifest   *backup.Manifest
	chain      backup.Chain
	isFallback bool // a newer point was usable, but lacked archived objects
}

// Restore is a restore that has found its restore point, and has written nothing yet.
type Restore struct {
	opts     Options
	point    point
	unusable map[string]bool // names of the manifests and chunks to leave out
	warnings []string
	inspect  func(*state.Replay) // if set, it gets the restored state, and nothing is kept or claimed
}

// Prepare selects the newest restore point of o.Archive up to o.At: the newest manifest of the newest owner that has
// one, and the chunks that follow its snapshot. An unusable object is a *backup.ObjectError.
func Prepare(ctx context.Context, o Options) (*Restore, error) {
	r := &Restore{opts: o, unusable: map[string]bool{}}
	return r, r.selectPoint(ctx)
}

// NameServers returns the addresses at which the broker group registered.
func (r *Restore) NameServers() []string { return r.point.manifest.NameServers }

// Members returns the Raft addresses of the broker group by node.
func (r *Restore) Members() map[string]string { return r.point.manifest.Members }

func (r *Restore) selectPoint(ctx context.Context) error {
	histories, err := backup.Histories(ctx, r.opts.Store, r.opts.Archive)
	if err != nil {
		return err
	}
	var oldest time.Time // the oldest of the points after Options.At
	for _, h := range histories {
		l, err := h.List(ctx)
		if err != nil {
			return err
		}
		l.Chunks = slices.DeleteFunc(l.Chunks, func(c backup.Chunk) bool { return r.unusable[h.ChunkName(c)] })
		for _, snapshot := range slices.Backward(l.Snapshots) {
			if r.unusable[h.ManifestName(snapshot)] {
				continue
			}
			m, err := h.Manifest(ctx, snapshot)
			if err == nil && !r.opts.At.IsZero() && usableFrom(m).After(r.opts.At) {
				oldest = usableFrom(m)
				continue
			}
			if err == nil {
				r.point = point{history: h, listing: l, manifest: m, chain: l.ChainAfter(snapshot)}
				err = r.checkPoint()
			}
			if err == nil || !r.skip(err, h.ManifestName(snapshot)) {
				return err
			}
		}
	}

	if len(r.warnings) > 0 {
		return fmt.Errorf("%w in archive %s is usable:\n  %s", ErrNoBackup, r.opts.Archive, strings.Join(r.warnings, "\n  "))
	}
	if !oldest.IsZero() {
		return fmt.Errorf("%w at %s in archive %s: the oldest is %s", ErrTooEarly, r.opts.At.UTC().Format(time.RFC3339), r.opts.Archive, oldest.Format(time.RFC3339))
	}
	return fmt.Errorf("%w in archive %s", ErrNoBackup, r.opts.Archive)
}

// checkPoint returns nil if the selected point can be restored, as far as its listing tells.
func (r *Restore) checkPoint() error {
	h := r.point.history
	l := r.point.listing
	m := r.point.manifest
	chain := r.point.chain
	switch {
	case m.Level > state.Level():
		return fmt.Errorf("the broker group was at feature level %d, but this binary supports only %d: use raftmq %s or a newer one", m.Level, state.Level(), m.Version)
	case chain.Last < m.Through:
		return h.MissingChunk(chain.Last+1, m.Through)
	case !r.opts.At.IsZero(): // only the replay shows whether the end of the chain matters
	case chain.Missing > 0:
		if err := h.MissingChunk(chain.Last+1, chain.Missing); !r.skip(err, err.Name) {
			return err
		}
	case l.Chunks[len(l.Chunks)-1].First > chain.Last:
		r.warn(fmt.Sprintf("there are chunks after entry %d, but their manifest was not written or is missing", chain.Last))
	}
	return nil
}

// skip reports whether the restore may go on after err, without the object called name.
func (r *Restore) skip(err error, name string) bool {
	var unusable *backup.ObjectError
	if !r.opts.SkipDamaged || !errors.As(err, &unusable) {
		return false
	}
	r.unusable[name] = true
	r.warn("skipped " + err.Error())
	return true
}

func (r *Restore) warn(text string) {
	if !slices.Contains(r.warnings, text) {
		r.warnings = append(r.warnings, text)
	}
}

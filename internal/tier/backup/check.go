package backup

import (
	"context"
	"errors"
	"slices"
)

// Damage is what keeps a restore from using the newest manifest of a listing.
type Damage struct {
	Objects  []*ObjectError
	Snapshot bool     // the manifest or a part of its snapshot is among them
	Corrupt  []string // the chunks and parts among them that exist, so that a listing takes them for intact
}

// Check examines the newest manifest of l, its snapshot and the chunks after it. If quick, it downloads only the
// manifest. The error is that of the store.
func (h History) Check(ctx context.Context, l Listing, quick bool) (d Damage, err error) {
	if len(l.Snapshots) == 0 {
		return d, nil
	}
	newest := slices.Max(l.Snapshots)
	m, err := h.Manifest(ctx, newest)
	if unusable, ok := errors.AsType[*ObjectError](err); ok {
		d.Objects, m = append(d.Objects, unusable), &Manifest{}
	} else if err != nil {
		return d, err
	}

	read := func(name string) error {
		if quick {
			return nil
		}
		_, err := get(ctx, h.Store, name)
		if unusable, ok := errors.AsType[*ObjectError](err); ok {
			d.Objects = append(d.Objects, unusable)
			d.Corrupt = append(d.Corrupt, name)
			err = nil
		}
		return err
	}
	parts, err := list(ctx, h.Store, h.Archive, snapshotsDir, h.dir(snapshotsDir))
	if err != nil {
		return d, err
	}
	for part := range m.Parts {
		if name := h.partName(m, part); !slices.ContainsFunc(parts, func(p listed) bool { return p.name == name }) {
			d.Objects = append(d.Objects, &ObjectError{name, errMissing})
		} else if err := read(name); err != nil {
			return d, err
		}
	}
	d.Snapshot = len(d.Objects) > 0

	for _, c := range l.Chunks {
		if c.Last <= newest {
			continue
		}
		if err := read(h.ChunkName(c)); err != nil {
			return d, err
		}
	}
	if chain := l.ChainAfter(newest); max(chain.Missing, m.Through) > chain.Last {
		d.Objects = append(d.Objects, h.MissingChunk(chain.Last+1, max(chain.Missing, m.Through)))
	}
	return d, nil
}

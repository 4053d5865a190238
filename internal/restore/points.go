package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/raftlog"
)

// ErrTooEarly means that a backup has no restore point at or before Options.At.
var ErrTooEarly = errors.New("no restore point")

// usableFrom returns a time by which all entries that a manifest needs were appended. Created is rounded down.
func usableFrom(m *backup.Manifest) time.Time { return m.Created.Add(time.Second) }

// Period is a range of times to which a broker group can be restored exactly. Any time between two periods gives the
// end of the earlier one.
type Period struct {
	From  time.Time `json:"from"`
	To    time.Time `json:"to"`
	Owner uint32    `json:"owner"`
}

// Periods returns the restore points of an archive, oldest first. It downloads the manifests and the last chunk of each
// period, and leaves out what it finds damaged.
func Periods(ctx context.Context, store objectstore.Store, a tier.Archive) (all []Period, err error) {
	histories, err := backup.Histories(ctx, store, a)
	if err != nil {
		return nil, err
	}
	for _, h := range slices.Backward(histories) {
		l, err := h.List(ctx)
		if err != nil {
			return nil, err
		}

		var covered backup.Chain
		for _, snapshot := range l.Snapshots {
			if snapshot < covered.Last {
				continue
			}
			m, err := h.Manifest(ctx, snapshot)
			if isUnusable(err) {
				continue
			} else if err != nil {
				return nil, err
			}
			chain, end, err := readableEnd(ctx, h, l.ChainAfter(snapshot))
			if err != nil {
				return nil, err
			}
			if from := usableFrom(m); chain.Last >= m.Through {
				all, covered = append(all, Period{from, slices.MaxFunc([]time.Time{from, end}, time.Time.Compare), h.Owner}), chain
			}
		}
	}
	return all, nil
}

func isUnusable(err error) bool {
	_, ok := errors.AsType[*backup.ObjectError](err)
	return ok
}

// readableEnd cuts unusable chunks off the end of a chain, and returns the first whole second after its last entry.
func readableEnd(ctx context.Context, h backup.History, chain backup.Chain) (_ backup.Chain, end time.Time, err error) {
	for i, c := range slices.Backward(chain.Chunks) {
		err := h.ReadChunk(ctx, c, func(src io.Reader) (err error) {
			end, err = raftlog.LogCopyEnd(src)
			return err
		})
		if !isUnusable(err) {
			return backup.Chain{Chunks: chain.Chunks[:i+1], Last: c.Last}, end.UTC().Truncate(time.Second).Add(time.Second), err
		}
	}
	return backup.Chain{}, end, nil
}

// endsEarly judges a chain that ends before Options.At, with an entry of the given time.
func (r *Restore) endsEarly(last time.Time) error {
	if h, chain := r.point.history, r.point.chain; chain.Missing > 0 {
		if err := h.MissingChunk(chain.Last+1, chain.Missing); !r.skip(err, err.Name) {
			return err
		}
	}
	if r.opts.At.Sub(last) > time.Second {
		r.warn(fmt.Sprintf("the backup has no changes between %s and %s", last.UTC().Format(time.RFC3339), r.opts.At.UTC().Format(time.RFC3339)))
	}
	return nil
}

// clusterAt returns c with the broker groups that it had at o.At. The catalog's backup may end before that time, so the
// manifest adds those that were running by then.
func clusterAt(ctx context.Context, o Options, c backup.Cluster, catalog string) (backup.Cluster, error) {
	o.Archive = c.Current[catalog].Archive
	then, err := clusterInCatalog(ctx, o, catalog)
	for _, group := range slices.Sorted(maps.Keys(c.Current)) {
		isMember := slices.Contains(c.Groups, group) || c.Retired[group].After(o.At)
		if isMember && !c.Current[group].Since.After(o.At) && !slices.Contains(then.Groups, group) {
			then.Groups = append(then.Groups, group)
		}
	}
	c.Groups, c.Retired = then.Groups, then.Retired
	return c, err
}

package restore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/tier/backup"
	"github.com/raftmq/raftmq/raftlog"
)

// ErrSeveralClusters means that the caller must set Selection.Cluster. It comes with ErrAmbiguous.
var ErrSeveralClusters = errors.New("several clusters")

// Selection says what to restore of a cluster.
type Selection struct {
	Cluster     string    `json:"cluster,omitempty"` // its id, if several have written to the store
	Without     []string  `json:"without,omitempty"` // broker groups to leave out
	SkipDamaged bool      `json:"skip_damaged,omitempty"`
	At          time.Time `json:"at,omitzero"` // see Options
}

// Source is the archive from which a broker group is restored.
type Source struct {
	Group   string       `json:"group"`
	Archive tier.Archive `json:"archive"`
}

// MissingError names the broker groups that have no complete backup. It wraps ErrNoBackup.
type MissingError struct{ Groups []string }

func (e *MissingError) Error() string {
	return fmt.Sprintf("%v of broker group %s", ErrNoBackup, strings.Join(e.Groups, ", "))
}

func (e *MissingError) Unwrap() error { return ErrNoBackup }

// FindGroups returns a source for every broker group of a cluster that is not retired: first the listed ones, which
// begin with the catalog group, and then those that only the store knows. If the store has no manifest, it reads the
// catalog from its backup, and uses the directory of scratch for that.
func FindGroups(ctx context.Context, store objectstore.Store, s Selection, listed []string, scratch raftlog.Options) ([]Source, error) {
	c, err := FindCluster(ctx, store, s.Cluster, listed[0])
	if err == nil && (c.ID == "" || !s.At.IsZero()) && !slices.Contains(s.Without, listed[0]) {
		c, err = clusterAt(ctx, Options{Store: store, Member: scratch, SkipDamaged: s.SkipDamaged, At: s.At}, c, listed[0])
	}
	if err != nil {
		return nil, err
	}

	groups := slices.Concat(listed, slices.DeleteFunc(slices.Clone(c.Groups), func(name string) bool { return slices.Contains(listed, name) }))
	for _, name := range s.Without {
		if !slices.Contains(groups, name) {
			return nil, fmt.Errorf("cannot leave out broker group %q: the cluster has %s", name, strings.Join(groups, ", "))
		}
	}

	var sources []Source
	var missing []string
	for i, name := range groups {
		if _, retired := c.Retired[name]; (retired && i > 0) || slices.Contains(s.Without, name) {
			continue
		}
		archive, err := ArchiveOf(ctx, store, c, name)
		if errors.Is(err, ErrNoBackup) {
			missing = append(missing, name)
		} else if err != nil {
			return nil, err
		}
		sources = append(sources, Source{name, archive})
	}
	if len(missing) > 0 {
		return nil, &MissingError{missing}
	}
	return sources, nil
}

// FindCluster returns the cluster of the manifest that has an id or, if that is "", a broker group. The result is zero
// if the manifest does not know the broker group.
func FindCluster(ctx context.Context, store objectstore.Store, id, group string) (backup.Cluster, error) {
	entries, err := backup.ReadEntries(ctx, store)
	if err != nil {
		return backup.Cluster{}, err
	}
	all := backup.Clusters(entries)
	found := slices.DeleteFunc(slices.Clone(all), func(c backup.Cluster) bool {
		return id != string(c.ID) && (id != "" || !slices.Contains(c.Groups, group))
	})
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		return backup.Cluster{}, fmt.Errorf("%w, of %w, have a broker group named %s:%s", ErrAmbiguous, ErrSeveralClusters, group, describeClusters(found))
	case id != "":
		return backup.Cluster{}, fmt.Errorf("%w of cluster %q%s", ErrNoBackup, id, describeClusters(all))
	}
	return backup.Cluster{}, nil
}

func describeClusters(all []backup.Cluster) string {
	var list strings.Builder
	for _, c := range all {
		fmt.Fprintf(&list, "\n  cluster %s, last alive at %s:", c.ID, c.Alive.Format(time.RFC3339))
		for _, group := range slices.Sorted(maps.Keys(c.Current)) {
			fmt.Fprint(&list, " ", c.Current[group].Archive)
		}
	}
	return list.String()
}

// ArchiveOf is FindArchive, but lets the manifest of a cluster choose among the archives of a broker group.
func ArchiveOf(ctx context.Context, store objectstore.Store, c backup.Cluster, group string) (tier.Archive, error) {
	e, ok := c.Current[group]
	if !ok {
		return FindArchive(ctx, store, group)
	}
	histories, err := backup.Histories(ctx, store, e.Archive)
	if err == nil && len(histories) == 0 {
		err = &MissingError{[]string{group}}
	}
	return e.Archive, err
}

// clusterInCatalog replays the backup of the catalog group to learn the broker groups. It leaves no file behind.
func clusterInCatalog(ctx context.Context, o Options, catalog string) (c backup.Cluster, err error) {
	if o.Archive == "" {
		o.Archive, err = FindArchive(ctx, o.Store, catalog)
	}
	if errors.Is(err, ErrNoBackup) {
		return c, nil // the caller names all that are missing
	} else if err != nil {
		return c, err
	}
	r, err := Prepare(ctx, o)
	if err != nil {
		return c, err
	}
	c.Retired = map[string]time.Time{}
	r.inspect = func(replay *state.Replay) {
		for _, record := range replay.CatalogRecords("brokerGroup") {
			var group struct{ State string }
			if json.Unmarshal([]byte(record.Value), &group) == nil && group.State == "retired" {
				c.Retired[record.Name] = r.point.manifest.Created
			} else {
				c.Groups = append(c.Groups, record.Name)
			}
		}
	}
	_, err = r.Run(ctx)
	slices.Sort(c.Groups)
	return c, err
}

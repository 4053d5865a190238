package backup

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/internal/identity"
	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/internal/tier"
	"github.com/raftmq/raftmq/internal/wait"
)

// The cluster manifest has one entry for each archive. Only the leader that owns the archive writes it, so the broker
// groups need no coordination, and each shows its own sign of life.

const (
	entriesDir = "_cluster/"

	// HeartbeatInterval is the longest pause between two writes of an entry.
	HeartbeatInterval = 5 * time.Second
	// SilenceTime is for how long an entry must stay the same before its broker group counts as stopped. It allows for
	// a fail-over or a failed write.
	SilenceTime = 12 * time.Second
	// clockSkewMax is how far clocks may differ. S3 refuses the requests of a machine that is further off.
	clockSkewMax = 15 * time.Minute
)

// Entry is what the leader of a broker group says about itself and its cluster.
type Entry struct {
	Cluster identity.ClusterID   `json:"cluster,omitempty"` // empty below feature level 13
	Catalog string               `json:"catalog"`           // the broker group that holds the catalog
	Groups  []string             `json:"groups"`            // all that the catalog lists, also the retired ones
	Retired map[string]time.Time `json:"retired,omitempty"` // when each retirement was first recorded

	Group      string       `json:"group"`
	Archive    tier.Archive `json:"archive"`
	Owner      uint32       `json:"owner"`
	Lineage    string       `json:"lineage"`
	Archived   offset.Index `json:"archived"`            // the snapshot point at which the archive ends
	Since      time.Time    `json:"since"`               // the time of the archive's first entry
	Alive      time.Time    `json:"alive"`               // the time of this one
	Restorable time.Time    `json:"restorable,omitzero"` // a restore has all that was acknowledged before

	Writer  string    `json:"writer"`        // random, for one term of one leader
	Saw     string    `json:"saw,omitempty"` // the last other Writer whose entry it has read
	Started time.Time `json:"started"`       // when its member started
}

// IsRecent reports whether the writer of e, which may be nil, can still be running as far as clocks tell.
func (e *Entry) IsRecent() bool { return e != nil && time.Since(e.Alive) < clockSkewMax }

// EntryName names the entry of an archive.
func EntryName(a tier.Archive) string { return entriesDir + string(a) }

// PutEntry replaces the entry of an archive.
func PutEntry(ctx context.Context, s objectstore.Store, e *Entry) error {
	payload, _ := json.Marshal(e) // plain structs always encode
	return put(ctx, s, EntryName(e.Archive), payload)
}

// ReadEntry returns the entry of an archive, or nil if that is missing or damaged. A running leader replaces such an
// entry, and a restore can do without it.
func ReadEntry(ctx context.Context, s objectstore.Store, a tier.Archive) (*Entry, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	payload, err := get(ctx, s, EntryName(a))
	var unusable *ObjectError
	if err != nil && !errors.As(err, &unusable) {
		return nil, err
	}
	if e := new(Entry); json.Unmarshal(payload, e) == nil && e.Archive == a {
		return e, nil
	}
	return nil, nil
}

// ReadEntries returns the whole manifest. Releases before 0.8 wrote none.
func ReadEntries(ctx context.Context, s objectstore.Store) (all []Entry, err error) {
	for object, err := range s.List(ctx, entriesDir) {
		if err != nil {
			return nil, err
		}
		e, err := ReadEntry(ctx, s, tier.Archive(strings.TrimPrefix(object.Name, entriesDir)))
		if err != nil {
			return nil, err
		}
		if e != nil {
			all = append(all, *e)
		}
	}
	return all, nil
}

// SignOfLife watches the entries of some archives for up to SilenceTime, and returns the first that is written
// meanwhile, or nil. It does not wait if none is recent.
func SignOfLife(ctx context.Context, s objectstore.Store, archives ...tier.Archive) (*Entry, error) {
	var watched []*Entry
	for _, a := range archives {
		e, err := ReadEntry(ctx, s, a)
		if err != nil {
			return nil, err
		}
		if e.IsRecent() {
			watched = append(watched, e)
		}
	}
	for began := time.Now(); len(watched) > 0 && time.Since(began) < SilenceTime && wait.Sleep(ctx, time.Second); {
		for _, old := range watched {
			if e, err := ReadEntry(ctx, s, old.Archive); err != nil || (e != nil && !e.Alive.Equal(old.Alive)) {
				return e, err
			}
		}
	}
	return nil, ctx.Err()
}

// Cluster is what the entries of one cluster say together.
type Cluster struct {
	ID      identity.ClusterID
	Groups  []string // sorted, without the retired ones
	Retired map[string]time.Time
	Current map[string]Entry // by broker group; one that has not written yet has none
	Alive   time.Time        // the last sign of life
}

// Clusters returns the clusters that have written entries, oldest first. Entries without a cluster id belong to none.
func Clusters(entries []Entry) (all []Cluster) {
	current := map[identity.ClusterID]map[string]Entry{}
	for _, e := range slices.SortedFunc(slices.Values(entries), compareHistories) {
		if current[e.Cluster] == nil {
			current[e.Cluster] = map[string]Entry{}
		}
		current[e.Cluster][e.Group] = e
	}
	delete(current, "")
	for _, id := range slices.Sorted(maps.Keys(current)) {
		all = append(all, clusterOf(id, current[id]))
	}
	return all
}

// compareHistories orders the entries of a broker group that has had several archives.
func compareHistories(a, b Entry) int {
	return cmp.Or(cmp.Compare(identity.ParseLineage(a.Lineage).Generation(), identity.ParseLineage(b.Lineage).Generation()), a.Alive.Compare(b.Alive))
}

// clusterOf believes the entries that were still being written at the end. An older one may be from before a restore
// that has undone the addition or the retirement of a broker group.
func clusterOf(id identity.ClusterID, current map[string]Entry) Cluster {
	c := Cluster{ID: id, Current: current, Retired: map[string]time.Time{}}
	c.Alive = slices.MaxFunc(slices.Collect(maps.Values(current)), func(a, b Entry) int { return a.Alive.Compare(b.Alive) }).Alive
	for _, name := range slices.Sorted(maps.Keys(current)) {
		if e := current[name]; c.Alive.Sub(e.Alive) <= SilenceTime {
			c.Groups = append(append(c.Groups, e.Groups...), name)
			maps.Copy(c.Retired, e.Retired)
			delete(c.Retired, e.Catalog) // it keeps running for the catalog
		}
	}
	slices.Sort(c.Groups)
	c.Groups = slices.DeleteFunc(slices.Compact(c.Groups), func(name string) bool { return !c.Retired[name].IsZero() })
	return c
}

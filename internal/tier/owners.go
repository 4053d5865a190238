package tier

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/raftmq/raftmq/internal/objectstore"
)

// A restore or a recovery starts a second history of a broker group, and both histories name the same objects. Only one
// of them may write and delete: the one that created the highest object owners/N. Owners are numbered from 1 without
// gaps and are never deleted. Each contains the lineage of its history.

var (
	// ErrFenced means that another history of the broker group owns the archive.
	ErrFenced = errors.New("another copy of the broker group owns the archive")
	// ErrNoArchive means that the object store answers but does not have the archive.
	ErrNoArchive = errors.New("the archive is not in the configured bucket and prefix; were they changed?")
)

func (a Archive) ownersPrefix() string { return string(a) + "/owners/" }

// OwnerName names the object with which a history has claimed an owner number.
func (a Archive) OwnerName(owner uint32) string {
	return fmt.Sprintf("%s%010d", a.ownersPrefix(), owner)
}

// Create makes the history with the given lineage owner 1 of a new archive. It may be repeated.
func Create(ctx context.Context, store objectstore.Store, a Archive, lineage string) error {
	if err := store.PutIfAbsent(ctx, a.OwnerName(1), []byte(lineage)); !errors.Is(err, objectstore.ErrExists) {
		return err
	}
	return CheckOwner(ctx, store, a, 1, lineage)
}

// CheckOwner returns nil if the history with the given lineage has claimed owner, and nobody a higher number. Call it
// before each round of writes and before each deletion, with the member's own lineage. Its errors are ErrFenced,
// ErrNoArchive and those of the store.
func CheckOwner(ctx context.Context, store objectstore.Store, a Archive, owner uint32, lineage string) error {
	claimant, err := store.Get(ctx, a.OwnerName(owner), 0, objectstore.ToEnd)
	switch {
	case errors.Is(err, objectstore.ErrNotFound):
		return fmt.Errorf("object %s is missing: %w", a.OwnerName(owner), ErrNoArchive)
	case errors.Is(err, objectstore.ErrUnreadable): // a claim never changes, and the caller knows its number from having made it
	case err != nil:
		return err
	case string(claimant) != lineage:
		return fmt.Errorf("%w: see object %s", ErrFenced, a.OwnerName(owner))
	}
	switch _, err := store.Get(ctx, a.OwnerName(owner+1), 0, objectstore.ToEnd); {
	case objectstore.Exists(err):
		return fmt.Errorf("%w: see object %s", ErrFenced, a.OwnerName(owner+1))
	case !errors.Is(err, objectstore.ErrNotFound):
		return err
	}
	return nil
}

// Claim makes the history with the given lineage the owner of an archive, and returns its number, which is above after.
// If the history has claimed such a number before, Claim returns that one, even if it was superseded since. So a
// repeated call never takes the archive back from a later owner.
func Claim(ctx context.Context, store objectstore.Store, a Archive, after uint32, lineage string) (uint32, error) {
	if _, err := store.Get(ctx, a.OwnerName(max(after, 1)), 0, objectstore.ToEnd); errors.Is(err, objectstore.ErrNotFound) {
		return 0, fmt.Errorf("object %s is missing: %w", a.OwnerName(max(after, 1)), ErrNoArchive)
	} else if !objectstore.Exists(err) {
		return 0, err
	}
	for owner := after + 1; ; owner++ {
		if err := store.PutIfAbsent(ctx, a.OwnerName(owner), []byte(lineage)); !errors.Is(err, objectstore.ErrExists) {
			return owner, err
		}
		if claimant, err := store.Get(ctx, a.OwnerName(owner), 0, objectstore.ToEnd); err != nil || string(claimant) == lineage {
			return owner, err
		}
	}
}

// LastOwner returns the highest owner number of an archive, or 0 if the store does not have the archive.
func LastOwner(ctx context.Context, store objectstore.Store, a Archive) (last uint32, err error) {
	for object, err := range store.List(ctx, a.ownersPrefix()) {
		if err != nil {
			return 0, err
		}
		if n, err := strconv.ParseUint(strings.TrimPrefix(object.Name, a.ownersPrefix()), 10, 32); err == nil {
			last = max(last, uint32(n))
		}
	}
	return last, nil
}

// Claimants returns the lineages of the owners above after, in order.
func Claimants(ctx context.Context, store objectstore.Store, a Archive, after uint32) (lineages []string, _ error) {
	for next := after + 1; ; next++ {
		lineage, err := store.Get(ctx, a.OwnerName(next), 0, objectstore.ToEnd)
		if errors.Is(err, objectstore.ErrNotFound) {
			return lineages, nil
		} else if err != nil {
			return nil, err
		}
		lineages = append(lineages, string(lineage))
	}
}

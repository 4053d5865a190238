package objectstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
)

// Probe checks that a store can list, write, overwrite, read and delete, and that it refuses a second conditional
// write. It uses a small temporary object whose name is name with a random suffix, so concurrent probes may share a
// name. The error wraps ErrMisconfigured if waiting will not help.
func Probe(ctx context.Context, store Store, name string) error {
	name += "-" + rand.Text()
	// A listing comes first, because some stores create a missing bucket on a write.
	if _, err := isListed(ctx, store, name); err != nil {
		return fmt.Errorf("cannot list objects: %w", err)
	}
	// Without this check, every probe of a store that forbids deletion would leave an object.
	if err := store.Delete(ctx, name); err != nil {
		return fmt.Errorf("cannot delete objects: %w", err)
	}
	err := probeObject(ctx, store, name)
	if deleteErr := store.Delete(ctx, name); err == nil && deleteErr != nil {
		err = fmt.Errorf("cannot delete objects: %w", deleteErr)
	}
	if err != nil {
		return err
	}
	// Fencing relies on the answer for a missing object.
	switch _, err := store.Get(ctx, name, 0, ToEnd); {
	case err == nil:
		return fmt.Errorf("%w: it still returns object %s, which has just been deleted; use a store with strong consistency", ErrMisconfigured, name)
	case !errors.Is(err, ErrNotFound):
		return fmt.Errorf("cannot tell that an object is missing: %w", err)
	}
	return nil
}

// probeObject writes and reads an object that does not exist yet.
func probeObject(ctx context.Context, store Store, name string) error {
	const content = "raftmq probe"
	// The name is new, so ErrExists means that a response was lost and the write was repeated.
	if err := store.PutIfAbsent(ctx, name, []byte(content)); err != nil && !errors.Is(err, ErrExists) {
		return fmt.Errorf("cannot write objects: %w", err)
	}
	switch err := store.PutIfAbsent(ctx, name, []byte("overwritten")); {
	case err == nil:
		return fmt.Errorf("%w: it ignores conditional writes, which keep two clusters from owning one archive; set tier.provider, use a bucket that never had versioning (OSS, COS), or upgrade the store", ErrMisconfigured)
	case !errors.Is(err, ErrExists):
		return fmt.Errorf("cannot write objects: %w", err)
	}

	switch got, err := store.Get(ctx, name, 2, 6); {
	case err != nil:
		return fmt.Errorf("cannot read objects: %w", err)
	case string(got) != content[2:8]:
		return fmt.Errorf("%w: it returned %q instead of %q for a part of object %s", ErrMisconfigured, got, content[2:8], name)
	}
	if err := store.Put(ctx, name, []byte("replaced")); err != nil {
		return fmt.Errorf("cannot overwrite objects: %w", err)
	}
	switch got, err := store.Get(ctx, name, 0, ToEnd); {
	case err != nil:
		return fmt.Errorf("cannot read objects: %w", err)
	case string(got) != "replaced":
		return fmt.Errorf("%w: it returned old content for object %s; use a store with strong consistency", ErrMisconfigured, name)
	}
	switch listed, err := isListed(ctx, store, name); {
	case err != nil:
		return fmt.Errorf("cannot list objects: %w", err)
	case !listed:
		return fmt.Errorf("%w: its listing lacks object %s, which has just been written; use a store with strong consistency", ErrMisconfigured, name)
	}
	return nil
}

func isListed(ctx context.Context, store Store, name string) (bool, error) {
	for object, err := range store.List(ctx, name) {
		if err != nil || object.Name == name {
			return err == nil, err
		}
	}
	return false, nil
}

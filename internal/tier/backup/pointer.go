package backup

import (
	"context"
	"strings"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/tier"
)

// A pointer is an object without payload, named GROUP/backups/ARCHIVE. With pointers, a restore finds the archives of a
// broker group without listing their objects, also if the broker group had another name when it began its archive.

func pointersDir(group string) string { return group + "/backups/" }

// PointerName names the pointer from a broker group to an archive.
func PointerName(group string, a tier.Archive) string { return pointersDir(group) + string(a) }

// PutPointer records that the broker group backs itself up into the archive of h.
func (h History) PutPointer(ctx context.Context, group string) error {
	return put(ctx, h.Store, PointerName(group, h.Archive), nil)
}

// Archives returns the archives into which a broker group of this name has written a backup.
func Archives(ctx context.Context, s objectstore.Store, group string) (all []tier.Archive, err error) {
	for object, err := range s.List(ctx, pointersDir(group)) {
		if err != nil {
			return nil, err
		}
		all = append(all, tier.Archive(strings.TrimPrefix(object.Name, pointersDir(group))))
	}
	return all, nil
}

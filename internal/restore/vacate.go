package restore

import (
	"path"

	"github.com/raftmq/raftmq/internal/vfs"
	"github.com/raftmq/raftmq/raftlog"
)

// IsUnused reports whether dir is the directory of a member that has only ever waited for its broker group.
func IsUnused(fsys vfs.FS, dir string) bool {
	_, missing := fsys.Stat(path.Join(dir, "meta"))
	lineage, err := raftlog.StoredLineage(fsys, dir)
	segments, _ := fsys.List(path.Join(dir, "commitlog")) // it does not exist yet
	return missing == nil && err == nil && lineage == "" && len(segments) == 0
}

// Vacate makes room for a restore by deleting dir if it IsUnused. It returns vfs.ErrLocked while the member runs.
func Vacate(fsys vfs.FS, dir string) error {
	trash := dir + ".unused" // no broker group has a dot in its name
	if err := fsys.RemoveAll(trash); err != nil || !IsUnused(fsys, dir) {
		return err
	}
	if err := raftlog.SetAside(fsys, dir, trash); err != nil {
		return err
	}
	return fsys.RemoveAll(trash)
}

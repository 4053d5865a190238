package vfs

import "path"

// Discard removes a file or a directory that nobody needs any more, if it is there. A file system that copies on write
// may have no room to remove a file when it is full (btrfs, ZFS). Then the file is cut first, which gives room, unless
// it has another name or is open. After an error for which IsFull holds some of it is still there.
func Discard(fsys FS, name string) error {
	err := fsys.RemoveAll(name)
	if !IsFull(err) {
		return err
	}
	empty(fsys, name)
	return fsys.RemoveAll(name)
}

// empty cuts the files in a directory, or the one of that name, as far as it can.
func empty(fsys FS, name string) {
	if names, err := fsys.List(name); err == nil {
		for _, n := range names {
			empty(fsys, path.Join(name, n))
		}
		return
	}
	f, err := fsys.OpenReadWrite(name)
	if err != nil {
		return
	}
	if f.Alone() {
		_ = f.Truncate(0)
	}
	_ = f.Close()
}

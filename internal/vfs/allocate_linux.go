package vfs

import "golang.org/x/sys/unix"

// allocate gives a file the space that it lacks. What it has is not asked for again: XFS refuses a call unless as much
// is free as it names, and a full disk would refuse what is held.
func allocate(fd int, size int64) error {
	var st unix.Stat_t
	if err := unix.Fstat(fd, &st); err != nil {
		return err
	}
	from := int64(0)
	if noHoles := st.Blocks*512 >= st.Size; noHoles {
		from = min(st.Size, size)
	}
	if from > 0 {
		if err := unshare(fd, from); err != nil {
			return err
		}
	}
	if from == size {
		return nil
	}
	return unix.Fallocate(fd, 0, from, size-from)
}

// unshare gives the first size bytes of a file blocks of their own, if it shares some with a copy (cp --reflink):
// writing to those takes space. The kernel does not say without a good deal of asking whether it does, so that this
// waits until there is room for all of them.
func unshare(fd int, size int64) error {
	var st unix.Statfs_t
	if err := unix.Fstatfs(fd, &st); err != nil {
		return err
	}
	if _, available := space(&st); available <= size {
		return nil
	}
	err := unix.Fallocate(fd, unix.FALLOC_FL_UNSHARE_RANGE, 0, size)
	if err == unix.EOPNOTSUPP { // nothing can be shared there, or each write takes new space anyway (btrfs)
		return nil
	}
	return err
}

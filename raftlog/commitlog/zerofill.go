package commitlog

// appendsPerZeroFill is how many appends must fit into the zeros of zeroAhead, so that they save more time than they
// take to write.
const appendsPerZeroFill = 8

// zeroPieceBytes is the most zeros of one write. Linux may cache a whole write as one unit (a large folio), and then
// does the work for all of that unit at each small append to it, and charges all of it to the process as written.
const zeroPieceBytes = 32 << 10

// recentAppends holds the sizes of the latest appends in bytes, newest first.
type recentAppends [appendsPerZeroFill]int64

// add records an append, and returns the total size of the latest appends including it.
func (r *recentAppends) add(size int64) (total int64) {
	copy(r[1:], r[:])
	r[0] = size
	for _, s := range r {
		total += s
	}
	return total
}

// zeroAhead writes zeros over the space of a small append, which ends at the file offset need, and of the appends that
// will follow it.
//
// The first write to preallocated space changes file system metadata, which the fsync has to make durable too. With
// zeros written ahead, this happens once for many appends, but the disk writes every byte twice. So zeros are written
// only if they would also have covered the latest appends: under load, a small append is usually followed by large
// ones.
func (l *Log) zeroAhead(need int64) error {
	seg, fillBytes := l.w.active, int64(len(l.w.zeros))
	from := seg.fileOffset(l.next.position)
	size := need - from
	recentBytes := l.w.recent.add(size)
	if need <= seg.written || size > fillBytes/appendsPerZeroFill || recentBytes > fillBytes {
		return nil
	}
	to := min(from+fillBytes, seg.allocated)
	for at := from; at < to; {
		end := min(at-at%zeroPieceBytes+zeroPieceBytes, to) // the units are aligned
		if err := l.writeAt(l.w.zeros[:end-at], at); err != nil {
			return fullError(err)
		}
		at = end
	}
	seg.written = to
	return nil
}

package retention

import (
	"slices"

	"github.com/raftmq/raftmq/broker/internal/ingest"
	"github.com/raftmq/raftmq/consumequeue"
	"github.com/raftmq/raftmq/internal/offset"
)

// Sends go on while less than a third of the disk must be kept (design D45). A queue is kept from its first unread
// message on, so that promise never requires the copy of a message which a third of the disk follows in its own queue.
// Sends leave no room for such copies, which are therefore made only while the room is there anyway.

// promised returns l for counting only the copies that the promise may require.
func (l Limits) promised(v *LogView) Limits {
	if len(v.disks) > 0 && v.archive == nil {
		d := v.disks[0]
		l.backlogMax = (d.capacity(int64(v.next-v.first)) + d.promised - d.reserve) / 3
	}
	return l
}

// shorten limits the backlog of each queue to its last bytesMax, and returns how many messages that leaves out. If in
// doubt, it leaves a backlog as it is.
func (t *Cleaner) shorten(unread map[consumequeue.Key]offset.Queue, bytesMax int64) (leftOut int64) {
	var units []consumequeue.Unit
	for k, first := range unread {
		origin := t.state.Origin(k)
		end := t.state.Range(k).Max - origin
		if units, _ = t.state.Units(units[:0], k, first+origin, 1); len(units) == 0 || int64(end-first)*int64(units[0].Size) < bytesMax {
			continue
		}
		from, size := end, int64(0)
		for from > first && size < bytesMax && end-from < carriedMax {
			n := min(from-first, ingest.UnitsPerRead, carriedMax-(end-from))
			if units, _ = t.state.Units(units[:0], k, from-n+origin, int(n)); len(units) < int(n) {
				from = first
				break
			}
			for _, u := range slices.Backward(units) {
				if size < bytesMax {
					from, size = from-1, size+int64(u.Size)
				}
			}
		}
		unread[k], leftOut = from, leftOut+int64(from-first)
	}
	return leftOut
}

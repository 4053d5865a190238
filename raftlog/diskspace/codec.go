package diskspace

import (
	"encoding/binary"
	"slices"

	"github.com/raftmq/raftmq/internal/offset"
)

// Reports and notes are sequences of big-endian i64, see docs/format/member.md. Decoders ignore fields that follow
// those they know.

// otherLogsMax keeps a report within a small frame.
const otherLogsMax = 400

// Note is what a leader tells a follower about disk space in each heartbeat.
type Note struct {
	Retained    offset.Index    // a committed entry has removed the log before this snapshot point
	First       offset.Physical // the position of that snapshot point
	SetAside    int64           // see Report.Room
	Dispensable bool            // the group commits without this follower
	Copies      int64           // the part of SetAside without which the disk counts as full; see Needs
	LongCopy    int64           // see Needs
	KeepsUnread bool            // see Needs
}

// Encode returns the bytes of n.
func (n Note) Encode() []byte {
	return appendFields(nil, int64(n.Retained), int64(n.First), n.SetAside, number(n.Dispensable), n.Copies, n.LongCopy,
		number(n.KeepsUnread))
}

// DecodeNote is the inverse of Note.Encode. ok is false if b is too short.
func DecodeNote(b []byte) (n Note, ok bool) {
	f := fields(b)
	if len(f) < 4 {
		return Note{}, false
	}
	return Note{
		Retained:    offset.Index(f[0]),
		First:       offset.Physical(f[1]),
		SetAside:    f[2],
		Dispensable: f[3] != 0,
		Copies:      optional(f, 4),
		LongCopy:    optional(f, 5),
		KeepsUnread: optional(f, 6) != 0,
	}, true
}

// Encode returns the bytes of r.
func (r Report) Encode() []byte {
	others := r.OtherLogs[:min(len(r.OtherLogs), otherLogsMax)]
	b := appendFields(nil, int64(r.Oldest), int64(r.First), int64(r.End), r.Preallocated, r.Free, r.Freeing, r.Promised, r.Reserve,
		number(r.Full), r.SinceFull, int64(len(others)))
	return appendFields(appendFields(b, others...), r.LargestSegment, r.LongCopy, number(r.OthersMayDelete))
}

// DecodeReport is the inverse of Report.Encode. ok is false if b is too short.
func DecodeReport(b []byte) (r Report, ok bool) {
	const fixed = 11
	f := fields(b)
	if len(f) < fixed || uint64(f[fixed-1]) > uint64(len(f)-fixed) {
		return Report{}, false
	}
	return Report{
		Oldest:          offset.Physical(f[0]),
		First:           offset.Physical(f[1]),
		End:             offset.Physical(f[2]),
		Preallocated:    f[3],
		Free:            f[4],
		Freeing:         f[5],
		Promised:        f[6],
		Reserve:         f[7],
		Full:            f[8] != 0,
		SinceFull:       f[9],
		OtherLogs:       f[fixed : fixed+f[fixed-1]],
		LargestSegment:  optional(f, fixed+int(f[fixed-1])),
		LongCopy:        optional(f, fixed+int(f[fixed-1])+1),
		OthersMayDelete: optional(f, fixed+int(f[fixed-1])+2) != 0,
	}, true
}

func appendFields(b []byte, values ...int64) []byte {
	b = slices.Grow(b, 8*len(values))
	for _, v := range values {
		b = binary.BigEndian.AppendUint64(b, uint64(v))
	}
	return b
}

func fields(b []byte) []int64 {
	values := make([]int64, len(b)/8)
	for i := range values {
		values[i] = int64(binary.BigEndian.Uint64(b[8*i:]))
	}
	return values
}

// optional returns a field that earlier releases do not send, or 0.
func optional(f []int64, i int) int64 {
	if i < len(f) {
		return f[i]
	}
	return 0
}

func number(b bool) int64 {
	if b {
		return 1
	}
	return 0
}

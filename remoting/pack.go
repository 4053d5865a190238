package remoting

import (
	"encoding/binary"
	"strings"
	"sync"

	"github.com/raftmq/raftmq/remoting/protocol"
)

// fieldRoom is inline storage for the Ext fields of most requests.
type fieldRoom [16]protocol.Field

// fieldRooms are those of requests that are packed.
var fieldRooms = sync.Pool{New: func() any { return &fieldRoom{} }}

// Pack makes a request small that waits for long, and lets go of the header that its strings share: thousands may wait.
// Ext is empty until Unpack.
func (r *Request) Pack() {
	var room [512]byte
	text := room[:0]
	for _, f := range r.Ext {
		text = appendText(appendText(text, f.Key), f.Value)
	}
	r.packed, r.Remark = string(text), strings.Clone(r.Remark)
	r.DropFields()
}

// DropFields empties Ext and lets another request use its memory. Only the one who may answer the request calls it.
func (r *Request) DropFields() {
	r.Ext = nil
	if r.room == nil {
		return
	}
	*r.room = fieldRoom{}
	fieldRooms.Put(r.room)
	r.room = nil
}

// Unpack gives a packed request its Ext again.
func (r *Request) Unpack() {
	if r.room != nil {
		return
	}
	r.makeRoom()
	for left := r.packed; left != ""; {
		var f protocol.Field
		f.Key, left = cutText(left)
		f.Value, left = cutText(left)
		r.Ext = append(r.Ext, f)
	}
	r.packed = ""
}

func (r *Request) makeRoom() {
	if r.room == nil {
		r.room = fieldRooms.Get().(*fieldRoom)
	}
	r.Ext = r.room[:0]
}

// appendText appends s behind its length.
func appendText(to []byte, s string) []byte {
	return append(binary.AppendUvarint(to, uint64(len(s))), s...)
}

// cutText undoes appendText.
func cutText(from string) (s, left string) {
	size, n := binary.Uvarint([]byte(from[:min(len(from), binary.MaxVarintLen64)]))
	from = from[n:]
	return from[:size], from[size:]
}

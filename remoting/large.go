package remoting

import (
	"math/bits"
	"sync"
)

// classBits gives eight size classes for each power of two, so a large buffer is at most an eighth larger than its
// frame.
const classBits = 3

// largeBuffers holds, by size class, unused buffers for frames above readBufferMax.
//
// A buffer belongs to the reader until its frame is complete, and then to the Request, whose Body lies in it. It comes
// back here only if the reader outgrows it or the request is recycled. The body of a response belongs to the caller and
// never comes back.
var largeBuffers [bits.UintSize << classBits]sync.Pool

// sizeClass returns the index in largeBuffers for a buffer of size bytes, and the capacity of the buffers there.
func sizeClass(size int) (class, capacity int) {
	shift := bits.Len(uint(size-1)) - 1 - classBits
	steps := (size-1)>>shift + 1
	return shift<<classBits + steps, steps << shift
}

// getLarge returns a buffer of size bytes, which may hold old data. size is above readBufferMax.
func getLarge(size int) []byte {
	class, capacity := sizeClass(size)
	if buf, ok := largeBuffers[class].Get().(*[]byte); ok {
		return (*buf)[:size]
	}
	return make([]byte, size, capacity)
}

// putLarge offers a buffer that nobody uses any more to getLarge. It ignores one whose capacity is not that of a size
// class.
func putLarge(buf []byte) {
	if cap(buf) <= readBufferMax {
		return
	}
	if class, capacity := sizeClass(cap(buf)); capacity == cap(buf) {
		largeBuffers[class].Put(&buf)
	}
}

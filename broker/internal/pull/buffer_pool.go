package pull

import (
	"slices"
	"sync"
)

// bufferSizes are the size classes of response buffers. A buffer that a slow client holds on to is at most four times
// as large as its content.
var bufferSizes = [...]int{64 << 10, BytesMax}

// bufferPool recycles the buffers of pull responses once they have been written to the socket. Allocating and zeroing a
// new buffer for each response took a tenth of the time.
type bufferPool [len(bufferSizes)]sync.Pool

// get returns an empty buffer with a capacity of at least size bytes.
func (b *bufferPool) get(size int) []byte {
	for i, capacity := range bufferSizes {
		if size > capacity || size <= bufferSizes[0]/4 { // small buffers are cheap to allocate
			continue
		}
		if buf, ok := b[i].Get().(*[]byte); ok {
			return (*buf)[:0]
		}
		return make([]byte, 0, capacity)
	}
	return slices.Grow([]byte(nil), size)
}

// put recycles a buffer from get, even one that has grown since, if its capacity is one of bufferSizes.
func (b *bufferPool) put(body []byte) {
	if i := slices.Index(bufferSizes[:], cap(body)); i >= 0 {
		b[i].Put(&body)
	}
}

package reqcode

import "math"

// IsOwn reports whether a request code lies in the range of raftmq's own.
func IsOwn(code int32) bool { return Probe <= code && code <= math.MaxInt16 }

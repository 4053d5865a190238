//go:build !linux

package awake

import "time"

// Suspended returns how long the machine has been suspended since it started. It is 0 on this system, which does not
// report that.
func Suspended() time.Duration { return 0 }

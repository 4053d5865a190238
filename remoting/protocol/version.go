package protocol

import (
	"fmt"
	"strconv"
)

// firstVersion is the ordinal of V4_0_0_SNAPSHOT in RocketMQ's list of versions. From there on each release has two
// numbers, and each digit ten values.
const firstVersion = 212

// VersionName is a client's version as RocketMQ calls it: V4_9_8 for 409. Older ones stay a number.
func VersionName(ordinal int32) string {
	n := ordinal - firstVersion
	if n < 0 {
		return strconv.Itoa(int(ordinal))
	}
	text := fmt.Sprintf("V%d_%d_%d", 4+n/200, n/20%10, n/2%10)
	if n%2 == 0 {
		text += "_SNAPSHOT"
	}
	return text
}

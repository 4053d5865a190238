package identity

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// A broker group that begins something new, empty or as a copy, has a dated UUID:
//
//	random[6] | u48 Unix time in milliseconds | dateMarker[4]
//
// Any other is random, and counts as older than all dated ones: the broker group is from a release before 0.8, or was
// restored to take the place of another.
const dateMarker = "\x9eDAT"

const uint48Max = 1<<48 - 1

// NewGroupUUID returns a dated UUID.
func NewGroupUUID(now time.Time) (uuid [16]byte) {
	binary.BigEndian.PutUint64(uuid[4:], uint64(max(now.UnixMilli(), 0)))
	rand.Read(uuid[:6]) // never fails
	copy(uuid[12:], dateMarker)
	return uuid
}

// groupDateMillis returns the date of a UUID in hexadecimal, or 0.
func groupDateMillis(uuid string) int64 {
	if b, _ := hex.DecodeString(uuid); len(b) == 16 && string(b[12:]) == dateMarker {
		return int64(binary.BigEndian.Uint64(b[4:]) & uint48Max)
	}
	return 0
}

// foundedMillis returns the earlier of the dates of the broker group and its cluster.
func (c Claim) foundedMillis() int64 {
	date, _, _ := strings.Cut(string(c.Cluster), "-")
	if millis, err := strconv.ParseInt(date, 16, 64); err == nil {
		return min(millis, groupDateMillis(c.Group))
	}
	return groupDateMillis(c.Group)
}

// NewClusterID returns an id for the cluster whose catalog group makes the claim. It sorts as the claim has ranked
// without it, so that a cluster does not become young by getting its id in an upgrade.
func (c Claim) NewClusterID(now time.Time) ClusterID {
	switch date, generation := groupDateMillis(c.Group), c.Lineage.Generation(); {
	case c.isCopy():
		return NewClusterID(now)
	case date > 0:
		return NewClusterID(time.UnixMilli(date))
	case generation > 0: // "0-" sorts before "00-", and that before every date
		return ClusterID(fmt.Sprintf("0-%012x-%s", uint48Max-generation, NewClusterID(now)))
	}
	return "00-" + NewClusterID(now)
}

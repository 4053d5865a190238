package identity

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"time"
)

// Lineage names one history of a broker group. The first one is its UUID, and has generation 0. A later one is:
//
//	marker[4] | u8 origin | u48 generation | random[5]
//
// So whatever stores, hands on or compares a lineage does the same for the generation, also in releases that do not
// know of generations.
type Lineage [16]byte

const marker = "\x9eGEN"

// Origin says how a history began.
type Origin uint8

const (
	Founded   Origin = iota // the first history of its name, or one from a release without generations
	Emptied                 // without data, under a name that the cluster had used before
	Recovered               // from the log of one surviving member
	Restored                // from a backup, in place of the original
	Copied                  // from a backup, as part of a new cluster
)

// ParseLineage reads what String returns. Any other text gives the zero lineage.
func ParseLineage(text string) (l Lineage) {
	if b, err := hex.DecodeString(text); err == nil && len(b) == len(l) {
		l = Lineage(b)
	}
	return l
}

func (l Lineage) String() string { return hex.EncodeToString(l[:]) }

// Successor returns a new lineage of a higher generation. That is at least the Unix time in milliseconds, so the later
// of two restores of one backup is the higher one.
func (l Lineage) Successor(origin Origin, now time.Time) (next Lineage) {
	binary.BigEndian.PutUint64(next[3:], max(l.Generation()+1, uint64(max(now.UnixMilli(), 0))))
	copy(next[:], marker)
	next[len(marker)] = byte(origin)
	rand.Read(next[11:]) // never fails
	return next
}

// Origin returns how the history began.
func (l Lineage) Origin() Origin {
	if string(l[:len(marker)]) != marker {
		return Founded
	}
	return Origin(l[len(marker)])
}

// Generation orders the histories of one broker group.
func (l Lineage) Generation() uint64 {
	if l.Origin() == Founded {
		return 0
	}
	return binary.BigEndian.Uint64(l[3:]) & uint48Max
}

// Supersedes reports whether l replaces old, which is a history of the same broker group of the same cluster. A copy
// replaces nothing.
func (l Lineage) Supersedes(old Lineage) bool { return l.Origin() != Copied && l.after(old) }

// after orders histories by generation, and by their bytes if they began in the same millisecond.
func (l Lineage) after(old Lineage) bool {
	return l.Generation() > 0 && cmp.Or(cmp.Compare(l.Generation(), old.Generation()), bytes.Compare(l[:], old[:])) > 0
}

// Describe says for people how and when the history began.
func (l Lineage) Describe() string {
	how, known := map[Origin]string{Emptied: "started empty", Recovered: "recovered", Restored: "restored", Copied: "copied"}[l.Origin()]
	if !known {
		return "founded"
	}
	return how + " at " + time.UnixMilli(int64(l.Generation())).UTC().Format(time.RFC3339)
}

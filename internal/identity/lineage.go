package identity

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"time"
)

// Lineage names one history of a broker group. The first one is 16 random bytes, and has generation 0. A later one is:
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
	return binary.BigEndian.Uint64(l[3:]) & (1<<48 - 1)
}

package wire

import (
	"encoding/binary"
	"time"

	"github.com/raftmq/raftmq/internal/featurelevel"
)

// vitalsLevel is the feature level from which on programs put their Vitals into heartbeats and successful answers.
//
//	i64 system clock, i64 wall clock, i64 agreed clock, i64 fsync time
const (
	vitalsLevel = featurelevel.Hardening
	vitalsBytes = 32
)

// Vitals are what a member says about its machine, so that the leader can compare it with the others.
type Vitals struct {
	// System is the clock of the machine, and Wall the one by which the member acts. Agreed is the time on which a
	// majority has agreed, as far as the member knows, or 0. All are in ms since 1970.
	System, Wall, Agreed int64
	Fsync                time.Duration // the usual time of an fsync; negative if unknown
}

// CarriesVitals reports whether programs that know a feature level exchange Vitals.
func CarriesVitals(level uint32) bool { return level >= vitalsLevel }

// carriesVitals reports whether both ends of the link exchange Vitals.
func (n *Network) carriesVitals(l *link) bool { return CarriesVitals(min(l.level, n.conf.Level)) }

// appendVitals appends those of this member, if the link carries them.
func (n *Network) appendVitals(b []byte, l *link) []byte {
	if !n.carriesVitals(l) {
		return b
	}
	v := n.member.Vitals()
	for _, field := range [...]int64{v.System, v.Wall, v.Agreed, int64(v.Fsync)} {
		b = binary.BigEndian.AppendUint64(b, uint64(field))
	}
	return b
}

// cutVitals splits the other member's Vitals off the start of b. They are nil if there are none.
func (n *Network) cutVitals(b []byte, l *link) (v *Vitals, rest []byte) {
	if !n.carriesVitals(l) || len(b) < vitalsBytes {
		return nil, b
	}
	s := scanner{src: b}
	v = &Vitals{
		System: int64(s.uint64()),
		Wall:   int64(s.uint64()),
		Agreed: int64(s.uint64()),
		Fsync:  time.Duration(s.uint64()),
	}
	return v, s.src
}

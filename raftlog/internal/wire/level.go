package wire

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// The feature level of a group says which entries its log may hold; what each level brings is the applier's to know.
// Every program says in its handshakes which levels it knows. So the leader raises the level of the group only when
// every member knows it. A program that is too old for its group is told so, and is sent no entries that would stop it.
//
// The level stands in the nonce, behind a mark: programs of level 1 do not look there, and have random bytes in its
// place.
//
//	0   mark[8]
//	8   u32 level
//	12  random[20], or while the operator holds the level: "HELDAT" u16 held level, random[12]
const (
	levelMark = "RMQLEVEL"
	heldMark  = "HELDAT"
	heldAt    = len(levelMark) + 4
)

// ErrTooOld: the other program does not know the feature level of the group.
var ErrTooOld = errors.New("the program is too old for this group")

// newNonce is a nonce that says which level this program knows.
func newNonce(s standing) (n [nonceBytes]byte) {
	copy(n[:], levelMark)
	binary.BigEndian.PutUint32(n[len(levelMark):], s.level)
	rand.Read(n[len(levelMark)+4:]) // never fails
	if s.levelMax != 0 {
		copy(n[heldAt:], heldMark)
		binary.BigEndian.PutUint16(n[heldAt+len(heldMark):], uint16(s.levelMax))
	}
	return n
}

// levelMaxOf is the level at which the sender of a nonce holds its group, or 0.
func levelMaxOf(n [nonceBytes]byte) uint32 {
	if rest, held := bytes.CutPrefix(n[heldAt:], []byte(heldMark)); held {
		return uint32(binary.BigEndian.Uint16(rest))
	}
	return 0
}

// LevelMax returns the level at which the peer holds the group, or 0. A reload may have changed that, so it shakes
// hands again. A peer that does not answer keeps what it said last.
func (p *Peer) LevelMax(ctx context.Context) uint32 {
	if l, err := p.dial(ctx, purposeImage); err == nil {
		l.Close()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.levelMax
}

// levelOf is the level that the sender of a nonce knows.
func levelOf(n [nonceBytes]byte) uint32 {
	if string(n[:len(levelMark)]) != levelMark {
		return 1
	}
	return max(binary.BigEndian.Uint32(n[len(levelMark):]), 1)
}

// fits is an error if a program that knows level cannot take part in the group as it stands.
func (n *Network) fits(id raft.ServerID, level uint32) error {
	if now := n.conf.GroupLevel(); level < now {
		return fmt.Errorf("%w: %s knows feature level %d, the group has %d; install the release that the others run", ErrTooOld, id, level, now)
	}
	return nil
}

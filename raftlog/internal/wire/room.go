package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/featurelevel"
	"github.com/raftmq/raftmq/internal/offset"
)

// On a bootstrap connection a leader asks how much a member's disk can take, even before that member has a group.
//
//	→ room          empty
//	← room answer   i64 spare, i64 held

// roomLevel is the feature level from which on programs answer that question.
const roomLevel = featurelevel.Safeguards

// Room is what a member's disk can take of a copy, in bytes.
type Room struct {
	Spare int64 // negative if the disk is short already
	Held  int64 // the size of the member's log, which a snapshot would replace
}

// AnyRoom is the Room of a member that sets no limit.
func AnyRoom() Room { return Room{Spare: math.MaxInt64 / 8} }

// Room asks the member of that name at an address, whatever its instance is.
func (n *Network) Room(ctx context.Context, name, addr string) (raft.ServerID, Room, error) {
	l, err := n.dialAddress(ctx, addr, raft.ServerID(name), purposeBootstrap)
	if err != nil {
		return "", Room{}, err
	}
	defer l.Close()
	if l.level < roomLevel {
		return l.from, AnyRoom(), nil
	}
	body, err := l.ask(ctx, endFrame(appendFrameHeader(nil, frameRoom), 0), frameRoomAnswer)
	if err != nil {
		return "", Room{}, err
	}
	s := scanner{src: body}
	r := Room{Spare: int64(s.uint64()), Held: int64(s.uint64())}
	return l.from, r, s.end()
}

func (n *Network) roomAnswer() []byte {
	r := AnyRoom()
	if n.member.Room != nil {
		r = n.member.Room()
	}
	b := binary.BigEndian.AppendUint64(appendFrameHeader(nil, frameRoomAnswer), uint64(r.Spare))
	return endFrame(binary.BigEndian.AppendUint64(b, uint64(r.Held)), 0)
}

// Backlog is a request with which a member catches up.
type Backlog struct {
	To       raft.ServerID
	Term     uint64
	After    offset.Index // the entry before its entries, or that of its snapshot
	Bytes    int64
	Snapshot bool
}

// backlogAge is the age from which on an entry is backlog. A member that takes younger ones has caught up.
const backlogAge = time.Second

var errObsolete = errors.New("the request became obsolete while it waited")

// admitEntries waits until a request may be sent.
func (t *Transport) admitEntries(to *Peer, a *raft.AppendEntriesRequest) error {
	if len(a.Entries) == 0 || time.Since(a.Entries[0].AppendedAt).Abs() < backlogAge {
		return nil
	}
	return t.admitBacklog(Backlog{To: to.id, Term: a.Term, After: offset.Index(a.PrevLogEntry), Bytes: int64(dataOf(a))})
}

func (t *Transport) admitBacklog(b Backlog) error {
	if admit := t.net.member.AdmitBacklog; admit != nil && !admit(t.ctx, b) {
		return errObsolete
	}
	return nil
}

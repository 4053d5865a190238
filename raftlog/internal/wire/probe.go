package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// On a bootstrap connection a member asks another what it is, and hands it a group.
//
//	→ probe          empty
//	← probe answer   u8 empty, lineage[16], u8+list hash
//	→ assign         group UUID[16], lineage[16], u8+list hash
//	← assign answer  u8 code (0: it is durable), u8+reason
const bootstrapTimeout = 5 * time.Second

// Probe is what a member says of itself.
type Probe struct {
	Empty    bool           // it holds nothing of a group
	Lineage  commitlog.UUID // zero if it has no group
	ListHash string         // the hash of the members that it is configured with
}

// Assignment is a group that an empty member is handed.
type Assignment struct {
	Group    commitlog.UUID
	Lineage  commitlog.UUID
	ListHash string
}

// Stranger is a member that answered a probe.
type Stranger struct {
	ID raft.ServerID // proved in the handshake
	Probe

	net  *Network
	addr string
}

// Probe asks the member of that name at an address, whatever its instance is.
func (n *Network) Probe(ctx context.Context, name, addr string) (Stranger, error) {
	id, body, err := n.bootstrapCall(ctx, addr, raft.ServerID(name), endFrame(appendFrameHeader(nil, frameProbe), 0), frameProbeAnswer)
	if err != nil {
		return Stranger{}, err
	}
	p, err := decodeProbeAnswer(body)
	return Stranger{ID: id, Probe: p, net: n, addr: addr}, err
}

// Assign hands a group to the member. When it returns nil the member has made it durable.
func (s Stranger) Assign(ctx context.Context, a Assignment) error {
	_, body, err := s.net.bootstrapCall(ctx, s.addr, s.ID, appendAssign(nil, a), frameAssignAnswer)
	if err != nil {
		return err
	}
	answer := scanner{src: body}
	code, reason := answer.uint8(), answer.string()
	if err := answer.end(); err != nil {
		return err
	}
	if code != 0 {
		return errors.New(reason)
	}
	return nil
}

// bootstrapCall makes one request on a new bootstrap connection.
func (n *Network) bootstrapCall(ctx context.Context, addr string, to raft.ServerID, request []byte, answer frameKind) (raft.ServerID, []byte, error) {
	l, err := n.dialAddress(ctx, addr, to, purposeBootstrap)
	if err != nil {
		return "", nil, err
	}
	defer l.Close()
	body, err := l.ask(ctx, request, answer)
	return l.from, body, err
}

// ask makes one request on a bootstrap connection.
func (l *link) ask(ctx context.Context, request []byte, answer frameKind) ([]byte, error) {
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	if err := l.send(request); err != nil {
		return nil, err
	}
	l.SetReadDeadline(time.Now().Add(bootstrapTimeout))
	return readFrame(l.r, answer, smallFrameMax)
}

// serveBootstrap answers on a bootstrap connection.
func (n *Network) serveBootstrap(l *link) {
	for {
		l.SetReadDeadline(time.Now().Add(bootstrapTimeout))
		kind, size, err := readFrameHeader(l.r, smallFrameMax)
		if err != nil {
			return
		}
		body := make([]byte, size)
		if _, err := io.ReadFull(l.r, body); err != nil {
			return
		}
		if kind == frameCallBack {
			n.callBack.Store(true)
			return
		}
		if kind == frameWantRecord && n.member.Record != nil {
			if n.serveRecord(l, body) != nil {
				return
			}
			continue
		}
		answer, err := n.bootstrapAnswer(l.from, kind, body)
		if err != nil || l.send(answer) != nil {
			return
		}
	}
}

func (n *Network) bootstrapAnswer(from raft.ServerID, kind frameKind, body []byte) ([]byte, error) {
	switch kind {
	case frameProbe:
		return appendProbeAnswer(nil, n.member.Probe()), nil
	case frameRoom:
		return n.roomAnswer(), nil
	case frameAssign:
		a, err := decodeAssign(body)
		if err != nil {
			return nil, err
		}
		b := appendFrameHeader(nil, frameAssignAnswer)
		if err := n.member.Assign(from, a); err != nil {
			reason := err.Error()
			return endFrame(appendString(append(b, 1), reason[:min(len(reason), 255)]), 0), nil
		}
		return endFrame(appendString(append(b, 0), ""), 0), nil
	}
	return nil, fmt.Errorf("%w: kind %d on a bootstrap connection", errFrame, kind)
}

func appendAssign(b []byte, a Assignment) []byte {
	b = append(appendFrameHeader(b, frameAssign), a.Group[:]...)
	b = append(b, a.Lineage[:]...)
	return endFrame(appendString(b, a.ListHash), 0)
}

func decodeAssign(body []byte) (Assignment, error) {
	s := scanner{src: body}
	var a Assignment
	copy(a.Group[:], s.bytes(len(a.Group)))
	copy(a.Lineage[:], s.bytes(len(a.Lineage)))
	a.ListHash = s.string()
	return a, s.end()
}

func appendProbeAnswer(b []byte, p Probe) []byte {
	b = append(appendFrameHeader(b, frameProbeAnswer), boolByte(p.Empty))
	b = append(b, p.Lineage[:]...)
	return endFrame(appendString(b, p.ListHash), 0)
}

func decodeProbeAnswer(body []byte) (Probe, error) {
	s := scanner{src: body}
	p := Probe{Empty: s.uint8() != 0}
	copy(p.Lineage[:], s.bytes(len(p.Lineage)))
	p.ListHash = s.string()
	return p, s.end()
}

package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/raftlog/commitlog"
)

// A member with damaged records asks for copies on a bootstrap connection, one after the other. Any other connection
// would need its standing, which a member that cannot open its log does not know.
//
//	→ want record   u64 index, u64 index of the witness
//	← record        u8 code, then the result of commitlog.Log.CopyForRepair, or the reason why there is none
//
// A program before release 0.13 ends the connection instead.
const (
	recordFollows = iota
	recordUncommitted
	recordMissing
)

const recordFrameMax = 1 + 2*commitlog.RecordHeaderSize + commitlog.DataBytesMax

// ErrNoCopy: the peer has no intact copy of the record.
var ErrNoCopy = errors.New("no intact copy")

// FetchRecord returns a peer's copy of a record. After ErrNoCopy and commitlog.ErrUncommitted it may be called again.
type FetchRecord func(index, witness offset.Index) ([]byte, error)

// Records connects to the peer, and returns what take does with its copies of records.
func (p *Peer) Records(ctx context.Context, take func(FetchRecord) error) error {
	l, err := p.dial(ctx, purposeBootstrap)
	if err != nil {
		return err
	}
	defer l.Close()
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	return take(l.fetchRecord)
}

func (l *link) fetchRecord(index, witness offset.Index) ([]byte, error) {
	b := binary.BigEndian.AppendUint64(appendFrameHeader(nil, frameWantRecord), uint64(index))
	if err := l.send(endFrame(binary.BigEndian.AppendUint64(b, uint64(witness)), 0)); err != nil {
		return nil, err
	}
	l.SetReadDeadline(time.Now().Add(progressTimeout))
	kind, size, err := readFrameHeader(l.r, recordFrameMax)
	if err != nil {
		return nil, fmt.Errorf("no response, as from a release before 0.13: %w", err)
	}
	if kind != frameRecord || size == 0 {
		return nil, fmt.Errorf("%w: kind %d of %d bytes instead of a record", errFrame, kind, size)
	}

	l.SetReadDeadline(progressDeadline(size))
	body := make([]byte, size)
	if _, err := io.ReadFull(l.r, body); err != nil {
		return nil, err
	}
	switch body[0] {
	case recordFollows:
		return body[1:], nil
	case recordUncommitted:
		return nil, commitlog.ErrUncommitted
	}
	return nil, fmt.Errorf("%w: %.255s", ErrNoCopy, body[1:])
}

// serveRecord answers a request for a record.
func (n *Network) serveRecord(l *link, body []byte) error {
	s := scanner{src: body}
	index, witness := offset.Index(s.uint64()), offset.Index(s.uint64())
	if err := s.end(); err != nil {
		return err
	}

	b := appendFrameHeader(nil, frameRecord)
	switch record, err := n.member.Record(index, witness); {
	case err == nil:
		return l.sendWithData(endFrame(append(b, recordFollows), len(record)), net.Buffers{record}, len(record))
	case errors.Is(err, commitlog.ErrUncommitted):
		return l.send(endFrame(append(b, recordUncommitted), 0))
	default:
		return l.send(endFrame(append(append(b, recordMissing), err.Error()...), 0))
	}
}

package wire

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"github.com/raftmq/raftmq/internal/offset"
)

// An install is a conversation on a connection of its own:
//
//	→ install   u64 term, description of the image
//	← answer    go on | done: the log holds that entry already | refused
//	→ chunk …   bytes of the state; an empty chunk ends them
//	← answer …  working, at least each second while the receiver switches; then done | refused
//
// An answer is u8 code, u64 term, u8+reason. A member that lacks a snapshot asks for a copy on another kind of
// connection:
//
//	→ want      u64 index
//	← install   as above, of term 0
//	← chunk …
type installCode uint8

const (
	installGoOn installCode = iota
	installDone
	installRefused
	installWorking
)

const (
	chunkBytes     = 256 << 10
	installWorks   = time.Second      // between two signs of life while the receiver switches
	installSilence = 30 * time.Second // without a byte or a sign of life the other side is given up
	imageHeadMax   = 80 << 20         // a description has a whole entry of the log in it
)

// Image is the state of a member at one entry. Reading it fails instead of ending if the bytes are not those that were
// written.
type Image interface {
	io.ReadCloser
	// Describe returns what the receiver has to know of the image.
	Describe() []byte
}

type installAnswer struct {
	code   installCode
	term   uint64
	reason string
}

func (l *link) sendInstallAnswer(a installAnswer) error {
	b := append(appendFrameHeader(nil, frameInstallAnswer), byte(a.code))
	b = binary.BigEndian.AppendUint64(b, a.term)
	return l.send(endFrame(appendString(b, a.reason[:min(len(a.reason), 255)]), 0))
}

func (l *link) readInstallAnswer() (installAnswer, error) {
	l.SetReadDeadline(time.Now().Add(installSilence))
	body, err := readFrame(l.r, frameInstallAnswer, smallFrameMax)
	if err != nil {
		return installAnswer{}, err
	}
	s := scanner{src: body}
	a := installAnswer{code: installCode(s.uint8()), term: s.uint64(), reason: s.string()}
	return a, s.end()
}

// sendInstall sends the frame that begins a snapshot.
func (l *link) sendInstall(term uint64, image Image) error {
	b := binary.BigEndian.AppendUint64(appendFrameHeader(nil, frameInstall), term)
	return l.send(endFrame(append(b, image.Describe()...), 0))
}

// InstallSnapshot implements raft.Transport. It returns when the peer has switched to the image, which data is.
func (t *Transport) InstallSnapshot(id raft.ServerID, _ raft.ServerAddress, a *raft.InstallSnapshotRequest,
	r *raft.InstallSnapshotResponse, data io.Reader) error {
	image, ok := data.(Image)
	if !ok {
		return fmt.Errorf("BUG: raft sends a snapshot of type %T", data)
	}
	if err := t.admitBacklog(Backlog{To: id, Term: a.Term, After: offset.Index(a.LastLogIndex), Bytes: a.Size, Snapshot: true}); err != nil {
		return err
	}

	p := t.net.Peer(id)
	l, err := p.dial(t.ctx, purposeInstall)
	if err != nil {
		return err
	}
	defer l.Close()
	stop := context.AfterFunc(t.ctx, func() { l.Close() })
	defer stop()

	t.net.member.Pin(id, offset.Index(a.LastLogIndex))
	answer, err := p.install(t.ctx, l, a.Term, image)
	if err != nil {
		return err
	}

	r.Term, r.Success = answer.term, answer.code == installDone
	if answer.code == installRefused && answer.term <= a.Term {
		return fmt.Errorf("%w: snapshot %d: %s", errRemote, a.LastLogIndex, answer.reason)
	}
	if r.Success {
		p.installed(a.Term, offset.Index(a.LastLogIndex))
	}
	return nil
}

// install offers a snapshot, streams it if it is wanted, and returns the last answer.
func (p *Peer) install(ctx context.Context, l *link, term uint64, image Image) (installAnswer, error) {
	if err := l.sendInstall(term, image); err != nil {
		return installAnswer{}, err
	}
	answer, err := l.readInstallAnswer()
	if err != nil || answer.code != installGoOn {
		return answer, err
	}
	if err := l.sendChunks(ctx, image, p.imageMoves); err != nil {
		return installAnswer{}, err
	}
	for {
		answer, err := l.readInstallAnswer()
		if err != nil || answer.code != installWorking {
			return answer, err
		}
		p.imageMoves()
	}
}

// sendChunks sends the state of a snapshot. It does not end the stream of a damaged one, so that the receiver cannot
// take it for complete.
func (l *link) sendChunks(ctx context.Context, state io.Reader, moves func()) error {
	buf := make([]byte, frameHeaderBytes+chunkBytes)
	for ended := false; !ended; moves() {
		if err := ctx.Err(); err != nil {
			return err
		}
		n, err := io.ReadFull(state, buf[frameHeaderBytes:])
		ended = errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF)
		if err != nil && !ended {
			return err
		}
		if n > 0 {
			if err := l.send(chunk(buf[:frameHeaderBytes+n])); err != nil {
				return err
			}
		}
	}
	return l.send(chunk(buf[:frameHeaderBytes]))
}

// chunk makes a frame of a buffer whose first bytes have room for the header.
func chunk(b []byte) []byte {
	appendFrameHeader(b[:0], frameChunk)
	return endFrame(b, 0)
}

// Offer is a snapshot that another member has.
type Offer struct {
	From  raft.ServerID
	Term  uint64 // the term of the leader that sends it; 0 for a copy that was asked for
	Image []byte // as Image.Describe returned it

	link *link
	work func(func()) // runs a goroutine of the connection; nil for a copy
	rest func()       // ends the signs of life
}

// readOffer reads the frame that begins a snapshot.
func (l *link) readOffer() (*Offer, error) {
	l.SetReadDeadline(time.Now().Add(installSilence))
	body, err := readFrame(l.r, frameInstall, imageHeadMax)
	if err != nil {
		return nil, err
	}
	s := scanner{src: body}
	term := s.uint64()
	return &Offer{From: l.from, Term: term, Image: s.src, link: l, rest: func() {}}, s.err
}

// Take has the state of the image sent, at most bytesMax bytes, and writes it to w. From then on the leader is told
// that this member works.
func (o *Offer) Take(w io.Writer, bytesMax int64) error {
	if o.work == nil {
		return o.link.receiveChunks(w, bytesMax)
	}
	if err := o.link.sendInstallAnswer(installAnswer{code: installGoOn, term: o.Term}); err != nil {
		return err
	}
	if err := o.link.receiveChunks(w, bytesMax); err != nil {
		return err
	}
	o.signLife()
	return nil
}

func (l *link) receiveChunks(w io.Writer, bytesMax int64) error {
	buf := make([]byte, chunkBytes)
	for received := int64(0); ; {
		l.SetReadDeadline(time.Now().Add(installSilence))
		kind, size, err := readFrameHeader(l.r, chunkBytes)
		if err != nil {
			return err
		}
		if received += int64(size); kind != frameChunk || received > bytesMax {
			return fmt.Errorf("%w: kind %d, %d bytes of %d", errFrame, kind, received, bytesMax)
		}
		if size == 0 {
			return nil
		}
		if _, err := io.ReadFull(l.r, buf[:size]); err != nil {
			return err
		}
		if _, err := w.Write(buf[:size]); err != nil {
			return err
		}
	}
}

// signLife tells the leader that the switch is under way, until rest is called.
func (o *Offer) signLife() {
	done, ended := make(chan struct{}), make(chan struct{})
	o.work(func() {
		defer close(ended)
		tick := time.NewTicker(installWorks)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if o.link.sendInstallAnswer(installAnswer{code: installWorking, term: o.Term}) != nil {
					return
				}
			case <-done:
				return
			}
		}
	})
	o.rest = func() {
		close(done)
		<-ended
	}
}

// serveInstall has the member take in a snapshot of its leader.
func (n *Network) serveInstall(l *link) {
	o, err := l.readOffer()
	if errors.Is(err, errFrame) {
		n.logger.Error("snapshot refused", "from", l.from, "error", err)
	}
	if err != nil {
		return
	}
	o.work = n.wg.Go
	term, err := n.member.Install(o)
	o.rest()
	answer := installAnswer{code: installDone, term: term}
	if err != nil {
		answer.code, answer.reason = installRefused, err.Error()
	}
	l.sendInstallAnswer(answer)
}

// Image asks the peer for its copy of a snapshot, and returns what take does with it.
func (p *Peer) Image(ctx context.Context, index offset.Index, take func(*Offer) error) error {
	l, err := p.dial(ctx, purposeImage)
	if err != nil {
		return err
	}
	defer l.Close()
	stop := context.AfterFunc(ctx, func() { l.Close() })
	defer stop()
	if err := l.send(endFrame(binary.BigEndian.AppendUint64(appendFrameHeader(nil, frameWant), uint64(index)), 0)); err != nil {
		return err
	}
	o, err := l.readOffer()
	if err != nil {
		return err
	}
	return take(o)
}

// serveImage sends another member the copy of a snapshot that it asks for. Without it, the connection ends.
func (n *Network) serveImage(l *link) {
	l.SetReadDeadline(time.Now().Add(progressTimeout))
	body, err := readFrame(l.r, frameWant, smallFrameMax)
	s := scanner{src: body}
	index := offset.Index(s.uint64())
	if err != nil || s.end() != nil {
		return
	}
	image, err := n.member.Image(index)
	if err != nil {
		return
	}
	defer image.Close()
	if err := l.sendInstall(0, image); err != nil {
		return
	}
	if err := l.sendChunks(n.ctx, image, func() {}); err != nil {
		n.logger.Warn("snapshot not sent", "to", l.from, "index", index, "error", err)
	}
}

package wire

import (
	"bufio"
	"crypto/tls"
	"errors"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	dialTimeout     = 2 * time.Second  // dial and handshake together
	progressTimeout = 10 * time.Second // a frame that was begun, or an answer that is owed
	slowestLink     = 128 << 10        // bytes a second: a large frame may take so much longer
	linkBuffer      = 64 << 10
	copyBelow       = 32 << 10  // data up to this size is copied behind its header instead of written from where it lies
	smallPiece      = 4 << 10   // pieces below this mean size are joined, because TLS makes a system call for each
	joinedMax       = 256 << 10 // of one write of joined pieces
)

// link is one authenticated connection to another member. One goroutine reads and one writes.
type link struct {
	net.Conn
	r        *bufio.Reader
	from     raft.ServerID // the other side
	process  uint64        // of it
	level    uint32        // that its program knows
	purpose  purpose
	outbound bool
	owner    *Network
	once     sync.Once
	ended    chan struct{} // closed by Close
	head     []byte        // scratch of the writer
}

// SetLinger is that of net.TCPConn, also below TLS.
func (l *link) SetLinger(sec int) error {
	conn := l.Conn
	if t, ok := conn.(*tls.Conn); ok {
		conn = t.NetConn()
	}
	if c, ok := conn.(interface{ SetLinger(sec int) error }); ok {
		return c.SetLinger(sec)
	}
	return errors.ErrUnsupported
}

// CloseWrite is that of net.TCPConn, or of the TLS connection: the other side gets what was written, and then the end, whatever it sends meanwhile.
func (l *link) CloseWrite() error {
	if c, ok := l.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return errors.ErrUnsupported
}

// WriteBuffers lets package remoting write a batch of forwarded requests, or of their responses, with one system call.
func (l *link) WriteBuffers(pieces *net.Buffers) (int64, error) { return pieces.WriteTo(l.Conn) }

// UsesTLS tells package remoting that the connection is unusable after a write has timed out.
func (l *link) UsesTLS() bool {
	_, ok := l.Conn.(*tls.Conn)
	return ok
}

func newLink(owner *Network, conn net.Conn, other raft.ServerID, p purpose, outbound bool) *link {
	l := &link{Conn: conn, from: other, purpose: p, outbound: outbound, owner: owner, ended: make(chan struct{})}
	if p != purposeStream && p != purposeGuest {
		l.r = bufio.NewReaderSize(conn, bufferOf(p))
	}
	return l
}

func bufferOf(p purpose) int {
	if p == purposeAppend || p == purposeInstall || p == purposeImage {
		return linkBuffer
	}
	return 512
}

// Close closes the connection once and forgets it.
func (l *link) Close() error {
	var err error
	l.once.Do(func() {
		close(l.ended)
		l.owner.forget(l)
		err = l.Conn.Close()
	})
	return err
}

// send writes one frame.
func (l *link) send(frame []byte) error {
	l.SetWriteDeadline(time.Now().Add(progressTimeout))
	_, err := l.Write(frame)
	return err
}

// progressDeadline is when a frame with so many bytes of data, or the answer to it, is given up.
func progressDeadline(dataBytes int) time.Time {
	return time.Now().Add(progressTimeout + time.Duration(dataBytes)*time.Second/slowestLink)
}

// sendWithData writes a frame's head and then the pieces of its data, without copying large ones.
func (l *link) sendWithData(head []byte, pieces net.Buffers, dataBytes int) error {
	l.SetWriteDeadline(progressDeadline(dataBytes))
	if dataBytes <= copyBelow || dataBytes/len(pieces) < smallPiece {
		return l.sendJoined(head, pieces)
	}
	l.head = head[:0]
	all := append(net.Buffers{head}, pieces...)
	_, err := all.WriteTo(l.Conn)
	return err
}

// sendJoined copies pieces behind head, and writes that buffer whenever it has joinedMax bytes.
func (l *link) sendJoined(head []byte, pieces net.Buffers) error {
	for _, p := range pieces {
		for len(head)+len(p) > joinedMax {
			fits := max(joinedMax-len(head), 0)
			head, p = append(head, p[:fits]...), p[fits:]
			if _, err := l.Write(head); err != nil {
				return err
			}
			head = head[:0]
		}
		head = append(head, p...)
	}
	l.head = head[:0]
	_, err := l.Write(head)
	return err
}

// header is that of every request: what the handshake says of the sender.
func (l *link) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(l.from), Addr: []byte(l.from)}
}

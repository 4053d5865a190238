package proxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// retryPause is between two attempts of one request.
	retryPause = 20 * time.Millisecond
	// doubtsMax is how often a request is sent again that may have been executed: stock producers make three attempts.
	// Then the client gets the error.
	doubtsMax = 2
	// fieldsUsual is how many header fields most requests have at most. Room for them is allocated at once.
	fieldsUsual = 10
)

// brokerClient sends the requests of a session to broker groups. It signs them with the client's credentials and
// retries them across a fail-over.
type brokerClient struct {
	session  *session
	general  *remoting.Client // connections for all requests except sends
	sends    *remoting.Client // closed when a send times out, so that the broker drops it
	admitted atomic.Pointer[admission]
}

// invoke sends a request to the leader of a broker group and waits for the answer. While the group has no leader it
// tries again until ctx ends. An answer with a code other than success or one of ok is a *client.ResponseError. The
// request has no effect if that says so; after another error it may have been executed.
func (b *brokerClient) invoke(ctx context.Context, broker string, req *remoting.Command, ok ...int32) (*remoting.Command, error) {
	return b.retry(ctx, nil, broker, 0, func() *remoting.Command { return req }, ok)
}

// invokeIdempotent is invoke for a request that is safe to execute twice: it is also retried after an unknown outcome.
func (b *brokerClient) invokeIdempotent(ctx context.Context, broker string, req *remoting.Command, ok ...int32) (*remoting.Command, error) {
	return b.retry(ctx, nil, broker, doubtsMax, func() *remoting.Command { return req }, ok)
}

// retry calls request before each attempt, and retries at most doubts times after an unknown outcome. Closing giveUp,
// which may be nil, ends the retries but not the current attempt.
func (b *brokerClient) retry(ctx context.Context, giveUp <-chan struct{}, broker string, doubts int,
	request func() *remoting.Command, ok []int32) (*remoting.Command, error) {
	var doubt error // the request may have been executed, whatever later attempts meet
	for attempt := 0; ; attempt++ {
		resp, err := b.attempt(ctx, broker, attempt, request(), ok)
		if err == nil {
			return resp, nil
		}
		switch effectOf(err) {
		case refused:
			return nil, err
		case doubtful:
			if doubts == 0 {
				return nil, err
			}
			doubt, doubts = err, doubts-1
		}
		select {
		case <-ctx.Done():
			return nil, cmp.Or(doubt, err)
		case <-giveUp:
			return nil, cmp.Or(doubt, err)
		case <-time.After(retryPause):
		}
	}
}

func (b *brokerClient) attempt(ctx context.Context, broker string, attempt int, req *remoting.Command, ok []int32) (*remoting.Command, error) {
	addr, err := b.session.proxy.directory.address(ctx, broker, attempt)
	if err != nil {
		return nil, err
	}
	conns := b.general
	if req.Code == protocol.CodeSendMessageV2 {
		conns = b.sends
	}
	req, own := b.session.instance.identify(req), b.credentials(ctx)
	var resp *remoting.Command
	if strings.HasPrefix(addr, memberPrefix) {
		resp, err = conns.Invoke(ctx, addr, own.sign(req))
	} else {
		resp, err = b.session.proxy.invokeWatched(ctx, conns, remoteMember{broker, addr}, own, req)
	}
	if err != nil && conns == b.sends && ctx.Err() != nil {
		b.sends.CloseAddr(addr) // the broker drops what still waits there for a leader
	}
	if err != nil {
		return nil, fmt.Errorf("broker %s: %w", broker, err)
	}
	if resp.Code != protocol.Success && !slices.Contains(ok, resp.Code) {
		// a binary header may quote bytes that are not UTF-8
		return nil, &client.ResponseError{Code: resp.Code, Remark: convert.ValidText(resp.Remark), Addr: "broker " + broker}
	}
	if own != nil && b.session != b.session.proxy.own {
		b.admitted.Store(&admission{own, broker})
	}
	return resp, nil
}

// effect says whether a failed request may have been executed.
type effect int

const (
	none     effect = iota // it had none, and may be possible a moment later
	refused                // it had none, and never will have
	doubtful               // it may have been executed
)

func effectOf(err error) effect {
	var answer *client.ResponseError
	switch {
	case errors.As(err, &answer):
		switch answer.Code {
		case protocol.ServiceNotAvailable, protocol.GoAway:
			return none
		case protocol.SystemError:
			return doubtful
		}
		return refused
	case errors.Is(err, remoting.ErrFrameSize), errors.Is(err, remoting.ErrUnencodable), errors.Is(err, remoting.ErrClientClosed):
		return refused
	case errors.Is(err, remoting.ErrNotSent), errors.Is(err, errNoBroker), errors.Is(err, client.ErrNoNameServer):
		return none
	}
	return doubtful
}

// memberPrefix begins the address of a member in this process.
const memberPrefix = "member:"

// dial connects to a broker. A member in this process gets an in-memory connection that reports the client's address.
func (b *brokerClient) dial(ctx context.Context, addr string) (net.Conn, error) {
	name, isMember := strings.CutPrefix(addr, memberPrefix)
	if !isMember {
		return b.session.proxy.dial(ctx, addr)
	}
	ours, theirs := net.Pipe()
	b.session.proxy.serving.Go(func() {
		_ = b.session.proxy.options.Members[name](context.Background(), &clientConn{theirs, b.session.from}) // it ends with the connection, which the session closes
	})
	return ours, nil
}

// clientConn is a connection in memory that came from a client.
type clientConn struct {
	net.Conn
	from net.Addr
}

// Proxied tells the member that this connection does not show whether the client uses TLS.
func (c *clientConn) Proxied() {}

func (c *clientConn) RemoteAddr() net.Addr {
	if c.from == nil {
		return c.Conn.RemoteAddr()
	}
	return c.from
}

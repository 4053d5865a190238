package brokers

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
	// RetryPause is the pause between two attempts of one request.
	RetryPause = 20 * time.Millisecond
	// DoubtsMax is how often a request whose outcome is unknown is sent again, before the client gets the error. Stock
	// producers also make three attempts.
	DoubtsMax = 2
	// FieldsUsual is how many header fields most requests have at most. Room for them is allocated at once.
	FieldsUsual = 10
)

// Client sends the requests of a session to broker groups. It signs them with the client's credentials and
// retries them across a fail-over.
type Client struct {
	Identity
	cluster  *Cluster
	general  *remoting.Client // connections for all requests except sends
	sends    *remoting.Client // closed when a send times out, so that the broker drops it
	Admitted atomic.Pointer[admission]
}

// Identity is how a client appears to brokers.
type Identity struct {
	From     net.Addr // nil: that of the proxy
	Language protocol.Language
	Handler  remoting.Handler // serves what brokers ask of the client; may be nil
	// Identify returns a request, or a copy that says more about the client. It may be nil.
	Identify func(*remoting.Command) *remoting.Command
}

// NewClient returns a client without connections. Its owner must close it.
func (c *Cluster) NewClient(id Identity) *Client {
	b := &Client{Identity: id, cluster: c}
	o := remoting.ClientOptions{
		Dial:     b.dial,
		Handler:  id.Handler,
		Language: id.Language,
		Version:  protocol.Version,
		Logger:   c.Logger,
	}
	b.general, b.sends = remoting.NewClient(o), remoting.NewClient(o)
	return b
}

// Close closes the connections for good.
func (b *Client) Close() {
	_ = b.general.Close()
	_ = b.sends.Close()
}

// Disconnect closes the connections to brokers until the next request.
func (b *Client) Disconnect() {
	b.general.Disconnect()
	b.sends.Disconnect()
}

// Invoke sends a request to the leader of a broker group and waits for the answer. While the broker group has no
// leader, it tries again until ctx ends. An answer whose code is neither success nor one of ok becomes a
// *client.ResponseError. EffectOf tells whether a failed request may have been executed.
func (b *Client) Invoke(ctx context.Context, broker string, req *remoting.Command, ok ...int32) (*remoting.Command, error) {
	return b.Retry(ctx, nil, broker, 0, func() *remoting.Command { return req }, ok)
}

// InvokeIdempotent is Invoke for a request that is safe to execute twice. It also retries after an unknown outcome.
func (b *Client) InvokeIdempotent(ctx context.Context, broker string, req *remoting.Command, ok ...int32) (*remoting.Command, error) {
	return b.Retry(ctx, nil, broker, DoubtsMax, func() *remoting.Command { return req }, ok)
}

// Retry calls request before each attempt, and retries at most doubts times after an unknown outcome. Closing giveUp,
// which may be nil, ends the retries but not the current attempt.
func (b *Client) Retry(ctx context.Context, giveUp <-chan struct{}, broker string, doubts int,
	request func() *remoting.Command, ok []int32) (*remoting.Command, error) {
	var doubt error // the request may have been executed, whatever later attempts meet
	for attempt := 0; ; attempt++ {
		resp, err := b.attempt(ctx, broker, attempt, request(), ok)
		if err == nil {
			return resp, nil
		}
		switch EffectOf(err) {
		case Refused:
			return nil, err
		case Doubtful:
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
		case <-time.After(RetryPause):
		}
	}
}

func (b *Client) attempt(ctx context.Context, broker string, attempt int, req *remoting.Command, ok []int32) (*remoting.Command, error) {
	addr, err := b.cluster.directory.address(ctx, broker, attempt)
	if err != nil {
		return nil, err
	}
	conns := b.general
	if req.Code == protocol.CodeSendMessageV2 {
		conns = b.sends
	}
	if b.Identify != nil {
		req = b.Identify(req)
	}
	own := b.Credentials(ctx)

	var resp *remoting.Command
	if strings.HasPrefix(addr, memberPrefix) {
		resp, err = conns.Invoke(ctx, addr, own.sign(req))
	} else {
		resp, err = b.cluster.invokeWatched(ctx, conns, remoteMember{broker, addr}, own, req)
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
	if own != nil && b != b.cluster.own {
		b.Admitted.Store(&admission{own, broker})
	}
	return resp, nil
}

// effect says whether a failed request may have been executed.
type effect int

const (
	none     effect = iota // it had none, and may be possible a moment later
	Refused                // it had none, and never will have
	Doubtful               // it may have been executed
)

// EffectOf classifies the error of a request to a broker.
func EffectOf(err error) effect {
	var answer *client.ResponseError
	switch {
	case errors.As(err, &answer):
		switch answer.Code {
		case protocol.ServiceNotAvailable, protocol.GoAway:
			return none
		case protocol.SystemError:
			return Doubtful
		}
		return Refused
	case errors.Is(err, remoting.ErrFrameSize), errors.Is(err, remoting.ErrUnencodable), errors.Is(err, remoting.ErrClientClosed):
		return Refused
	case errors.Is(err, remoting.ErrNotSent), errors.Is(err, errNoBroker), errors.Is(err, client.ErrNoNameServer):
		return none
	}
	return Doubtful
}

// memberPrefix begins the address of a member in this process.
const memberPrefix = "member:"

// dial connects to a broker. A member in this process gets an in-memory connection that reports the client's address.
func (b *Client) dial(ctx context.Context, addr string) (net.Conn, error) {
	name, isMember := strings.CutPrefix(addr, memberPrefix)
	if !isMember {
		return b.cluster.dial(ctx, addr)
	}
	ours, theirs := net.Pipe()
	b.cluster.Serving.Go(func() {
		_ = b.cluster.directory.members[name](context.Background(), &clientConn{theirs, b.From}) // it ends with the connection, which the session closes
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

// Reaches reports whether a broker group answers a ping, which tells a slow broker group from one that is down.
func (b *Client) Reaches(ctx context.Context, broker string) bool {
	_, err := b.attempt(ctx, broker, 0, ping, nil)
	return err == nil
}

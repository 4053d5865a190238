package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Group says how to reach another broker group. The fields match those of broker.OtherGroup.
type Group struct {
	Name      string
	Addresses []string
	Secret    []byte
}

// Options configure a Client.
type Options struct {
	Groups func() []Group
	Dial   func(ctx context.Context, addr, group string, secret []byte) (net.Conn, error) // see raftlog.Node.DialGuest
	Limits remoting.Limits
	Logger hclog.Logger
}

// Client sends requests to the other broker groups.
type Client struct {
	options Options
	streams *remoting.Client // its addresses are the names of broker groups

	mu         sync.Mutex
	answeredAt map[string]time.Time // the latest response of each broker group
}

// New returns a client. It opens a stream at its first use.
func New(o Options) *Client {
	c := &Client{options: o, answeredAt: map[string]time.Time{}}
	c.streams = remoting.NewClient(remoting.ClientOptions{Dial: c.open, Limits: o.Limits, Logger: o.Logger})
	return c
}

// Close closes the streams, and fails the requests that await a response.
func (c *Client) Close() { _ = c.streams.Close() }

// Groups returns the names of the other broker groups.
func (c *Client) Groups() (names []string) {
	for _, g := range c.options.Groups() {
		names = append(names, g.Name)
	}
	return names
}

// Request returns a copy of r for another broker group, with its client's address and user, and one more field.
func Request(r *rpc.Request, more protocol.Field) remoting.Command {
	ext := append(r.AppendForwardedFields(nil), more)
	return remoting.Command{
		Code:      r.Code,
		Language:  r.Language,
		Version:   r.Version,
		Ext:       ext,
		Body:      r.Body,
		Serialize: remoting.RocketMQ,
	}
}

// Send sends a [Request] to a broker group, and calls done once, at the latest after timeout. done must not block.
func (c *Client) Send(group string, req remoting.Command, timeout time.Duration, done func(*remoting.Command, error)) {
	req.Ext = append(slices.Clip(req.Ext), protocol.Field{
		Key:   rpc.TimeLeftKey,
		Value: strconv.FormatInt(timeout.Milliseconds(), 10),
	})
	sent := time.Now()
	c.streams.Go(group, &req, timeout, func(resp *remoting.Command, err error) {
		if c.isDead(group, sent, err) {
			c.streams.CloseAddr(group) // the next request finds another member
		}
		done(resp, err)
	})
}

// isDead records the outcome of a request, and reports whether it has timed out on a stream that was silent all along.
func (c *Client) isDead(group string, sent time.Time, err error) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err == nil {
		c.answeredAt[group] = time.Now()
	}
	return errors.Is(err, remoting.ErrTimeout) && c.answeredAt[group].Before(sent)
}

// open returns a stream to the first member of a broker group that accepts one, in the order of their addresses.
func (c *Client) open(ctx context.Context, name string) (net.Conn, error) {
	groups := c.options.Groups()
	at := slices.IndexFunc(groups, func(g Group) bool { return g.Name == name })
	if at < 0 {
		return nil, fmt.Errorf("broker group %s is not known", name)
	}
	g := groups[at]
	ctx, cancel := context.WithTimeout(ctx, rpc.StreamDialTimeout)
	defer cancel()
	stream, errs := resolve.Race(ctx, g.Addresses, func(ctx context.Context, addr string) (net.Conn, error) { return c.openAt(ctx, g, addr) })
	if stream == nil {
		return nil, errors.Join(fmt.Errorf("no member of broker group %s accepts a stream", name), errors.Join(errs...))
	}
	return stream, nil
}

func (c *Client) openAt(ctx context.Context, g Group, addr string) (net.Conn, error) {
	conn, err := c.options.Dial(ctx, addr, g.Name, g.Secret)
	if err != nil {
		return nil, err
	}
	return catalogserver.OpenStream(ctx, conn, catalogserver.OpRelay)
}

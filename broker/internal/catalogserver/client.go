package catalogserver

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// idleMax is how many unused connections a client keeps.
const idleMax = 4

// Client sends requests to the leader of the catalog group.
type Client struct {
	group     string
	addresses func() []string
	dial      func(ctx context.Context, addr string) (net.Conn, error)

	mu     sync.Mutex
	first  string  // the address to try first: the leader's, or the one after the last that failed
	idle   []*conn // to first, oldest first
	closed bool
}

// NewClient returns a client of the catalog in group. addresses returns the Raft addresses of that group's members, and
// dial opens an authenticated stream.
func NewClient(group string, addresses func() []string, dial func(ctx context.Context, addr string) (net.Conn, error)) *Client {
	return &Client{group: group, addresses: addresses, dial: dial}
}

// Call tries the members of the catalog group, each at most once, until the leader answers. Its errors are of type
// *Error. A change that may have reached a leader is not sent again.
func (c *Client) Call(ctx context.Context, req *Request) (*Response, error) {
	c.mu.Lock()
	queue := c.addresses()
	if at := slices.Index(queue, c.first); at >= 0 {
		queue = slices.Concat(queue[at:], queue[:at])
	} else if c.first != "" {
		queue = slices.Concat([]string{c.first}, queue)
	}
	c.mu.Unlock()

	var tried, failures []string
	for len(queue) > 0 && ctx.Err() == nil {
		addr := queue[0]
		queue = queue[1:]
		if slices.Contains(tried, addr) {
			continue
		}
		tried = append(tried, addr)

		resp, sent, err := c.exchange(ctx, addr, req)
		switch {
		case err != nil:
			failures = append(failures, fmt.Sprintf("%s: %v", addr, err))
		case resp.Failure != NotLeader:
			return resp.result()
		default:
			failures = append(failures, addr+": not the leader")
			if resp.Leader != "" {
				queue = slices.Concat([]string{resp.Leader}, queue)
			}
		}
		c.abandon(addr, queue)
		if err != nil && sent && req.Op == OpChange {
			return nil, &Error{Unknown, fmt.Sprintf("the catalog in broker group %s did not answer, and may have stored the change: %v", c.group, err)}
		}
	}

	if len(failures) == 0 {
		failures = []string{"no member was asked in time"}
	}
	return nil, &Error{Unavailable, fmt.Sprintf("the catalog in broker group %s cannot be reached (%s)", c.group, strings.Join(failures, "; "))}
}

func (r *Response) result() (*Response, error) {
	if r.Failure != "" {
		return nil, &Error{r.Failure, r.Remark}
	}
	return r, nil
}

// exchange sends req to one member. sent reports whether the member may have received it.
func (c *Client) exchange(ctx context.Context, addr string, req *Request) (resp *Response, sent bool, err error) {
	conn := c.takeIdle(addr)
	if conn == nil {
		raw, err := c.dial(ctx, addr)
		if err != nil {
			return nil, false, err
		}
		conn = newConn(raw, 0)
	}
	conn.timeout, resp = timeoutOf(req.Op)+req.WorkTime(), &Response{}
	stop := context.AfterFunc(ctx, func() { conn.raw.Close() })
	if err = conn.encoder.Encode(req); err == nil {
		err = conn.decoder.Decode(resp)
	}
	if !stop() || err != nil || resp.Failure == NotLeader {
		conn.raw.Close()
	} else if resp.Taken && req.Stream != nil {
		conn.giveUp(req.Stream)
	} else {
		c.putIdle(addr, conn)
	}
	if err != nil && ctx.Err() != nil {
		err = ctx.Err()
	}
	return resp, true, err
}

func (c *Client) takeIdle(addr string) *conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	for addr == c.first && len(c.idle) > 0 {
		conn := c.idle[len(c.idle)-1]
		c.idle = c.idle[:len(c.idle)-1]
		if time.Since(conn.idleSince) < idleTime {
			return conn
		}
		conn.raw.Close()
	}
	return nil
}

// putIdle keeps a connection on which the leader has answered.
func (c *Client) putIdle(addr string, conn *conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if addr != c.first {
		c.moveLocked(addr)
	}
	if c.closed || len(c.idle) == idleMax {
		conn.raw.Close()
		return
	}
	conn.idleSince = time.Now()
	c.idle = append(c.idle, conn)
}

// abandon makes later calls start with the next address, so that calls with little time do not all spend it on one dead
// member.
func (c *Client) abandon(addr string, next []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.first != addr && c.first != "":
	case len(next) > 0:
		c.moveLocked(next[0])
	default:
		c.moveLocked("")
	}
}

func (c *Client) moveLocked(addr string) {
	for _, conn := range c.idle {
		conn.raw.Close()
	}
	c.first, c.idle = addr, nil
}

// Close closes the unused connections. The others are closed when their calls return.
func (c *Client) Close() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	c.moveLocked("")
}

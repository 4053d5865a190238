package catalogserver

import (
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"time"
)

// OpOfferStream offers the connection to the catalog's leader for WatchTime. If that takes it, the roles are reversed:
// the sender serves its requests. So the leader needs no address, secret or user of another broker group. Body
// identifies the sender's term.
const OpOfferStream Op = "offerStream"

// offers holds what the leaders of the broker groups have offered.
type offers struct {
	mu      sync.Mutex
	byGroup map[string]*offerer
}

// offerer is the leader of a broker group, as far as its offers tell.
type offerer struct {
	dials chan chan<- net.Conn // a dial meets an offer here

	term string
	ctx  context.Context // ends when another term makes an offer, since a leader that is cut off closes no connection
	end  func()
}

// of returns the offerer of a broker group. It replaces its term, unless that is "".
func (o *offers) of(ctx context.Context, group, term string) offerer {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.byGroup == nil {
		o.byGroup = map[string]*offerer{}
	}
	from := o.byGroup[group]
	if from == nil {
		from = &offerer{dials: make(chan chan<- net.Conn), ctx: ctx, end: func() {}}
		o.byGroup[group] = from
	}
	if term != "" && term != from.term {
		from.end()
		from.term = term
		from.ctx, from.end = context.WithCancel(ctx)
	}
	return *from
}

func (s *Server) holdOffer(req *Request) (*Response, error) {
	from := s.offers.of(s.term, req.Group, string(req.Body))
	select {
	case taken := <-from.dials:
		return &Response{
			Taken: true,
			stream: func(raw net.Conn) {
				ctx, closed := context.WithCancel(from.ctx)
				defer closed()
				select {
				case taken <- stream{raw, closed}:
					<-ctx.Done()
				case <-ctx.Done():
				case <-time.After(responseTime): // the dial has given up
				}
			},
		}, nil
	case <-time.After(WatchTime):
		return &Response{}, nil
	case <-from.ctx.Done():
		return nil, errNotLeader
	}
}

// stream is a connection that was taken. The goroutine that has accepted it waits until it is closed.
type stream struct {
	net.Conn
	closed func()
}

func (s stream) Close() error {
	s.closed()
	return s.Conn.Close()
}

// Dial returns a connection that the leader of another broker group has offered.
func (s *Server) Dial(ctx context.Context, group string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTime)
	defer cancel()
	dials, taken := s.offers.of(s.term, group, "").dials, make(chan net.Conn)
	for {
		select {
		case dials <- taken:
			dials = nil
		case conn := <-taken:
			return conn, nil
		case <-ctx.Done():
			return nil, fmt.Errorf("the leader of %s is not connected to the catalog", group)
		}
	}
}

// giveUp ends the gob stream on the side that has made the offer. The byte that it sends tells the other side that the
// decoder, which reads ahead, is no longer in use.
func (c *conn) giveUp(to func(net.Conn)) {
	_, err := c.Write([]byte{0})
	c.handOver(err, to)
}

// take is giveUp for the catalog's leader.
func (c *conn) take(to func(net.Conn)) {
	c.timeout = responseTime
	_, err := io.ReadFull(c, []byte{0})
	c.handOver(err, to)
}

func (c *conn) handOver(err error, to func(net.Conn)) {
	if err != nil || c.raw.SetDeadline(time.Time{}) != nil {
		c.raw.Close()
		return
	}
	to(c.raw)
}

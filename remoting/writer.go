package remoting

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// batches are those of writers that have ended.
var batches = sync.Pool{New: func() any { return &batch{} }}

// writeOut writes what is queued until there is nothing more. It is the only writer (invariant 2): the queue starts it when something comes and none runs, so a
// connection without traffic has none.
func (c *Conn) writeOut() {
	b := batches.Get().(*batch)
	defer batches.Put(b)
	for c.out.take(b) {
		err := c.write(b.pieces)
		if err != nil {
			*b = batch{} // the socket may not have taken what lies in its buffers
			c.mute(err, c.o.limits.WriteTimeout)
			return
		}
		c.out.recycle(b)
	}
	c.out.recycle(b)
	if c.draining.Load() {
		c.room.Ring()
	}
}

// mute begins the end of a connection that is not written any more. What had come from its peer is still read and served, for as long as most: a client that has
// committed an offset one way, or sent a message, does not do so again.
func (c *Conn) mute(reason error, most time.Duration) {
	c.out.close(ErrConnClosed)
	c.out.forget()
	c.unwritable.Store(&reason)
	time.AfterFunc(most, func() { c.shut(reason) }) // the peer may never end
	past := time.Unix(1, 0)
	c.nc.SetReadDeadline(past) // the reader looks, and sets its own
	c.room.Ring()
	c.wake()
	c.turns.close()
}

// write gives pieces to the socket. It ends with errNotRead when the peer takes nothing for the time of a write.
func (c *Conn) write(pieces net.Buffers) error {
	late := false // all but the last part of that time has gone
	for len(pieces) > 0 {
		n, err := c.writeOnce(&pieces, late)
		c.out.wrote(n)
		c.lastWrite.Store(int64(time.Since(c.opened)))
		c.roomMade()
		switch {
		case err != nil && !errors.Is(err, os.ErrDeadlineExceeded):
			return err
		case err == nil || n > 0:
			late = false
		case late:
			return errNotRead
		default:
			late = true
		}
	}
	return nil
}

// writeOnce writes once, and leaves in pieces what was not written.
func (c *Conn) writeOnce(pieces *net.Buffers, late bool) (int64, error) {
	write := c.nc.Write
	if c.records != nil {
		write = c.records.write
	} else if c.armWrite(time.Now(), late); len(*pieces) > 1 {
		return pieces.WriteTo(c.nc)
	}
	n, err := write((*pieces)[0])
	if (*pieces)[0] = (*pieces)[0][n:]; len((*pieces)[0]) == 0 {
		*pieces = (*pieces)[1:]
	}
	return int64(n), err
}

// armWrite moves the write deadline when a tenth of the time has gone, so that few writes pay for it. late: only the last part of the time is left.
func (c *Conn) armWrite(now time.Time, late bool) {
	limit := exceptLast(c.o.limits.WriteTimeout)
	switch {
	case late:
		limit = c.o.limits.WriteTimeout - limit
	case c.writeDeadline.Sub(now) >= limit-limit/10:
		return
	}
	c.writeDeadline = now.Add(limit)
	c.nc.SetWriteDeadline(c.writeDeadline)
}

package wire

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

// DialGuest opens a stream to whichever member of another group listens at addr. Both sides prove that they know that
// group's secret. A guest has no server id, lineage or standing, and the member remembers nothing about it.
func (n *Network) DialGuest(ctx context.Context, addr, group string, secret []byte) (net.Conn, error) {
	return DialGuest(ctx, n.conf.Dial, n.conf.Level, addr, group, secret)
}

// DialGuest is Network.DialGuest for a caller that is no member of any group. level is the highest feature level that
// it knows.
func DialGuest(ctx context.Context, dial func(context.Context, string) (net.Conn, error), level uint32, addr, group string, secret []byte) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	conn, err := dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, func() { conn.SetDeadline(time.Unix(1, 0)) })
	_, err = greet(conn, secret, hello{purpose: purposeGuest, group: group, standing: standing{level: level}})
	if !stop() && err == nil {
		err = ctx.Err()
	}
	if errors.Is(err, io.EOF) {
		err = fmt.Errorf("the member closed the connection; it is starting, or runs a release before 0.5: %w", err)
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

package machine

import (
	"context"
	"net"
	"time"

	"github.com/raftmq/raftmq/internal/objectstore"
	"github.com/raftmq/raftmq/internal/resolve"
	"github.com/raftmq/raftmq/internal/vfs"
)

// Simulated replaces a machine's network and object store, and the disk and wall clock of its members.
// Nil fields stand for the real ones.
type Simulated struct {
	Dial   func(ctx context.Context, address string) (net.Conn, error)
	Listen func(address string) (net.Listener, error)
	Bucket objectstore.Store
	Disk   vfs.FS
	Clock  func() time.Time
}

type key struct{}

// With returns a context for what runs on m.
func With(ctx context.Context, m Simulated) context.Context { return context.WithValue(ctx, key{}, m) }

// Of returns the machine of a context, or the zero value.
func Of(ctx context.Context) Simulated {
	m, _ := ctx.Value(key{}).(Simulated)
	return m
}

// Dial opens a TCP connection from the machine of ctx.
func Dial(ctx context.Context, address string) (net.Conn, error) {
	if dial := Of(ctx).Dial; dial != nil {
		return dial(ctx, address)
	}
	return resolve.Dial(ctx, address)
}

// Dialer opens a connection.
type Dialer = func(ctx context.Context, address string) (net.Conn, error)

// Bind makes a dialer that builds on Dial, as that for TLS does, connect from m whatever context it is called with. A
// nil dialer stands for plain TCP, both as the argument and as the result.
func (m Simulated) Bind(dial Dialer) Dialer {
	if dial == nil {
		return m.Dial
	}
	return func(ctx context.Context, address string) (net.Conn, error) { return dial(With(ctx, m), address) }
}

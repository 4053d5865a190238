package broker

import (
	"context"
	"net"

	"github.com/raftmq/raftmq/broker/internal/catalogserver"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
)

// CatalogClient connects a node, which may have no member, to the leader of the catalog group. The raftmq program
// follows the cluster's layout with it.
type CatalogClient struct{ client *catalogserver.Client }

// NewCatalogClient returns a client. It calls options whenever it needs addresses; the group must not change, and the
// secret only through Secrets. A nil dial means TCP.
func NewCatalogClient(options func() CatalogOptions, dial func(ctx context.Context, addr string) (net.Conn, error)) *CatalogClient {
	first := options()
	addresses := func() []string { return options().Addresses }
	return &CatalogClient{catalogserver.NewClient(first.Group, addresses, func(ctx context.Context, addr string) (net.Conn, error) {
		return raftlog.DialGuest(ctx, addr, raftlog.Options{
			Group:   first.Group,
			Secret:  first.Secret,
			Secrets: first.Secrets,
			Dial:    dial,
			Level:   state.Level(),
		})
	})}
}

// Report sends a node's report, and returns the answer, which may take 5 s. docs/format/catalog.md describes both. It
// may be called from any goroutine.
func (c *CatalogClient) Report(ctx context.Context, report []byte) ([]byte, error) {
	resp, err := c.client.Call(ctx, &catalogserver.Request{Op: catalogserver.OpNodeReport, Body: report})
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}

// Close closes the client's idle connections. The others are closed when their calls return.
func (c *CatalogClient) Close() { c.client.Close() }

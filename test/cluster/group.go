//go:build linux

package cluster

import (
	"cmp"
	"context"
	"net"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
)

// Group is a running broker group as clients know it, which is all that a Load needs.
type Group struct {
	T           testing.TB
	NameServers []string
	Members     map[string]string // address for clients, by name
	Queues      int32             // of Topic
}

// NewClient makes a client on the test's host.
func (g *Group) NewClient(o client.Options) *client.Client {
	g.T.Helper()
	o.NameServers = g.NameServers
	cl, err := client.New(o)
	if err != nil {
		g.T.Fatal(err)
	}
	return cl
}

// replica is a client that reads from one member only, whatever the route says.
func (g *Group) replica(name string) *client.Client {
	brokers := map[string]bool{}
	for _, addr := range g.Members {
		brokers[addr] = true
	}
	return g.NewClient(client.Options{Timeout: 5 * time.Second, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		if brokers[addr] {
			addr = g.Members[name]
		}
		return (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", addr)
	}})
}

// CreateTopic makes the topic of the loads and waits for its route.
func (g *Group) CreateTopic() error {
	cl := g.NewClient(client.Options{})
	defer cl.Close()
	ctx, cancel := context.WithTimeout(g.T.Context(), progressWithin)
	defer cancel()
	err := poll(ctx, func() error {
		return cl.Admin().CreateTopic(ctx, clusterName, client.TopicSpec{Name: Topic, ReadQueues: g.Queues})
	})
	if err != nil {
		return err
	}
	return poll(ctx, func() error {
		_, err := cl.RefreshRoute(ctx, Topic)
		return err
	})
}

// eventually polls until try succeeds, and returns the last error if it has not succeeded within limit.
func (g *Group) eventually(limit time.Duration, try func() error) error {
	ctx, cancel := context.WithTimeout(g.T.Context(), limit)
	defer cancel()
	return poll(ctx, try)
}

// poll tries until there is no error or ctx ends. It then returns the last error from before that end, if there is
// one, because a later error may only say that the time is up.
func poll(ctx context.Context, try func() error) error {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	var last error
	for {
		err := try()
		if err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return cmp.Or(last, err)
		}
		last = err
		select {
		case <-ctx.Done():
			return last
		case <-tick.C:
		}
	}
}

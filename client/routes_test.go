package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/remoting"
)

// Producers go on with the routes that they have while NameServers do not help. These are asked now and then, not at
// every message, however many topics and senders there are, and whether sends succeed or not.
func TestNameServersAreNotStormed(t *testing.T) {
	const topics, seconds = 2, 6
	for _, c := range []struct {
		name  string
		spoil func(f *fakeCluster)
		most  int64 // requests and dials
	}{
		{"the NameServer is dead", func(f *fakeCluster) { f.net.Host("ns").Kill() }, 10 * seconds},
		{"it knows nothing", func(f *fakeCluster) { f.on("ns:9876", 105, refuse(17, "no route")) }, topics * (seconds + 1)},
		{"it is silent", func(f *fakeCluster) {
			f.on("ns:9876", 105, func(r *remoting.Request) bool { time.AfterFunc(time.Minute, r.Discard); return true })
		}, topics * (seconds/3 + 1)},
	} {
		for _, brokerToo := range []bool{false, true} {
			if brokerToo && c.name == "it knows nothing" {
				continue // its answer may be another one at any time: a send that failed asks
			}
			t.Run(fmt.Sprintf("%s, the broker too: %v", c.name, brokerToo), func(t *testing.T) {
				bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
					var dials atomic.Int64
					cl := f.client("c", func(o *Options) {
						dial := o.Dial
						o.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
							if addr == "ns:9876" {
								dials.Add(1)
							}
							return dial(ctx, addr)
						}
					})
					defer cl.Close()
					p := cl.NewProducer(ProducerOptions{})
					for i := range topics {
						f.topics[fmt.Sprint("T", i)] = 1
						if _, err := p.Send(t.Context(), &Message{Topic: fmt.Sprint("T", i), Body: []byte("x")}); err != nil {
							t.Fatal(err)
						}
					}
					c.spoil(f)
					if brokerToo {
						f.net.Host("b0").Kill()
					}
					elapse(31 * time.Second) // the routes are old
					asked := func() int64 { return dials.Load() + int64(f.count("ns:9876", 105)) }
					before := asked()
					for began := time.Now(); time.Since(began) < seconds*time.Second; elapse(10 * time.Millisecond) {
						for i := range topics {
							p.SendAsync(&Message{Topic: fmt.Sprint("T", i), Body: []byte("x")}, func(_ SendResult, err error) {
								if err != nil && !brokerToo {
									t.Error(err)
								}
							})
						}
					}
					if n := asked() - before; n == 0 || n > c.most {
						t.Errorf("asked %d times in %d s, want 1 to %d", n, seconds, c.most)
					}
					elapse(2 * time.Minute)
				})
			})
		}
	}
}

// A client keeps no word of topics that do not exist, and of those that do only so many, the ones that are in use.
func TestTheRouteCacheIsBounded(t *testing.T) {
	bubble(t, []string{"b0"}, func(t *testing.T, f *fakeCluster) {
		c := f.client("c")
		defer c.Close()
		for i := range 100 {
			if _, err := c.Route(t.Context(), fmt.Sprint("None", i)); !errors.Is(err, ErrNoRoute) {
				t.Fatal(err)
			}
		}
		if n := len(c.routes.entries); n != 0 {
			t.Errorf("%d entries of topics that do not exist", n)
		}
		body := []byte(`{"brokerDatas":[{"brokerAddrs":{"0":"b0:10911"},"brokerName":"b0","cluster":"C"}],"queueDatas":[{"brokerName":"b0","perm":6,"readQueueNums":1,"writeQueueNums":1}]}`)
		f.on("ns:9876", 105, func(r *remoting.Request) bool { r.Reply(&remoting.Command{Body: body}); return true })
		for i := range routesMax + 100 {
			topic := fmt.Sprint("T", i)
			if i%100 == 0 {
				topic = "InUse"
			}
			if _, err := c.Route(t.Context(), topic); err != nil {
				t.Fatal(err)
			}
		}
		if n := len(c.routes.entries); n > routesMax || n < routesMax/2 {
			t.Errorf("%d entries, at most %d are kept", n, routesMax)
		}
		if c.cachedRoute("InUse") == nil || c.cachedRoute("T1") != nil {
			t.Error("a topic in use was forgotten before one that nobody uses")
		}
		c.ForgetRoute("InUse")
		if c.routes.entries["InUse"] != nil {
			t.Error("the entry of a route that was to be forgotten is there")
		}
	})
}

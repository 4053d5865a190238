package broker

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting/protocol"
)

func TestASingleBrokerChangesItsAdvertisedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newTestGroup(t, 1, func(o *Options) {
			o.NameServers, o.Advertised = append(o.NameServers, "ours:9876"), map[string]string{o.Node: o.Advertise}
		})
		ln, err := g.net.Host("ours").Listen(":9876")
		if err != nil {
			t.Fatal(err)
		}
		s, err := namesrv.New(namesrv.Options{Listener: ln, ReadyAfter: -1})
		if err != nil {
			t.Fatal(err)
		}
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { _ = s.Run(ctx) })
		t.Cleanup(func() { stop(); running.Wait() })
		g.send(g.leader(), "T", 0, "", "the topic is made", protocol.Success)
		asker, err := client.New(client.Options{NameServers: []string{"ours:9876"}, Dial: g.net.Host("198.51.100.1").Dial})
		if err != nil {
			t.Fatal(err)
		}
		defer asker.Close()
		for _, step := range []struct {
			text  string
			code  int32
			route string
		}{
			{"brokerIP1=192.0.2.7\nlistenPort=1", protocol.Success, "192.0.2.7:1"},
			{"listenPort=32771", protocol.Success, "192.0.2.7:32771"},
			{"brokerIP1=2001:db8::1", protocol.Success, "[2001:db8::1]:32771"},
			{"brokerIP1=a:1", protocol.InvalidParameter, "[2001:db8::1]:32771"},
			{"brokerIP1=a;b", protocol.InvalidParameter, "[2001:db8::1]:32771"},
			{"listenPort=0", protocol.InvalidParameter, "[2001:db8::1]:32771"},
			{"listenPort=2\nbrokerPermission=4", protocol.InvalidParameter, "[2001:db8::1]:32771"},
			{"brokerIP1=\nlistenPort=", protocol.Success, "10.0.0.1:10911"},
		} {
			g.configure(0, step.text, step.code)
			b := g.members[0].broker
			unchanged := b.options
			unchanged.ClientViews = map[string]map[string]string{unchanged.Node: {}}
			if err := b.Reload(unchanged); err != nil || b.live.Load().ClientAddress() != step.route {
				t.Errorf("after %q and a reload the address is %s, %v; want %s", step.text, b.live.Load().ClientAddress(), err, step.route)
			}
			route, err := asker.RefreshRoute(ctx, "T")
			if err != nil {
				t.Fatal(err)
			}
			if got := route.Brokers[0].Addrs[0]; got != step.route {
				t.Errorf("after %q the route has %s, want %s", step.text, got, step.route)
			}
			g.send(0, "T", 0, "", "it still serves at its port", protocol.Success)
		}
	})
}

func TestAReplicatedBrokerKeepsItsAdvertisedAddress(t *testing.T) {
	three(t, func(t *testing.T, g *testGroup, _ int) {
		for i := range g.members {
			g.configure(i, "brokerIP1=192.0.2.7", protocol.NoPermission)
		}
	})
}

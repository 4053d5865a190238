package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/raftmq/raftmq/internal/nodes/layout"
)

func floatingCluster() *Config {
	c := Default()
	c.Floating.Enabled, c.Admin.Listen = true, ":8082"
	for i, name := range []string{"a", "b"} {
		g := DefaultBroker()
		g.Name, g.Raft.Insecure = name, true
		for n := range 3 {
			g.Peers = append(g.Peers, Peer{ID: fmt.Sprint("n", n), Raft: fmt.Sprintf("10.0.0.1%d:409%d1", n, i+1), Client: fmt.Sprintf("10.0.0.2%d:109%d1", n, i+1)})
		}
		c.Brokers = append(c.Brokers, g)
	}
	return &c
}

func TestFloatingAddressesAreValidated(t *testing.T) {
	if problems := floatingCluster().Validate(); len(problems) > 0 {
		t.Fatal(problems)
	}
	host := func(host string) func(*Config) {
		return func(c *Config) {
			c.Brokers[0].Peers[1].Client, c.Brokers[1].Peers[1].Client = JoinAddress(host, 11911), JoinAddress(host, 11921)
		}
	}
	for want, change := range map[string]func(*Config){
		`Raft on node "n1" uses it`:  host("10.0.0.11"),
		`Raft on node "n2" uses it`:  host("10.0.0.12"),
		`: node "n0" uses it`:        host("10.0.0.20"),
		"mq.example.com cannot be":   host("mq.example.com"),
		"fd00::1 cannot be":          host("fd00::1"),
		"127.0.0.9 cannot be":        host("127.0.0.9"),
		"a NameServer uses it":       func(c *Config) { c.Namesrv.Addrs = []string{"10.0.0.20:9876"} },
		"the admin port of":          func(c *Config) { c.Brokers[0].Peers[0].Admin = "10.0.0.20:8082" },
		"has the client hosts":       func(c *Config) { c.Brokers[1].Peers[0].Client = "10.0.0.30:10921" },
		"has client_listen":          func(c *Config) { c.Brokers[1].Peers[0].Listen = ":10921" },
		"broker.b.listen binds only": func(c *Config) { c.Brokers[1].Listen = "10.0.0.10" },
		"grpc.listen binds only":     func(c *Config) { c.GRPC.Listen = "127.0.0.1:8081" },
		"a rehearsal could take":     func(c *Config) { c.Tier.Rehearsal = true },
		"share the machine":          func(c *Config) { c.Brokers[0].Peers[1].Raft = "10.0.0.10:41911" },
		"both use 10.0.0.10:10911":   func(c *Config) { c.Floating.Port = 10911 },
	} {
		c := floatingCluster()
		change(c)
		if got := fmt.Sprint(c.Validate()); !strings.Contains(got, want) {
			t.Errorf("want %q, got %s", want, got)
		}
	}
}

func TestNodesAreNotReachedAtTheirFloatingAddress(t *testing.T) {
	c := floatingCluster().withLayout(&layout.Layout{Nodes: []layout.Node{
		{Name: "n3", Host: "10.0.0.23", RaftHost: "10.0.0.13", Admin: ":8082"},
		{Name: "n4", Host: "10.0.0.14", RaftHost: "10.0.0.14", Admin: ":8082"},
		{Name: "n5", Host: "10.0.0.25", RaftHost: "10.0.0.15", Admin: "10.0.0.25:8082"},
	}})
	for node, want := range map[string]string{
		"n1": "10.0.0.21 10.0.0.11:40900 10.0.0.11:8082",
		"n3": "10.0.0.23 10.0.0.13:40900 10.0.0.13:8082",
		"n4": "invalid IP 10.0.0.14:40900 10.0.0.14:8082",
		"n5": "10.0.0.25 10.0.0.15:40900 10.0.0.15:8082",
	} {
		if got := fmt.Sprint(c.FloatingAddress(node), " ", c.FloatingPeer(node), " ", c.DialAdmin(node)); got != want {
			t.Errorf("%s: got %s, want %s", node, got, want)
		}
	}
}

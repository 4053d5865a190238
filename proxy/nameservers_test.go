package proxy

import (
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
)

func TestMostNameServersDecideWhereABrokerGroupIs(t *testing.T) {
	for name, c := range map[string]struct {
		answers []addresses
		want    addresses
	}{
		"one is stale":          {[]addresses{{"a": "old"}, {"a": "new"}, {"a": "new"}}, addresses{"a": "new"}},
		"the last one is stale": {[]addresses{{"a": "new"}, {"a": "new"}, {"a": "old"}}, addresses{"a": "new"}},
		"most know nothing":     {[]addresses{{}, {}, {"a": "new"}}, addresses{"a": "new"}},
		"each knows a part":     {[]addresses{{"a": "1"}, {"b": "2"}}, addresses{"a": "1", "b": "2"}},
		"a tie":                 {[]addresses{{"a": "first"}, {"a": "second"}}, addresses{"a": "first"}},
	} {
		if got := mostNamed(c.answers); !maps.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// The leader's machine also runs a NameServer, and reaches the proxy but not the other machines.
func TestALocalProxyLeavesAnIsolatedMachine(t *testing.T) {
	hosts := []string{"ns", "ns1", "ns2"}
	for _, isolated := range hosts[:2] {
		t.Run(isolated, func(t *testing.T) {
			bubbleWithNameServers(t, 3, hosts, func(t *testing.T, c *cluster) {
				team, in := c.localProxy(c.sim.Ctx, 0)
				defer in.Close()
				app, old := c.dialFrom("127.0.0.1", "127.0.0.1:8081"), c.leader()
				for _, other := range []string{hostOf((old + 1) % 3), hostOf((old + 2) % 3)} {
					c.net.Cut(hostOf(old), other)
					c.net.Cut(isolated, other)
				}
				for _, host := range hosts {
					if host != isolated {
						c.net.Cut(hostOf(old), host)
						c.net.SetLatency("127.0.0.1", host, laterAnswersWait) // the isolated one answers long before
					}
				}
				// At first the isolated NameServer names the old leader, and later no broker at all.
				for i := range 3 {
					began := time.Now()
					c.eventually("a send succeeds", func() bool {
						req := &pb.SendMessageRequest{Messages: []*pb.Message{newMessage("T", fmt.Sprint("id", i))}}
						resp, err := app.SendMessage(as(t.Context(), "producer"), req)
						return err == nil && resp.Status.Code == pb.Code_OK
					})
					c.eventually("the message arrives", func() bool { return team.Report().Finished[0] > 0 })
					if took := time.Since(began); took > 5*time.Second {
						t.Errorf("message %d arrived after %v", i, took)
					}
					pass(15 * time.Second)
				}
			})
		})
	}
}

// The NameServers still name the dead leader, which is no reason to leave a follower that waits for the next one.
func TestRequestsWaitAtAFollowerThroughALongElection(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *cluster) {
		c.createGroup(false, 16, "T")
		host := c.net.Host("127.0.0.1")
		p, err := New(Options{Listener: c.listen(host, 8081), NameServers: c.sim.NameServers, Dial: host.Dial})
		c.sim.Must(err)
		c.sim.Go(func() { _ = p.Run(c.sim.Ctx) })
		dead := c.leader()
		leader, err := p.directory.address(t.Context(), groupName, 0)
		c.sim.Must(err)
		follower := remoteMember{groupName, strings.Replace(leader, hostOf(dead), hostOf((dead+1)%3), 1)}
		c.net.Isolate(hostOf(dead))
		c.net.Cut(hostOf((dead+1)%3), hostOf((dead+2)%3))
		w := &watchdog{remoteMember: follower, proxy: p, waiting: map[*watchedRequest]bool{
			{connections: p.own.brokers.general, cancel: func() { t.Error("the follower was given up") }}: true,
		}}
		c.eventually("the follower misses its leader", func() bool { return w.ping(w.address, nil) == pingLeaderless })
		for range 5 {
			pass(w.examine(nil))
		}
	})
}

func TestSilentNameServersDelayALookupOnlyBriefly(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *cluster) {
		servers := c.sim.NameServers
		for _, host := range []string{"frozen1", "frozen2"} {
			defer c.listen(c.net.Host(host), 9876).Close()
			servers = append([]string{host + ":9876"}, servers...)
			lookups, err := client.New(client.Options{NameServers: servers, Dial: c.net.Host(appHost).Dial})
			c.sim.Must(err)
			defer lookups.Close()
			began := time.Now()
			found, err := askNameServers(lookups)
			if took := time.Since(began); err != nil || found[groupName] == "" || took > 2*firstHalfWait {
				t.Errorf("%v: got %v, %v after %v", servers, found, err, took)
			}
		}
	})
}

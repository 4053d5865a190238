package catalog

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/internal/namesrvkv"
	"github.com/raftmq/raftmq/namesrv"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

var kvSeeds = flag.Int("kv-seeds", 2, "the number of seeds of TestKVUnderFaults")

const secondNameServer = "10.1.0.2:9876"

// The answers to a get besides a value.
const (
	noSuchKey = "no such key"
	notReady  = "not ready"
)

// restartNameServer replaces a NameServer by one with the options that a cluster file gives it.
func (c *cluster) restartNameServer(addr string) {
	o := namesrv.Options{Cluster: clusterName}
	for _, g := range c.groups {
		o.Groups = append(o.Groups, g.name)
	}
	c.StartNameServer(addr, o)
	c.run(10 * step) // the client notices that its connection has closed
}

func (c *cluster) addNameServer() {
	c.NameServers = append(c.NameServers, secondNameServer)
	c.restartNameServer(secondNameServer)
}

func (c *cluster) putKV(addr, key, value string) error {
	return target{c, c.client, addr}.ask(protocol.CodePutKVConfig, &protocol.PutKVHeader{Namespace: "N", Key: key, Value: value}, nil)
}

func (c *cluster) deleteKV(addr, key string) error {
	return target{c, c.client, addr}.ask(protocol.CodeDeleteKVConfig, &protocol.KVHeader{Namespace: "N", Key: key}, nil)
}

func (c *cluster) getKV(addr, key string) string {
	c.t.Helper()
	resp, err := target{c, c.client, addr}.invoke(protocol.CodeGetKVConfig, &protocol.KVHeader{Namespace: "N", Key: key}, nil)
	switch {
	case client.IsCode(err, protocol.QueryNotFound):
		return noSuchKey
	case err != nil:
		c.refused(err, protocol.RemarkNotReady)
		return notReady
	}
	value, _ := resp.Ext.Get("value")
	return value
}

func (c *cluster) wantKV(addr, key, want string) {
	c.t.Helper()
	if got := c.getKV(addr, key); got != want {
		c.t.Fatalf("%s at %s is %.64q, want %.64q", key, addr, got, want)
	}
}

// awaitKV waits until a NameServer is ready, and checks its first answer.
func (c *cluster) awaitKV(addr, key, want string) {
	c.t.Helper()
	c.until(func() string {
		if c.getKV(addr, key) == notReady {
			return addr + " is not ready"
		}
		return ""
	})
	c.wantKV(addr, key, want)
}

func (g *group) storedKV() map[string]string {
	return namesrvkv.FromRecords(g.state().Access().Texts)["N"]
}

func TestKVEntriesSurviveTheRestartOfEverything(t *testing.T) {
	for name, sizes := range map[string][]int{"one broker group": {1}, "two broker groups": {1, 1}} {
		t.Run(name, func(t *testing.T) {
			simulate(t, sizes, func(c *cluster) {
				c.addNameServer()
				c.start(c.groups...)
				c.must(c.putKV(nameServer, "k", "v"))
				c.wantKV(nameServer, "k", "v")
				c.awaitKV(secondNameServer, "k", "v")
				c.must(c.putKV(secondNameServer, "other", "w"))
				c.must(c.putKV(secondNameServer, "gone", "v"))
				c.must(c.deleteKV(nameServer, "gone"))
				c.wantKV(nameServer, "gone", noSuchKey)
				c.refused(c.putKV(nameServer, strings.Repeat("k", 2000), "v"), "stores at most 1024")

				for _, g := range c.groups {
					g.crash()
				}
				c.wantKV(nameServer, "k", "v")
				c.refused(c.putKV(nameServer, "k", "unreplicated"), "has no leader")
				c.restartNameServer(nameServer)
				c.run(time.Minute)
				c.wantKV(nameServer, "k", notReady)
				c.start(c.groups...)
				for key, want := range map[string]string{"k": "v", "other": "w", "gone": noSuchKey} {
					c.awaitKV(nameServer, key, want)
				}
			})
		})
	}
}

func TestKVWaitsForTheCatalogGroup(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		c.start(c.groups...)
		c.must(c.putKV(nameServer, "k", "v"))
		c.groups[0].crash()
		c.restartNameServer(nameServer)
		c.run(time.Minute)
		c.wantKV(nameServer, "k", notReady)
		c.refused(target{c, c.client, nameServer}.ask(protocol.CodeGetKVListByNamespace, &protocol.NamespaceHeader{Namespace: "N"}, nil), "g0 has not sent")
		c.refused(c.putKV(nameServer, "k", "unreplicated"), "g0, which stores the KV entries, has no leader")
		c.start(c.groups[0])
		c.awaitKV(nameServer, "k", "v")
	})
}

func TestKVPutRightAfterARestartIsReplicated(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		c.start(c.groups...)
		c.StopNameServer(nameServer)
		c.run(10 * time.Second)
		c.restartNameServer(nameServer)
		c.must(c.putKV(nameServer, "k", "v"))
		if stored := c.groups[0].storedKV(); stored["k"] != "v" {
			c.t.Errorf("the broker group stores %q", stored)
		}
	})
}

func TestKVChangesInMemoryAreHandedOver(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		g := c.groups[0]
		g.level = state.LevelTopicKinds - 1
		c.start(g)
		c.wantKV(nameServer, "old", noSuchKey)
		c.must(c.putKV(nameServer, "old", "from release 0.6"))
		c.must(c.putKV(nameServer, "gone", "v"))
		c.wantKV(nameServer, "old", "from release 0.6")
		if stored := g.storedKV(); len(stored) > 0 {
			c.t.Errorf("a broker group of release 0.6 stores %q", stored)
		}
		g.crash()
		g.level = 0
		awaitStored := func(keys ...string) {
			c.start(g)
			c.until(func() string {
				stored := g.storedKV()
				if len(stored) != len(keys) || slices.ContainsFunc(keys, func(key string) bool { return stored[key] == "" }) {
					return fmt.Sprintf("the broker group stores %q", stored)
				}
				return ""
			})
		}
		awaitStored("old", "gone")

		g.crash()
		c.restartNameServer(nameServer)
		c.must(c.putKV(nameServer, "new", "without a broker"))
		c.must(c.deleteKV(nameServer, "gone"))
		c.wantKV(nameServer, "new", "without a broker")
		c.wantKV(nameServer, "gone", noSuchKey)
		c.wantKV(nameServer, "old", notReady)
		awaitStored("old", "new")
	})
}

func TestKVEntriesAreNoConflictInAnAdoption(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		first, second := c.groups[0], c.groups[1]
		first.alone, second.alone = true, true
		c.start(first)
		c.must(c.putKV(nameServer, "k", "v"))
		c.start(second)
		c.must(c.putKV(nameServer, "both", "v"))
		if stored := second.storedKV(); stored["both"] != "v" {
			c.t.Errorf("the second of two independent broker groups stores %q", stored)
		}
		for _, g := range c.groups {
			g.crash()
			g.alone = false
		}
		c.start(c.groups...)
		_, err := c.adopt("")
		c.must(err)
		c.must(c.putKV(nameServer, "later", "v"))
		c.wantKV(nameServer, "k", "v")
		c.until(func() string {
			if stored := second.storedKV(); len(stored) != 3 {
				return fmt.Sprintf("the second broker group stores %q", stored)
			}
			return ""
		})
	})
}

// A NameServer can lose its copy, or the connection for its writes, without a request of the leader failing.
func TestKVEntriesAreSentAgainToANameServerThatLacksThem(t *testing.T) {
	simulate(t, []int{1}, func(c *cluster) {
		var has atomic.Bool
		server := remoting.NewServer(remoting.ServerOptions{Handler: remoting.HandlerFunc(func(r *remoting.Request) {
			ext := fields{protocol.RegisterTableField, "", namesrvkv.GroupField, "g0"}
			if r.Code == namesrvkv.CodeTable {
				has.Store(true)
			} else if has.Load() {
				ext = append(ext, namesrvkv.VersionField, "0")
			}
			r.Reply(&remoting.Command{Ext: ext.AppendFields(nil)})
		})})
		ln, err := c.net.Host("10.1.0.2").Listen(secondNameServer)
		c.must(err)
		c.Go(func() { _ = server.Serve(c.ctx, ln) })
		c.NameServers = append(c.NameServers, secondNameServer)
		c.start(c.groups...)
		for range 2 {
			c.until(func() string {
				if !has.Load() {
					return "the NameServer lacks the entries"
				}
				return ""
			})
			c.run(5 * time.Second)
			has.Store(false)
		}
	})
}

// The entries share the access table and the catalog with the users.
func TestLargeKVEntriesDoNotHoldUpUsers(t *testing.T) {
	simulate(t, []int{1, 1}, func(c *cluster) {
		g0, g1 := c.groups[0], c.groups[1]
		c.start(c.groups...)
		g1.crash()
		value := strings.Repeat("v", 65_000)
		for i := range 10 { // more than one log entry holds
			c.must(c.putKV(nameServer, fmt.Sprint("User:", i), value))
		}
		c.must(g0.at().putUser("admin", "a password"))
		c.start(g1)
		c.converge()
		if entries, texts := len(g1.storedKV()), g1.state().Access().Texts; entries != 10 || texts["User:admin"] == "" || texts["User:0"] != "" {
			c.t.Errorf("the second broker group has %d entries among %d texts", entries, len(texts))
		}
		c.wantKV(nameServer, "User:admin", noSuchKey)
	})
}

// TestKVUnderFaults writes through two NameServers while they restart and the catalog group changes its leader. A
// NameServer that has answered a change shows it, and one that has restarted shows no state from before an acknowledged
// change.
func TestKVUnderFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes minutes of virtual time")
	}
	for seed := range *kvSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			simulate(t, [][]int{{3}, {3, 1}}[seed%2], func(c *cluster) { c.runKVHistory(rand.New(rand.NewPCG(uint64(seed), 1))) })
		})
	}
}

func (c *cluster) runKVHistory(rng *rand.Rand) {
	c.addNameServer()
	g := c.groups[0]
	c.start(c.groups...)
	possible := map[string][]string{"a": {noSuchKey}, "b": {noSuchKey}} // the last acknowledged value, and those of the failed changes
	acknowledged := 0
	for i := range 20 {
		addr, key, value := c.NameServers[rng.IntN(2)], string(rune('a'+rng.IntN(2))), fmt.Sprint(i)
		fault, delay := rng.IntN(4), time.Duration(rng.IntN(12))*step
		done := make(chan error, 1)
		if rng.IntN(4) == 0 {
			value = noSuchKey
			go func() { done <- c.deleteKV(addr, key) }()
		} else {
			go func() { done <- c.putKV(addr, key, value) }()
		}
		c.run(delay)
		switch leader := g.leader(); fault {
		case 0:
			leader.crash()
		case 1:
			_ = leader.broker.Node().TransferLeadership(c.ctx, "") // the history goes on if it fails
		}
		if err := <-done; err != nil {
			possible[key] = append(possible[key], value)
		} else {
			possible[key] = []string{value}
			c.wantKV(addr, key, value)
			acknowledged++
		}
		c.start(g)
		addr = c.NameServers[rng.IntN(2)]
		c.restartNameServer(addr)
		for key, values := range possible {
			c.until(func() string {
				got := c.getKV(addr, key)
				if got == notReady {
					return addr + " is not ready"
				} else if !slices.Contains(values, got) {
					c.t.Fatalf("step %d: %s is %q after a restart, want one of %q", i, key, got, values)
				}
				return ""
			})
		}
	}
	if acknowledged == 0 {
		c.t.Error("no change was acknowledged")
	}
}

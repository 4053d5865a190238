package histories

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/remoting/message"
	"github.com/raftmq/raftmq/test/simcluster"
)

// Three broker groups on three nodes register at NameServers that have no cluster file.
func TestReadySignalsAndNameServerRestartsWithoutAClusterFile(t *testing.T) {
	o := simcluster.Options{RealFiles: true, NameServers: -1, Layout: func(c *simcluster.Cluster) { c.NameServers = nameServersOf(production) }}
	simcluster.Run(t, o, func(c *simcluster.Cluster) {
		w := newWorld(c)
		s := newSite(w, production, initialConfig(w, nil))
		s.config.Namesrv.Secret, s.config.Namesrv.HeartbeatInterval = "", time.Second
		var log *job
		c.OnBoot = func(p *simcluster.Process) {
			line, out := "namesrv", log
			if n := w.machineAt(p.Node.Host); n.service != line {
				line = n.withFile(n.service)
			}
			p.Go(func(ctx context.Context) { w.execute(ctx, p.Net, command.Environment{Stdout: out, Stderr: out}, line) })
		}
		// incomplete returns "" if the NameServers answer as they will later, and fails the test if one is wrong.
		incomplete := func() string {
			for _, address := range c.NameServers {
				asker, err := client.New(client.Options{NameServers: []string{address}, Dial: c.Net.Host(simcluster.ClientHost).Dial})
				c.Must(err)
				defer asker.Close()
				route, err := asker.Route(c.Ctx, message.SelfTestTopic)
				if errors.Is(err, client.ErrNoRoute) || (err == nil && len(route.Brokers) < 3) {
					t.Errorf("%s gives an incomplete route: %+v, %v", address, route, err)
				}
				if _, unknown := asker.Route(c.Ctx, "unknown"); err != nil || !errors.Is(unknown, client.ErrNoRoute) {
					return fmt.Sprintf("%s: %v, %v", address, err, unknown)
				}
			}
			return ""
		}
		for _, start := range []string{"empty", "with data"} {
			for _, n := range append(s.nodes[:3:3], s.nameServers...) {
				if log != nil {
					n.Crash()
				}
			}
			log = &job{}
			s.boot()
			c.UntilEvery(5*time.Millisecond, func() string {
				return simcluster.Unless(strings.Count(log.output(), "] boot success") >= 9, "%s: not all members have booted", start)
			})
			if problem := incomplete(); problem != "" {
				t.Errorf("%s, after boot success: %s", start, problem)
			}
		}
		s.nameServers[0].Crash()
		s.nameServers[0].Boot()
		restarted := time.Now()
		c.UntilEvery(20*time.Millisecond, incomplete)
		if waited := time.Since(restarted); waited > 2*time.Second {
			t.Errorf("a restarted NameServer was not ready for %v", waited)
		}
	})
}

// compose is a compose file with a NameServer and independent masters, all with default timeouts.
type compose struct {
	*world
	nameServer *simcluster.Node
	log        *job
}

const composeNameServer = production + "201:9876"

// masterFile is like what mqbroker makes of a broker.conf, but without loopback addresses, which simulated hosts lack.
const masterFile = `
node: %[1]s
data_dir: %[3]s
linger: 0s
namesrv: {addrs: ["%[4]s"], doors: 0}
admin: {listen: "%[2]s:8082"}
grpc: {listen: ""}
broker:
  - name: %[1]s
    peer: [{id: %[1]s, raft: "%[2]s:10912", client: "%[2]s:10911"}]
    raft: {insecure: true}
    topic: {auto_create: true}
    store: {commitlog_file_size: 1MiB, boundary_size: 1MiB, disk_reserve: 4MiB}
`

func runCompose(t *testing.T, test func(c *compose)) {
	simcluster.Run(t, simcluster.Options{RealFiles: true, NameServers: -1, Layout: func(*simcluster.Cluster) {}}, func(sim *simcluster.Cluster) {
		c := &compose{world: newWorld(sim), nameServer: sim.AddNode("namesrv", hostOf(composeNameServer))}
		sim.OnBoot = func(p *simcluster.Process) {
			line, out := "namesrv", c.log
			if p.Node != c.nameServer {
				file := filepath.Join(p.RealDir, "cluster.yaml")
				c.Must(os.WriteFile(file, fmt.Appendf(nil, masterFile, p.Node.Name, p.Node.Host, p.RealDir, composeNameServer), 0o600))
				line = "broker -c " + file
			}
			p.Go(func(ctx context.Context) { c.execute(ctx, p.Net, command.Environment{Stdout: out, Stderr: out}, line) })
		}
		test(c)
	})
}

// restart stops all machines, the last first, and starts the NameServer and the given masters.
func (c *compose) restart(masters ...*simcluster.Node) {
	for i := range c.Nodes {
		c.Nodes[len(c.Nodes)-1-i].Stop()
		c.Pass(3 * time.Second) // the others notice
	}
	c.log = &job{}
	for _, n := range append(masters, c.nameServer) {
		n.Boot()
	}
}

// awaitBoot returns how long it takes until so many masters have logged "boot success".
func (c *compose) awaitBoot(masters int) time.Duration {
	began := time.Now()
	c.UntilEvery(5*time.Millisecond, func() string {
		return simcluster.Unless(strings.Count(c.log.output(), "] boot success") >= masters, "not booted:\n%s", c.log.output())
	})
	return time.Since(began)
}

func (c *compose) use(f func(*client.Client) error) error {
	cl, err := client.New(client.Options{NameServers: []string{composeNameServer}, Dial: c.Net.Host(simcluster.ClientHost).Dial})
	c.Must(err)
	defer cl.Close()
	return f(cl)
}

func (c *compose) send(topic string) error {
	return c.use(func(cl *client.Client) error {
		_, err := cl.NewProducer(client.ProducerOptions{Retries: -1}).Send(c.Ctx, &client.Message{Topic: topic, Body: []byte("x")})
		return err
	})
}

func (c *compose) route(topic string) error {
	return c.use(func(cl *client.Client) error {
		_, err := cl.Route(c.Ctx, topic)
		return err
	})
}

func TestASingleBrokerIsUsableWithinTwoSeconds(t *testing.T) {
	runCompose(t, func(c *compose) {
		a := c.AddNode("a", production+"10")
		for _, start := range []string{"empty", "with-data", "again"} {
			c.restart(a)
			began := time.Now()
			c.awaitBoot(1)
			c.Must(c.send(start))
			if err := c.route("unknown"); !errors.Is(err, client.ErrNoRoute) || time.Since(began) > 2*time.Second {
				t.Errorf("%s: after %v, an unknown topic: %v", start, time.Since(began), err)
			}
			c.Pass(5 * time.Second)
		}
	})
}

func TestANameServerWaitsForAMasterThatRestartsLate(t *testing.T) {
	runCompose(t, func(c *compose) {
		a, b := c.AddNode("a", production+"10"), c.AddNode("b", production+"11")
		c.restart(b)
		c.awaitBoot(1)
		c.Must(c.send("only-on-b"))
		a.Boot()
		c.awaitBoot(2)

		c.restart(a)
		for range 40 {
			c.Pass(500 * time.Millisecond)
			if err := c.route("only-on-b"); errors.Is(err, client.ErrNoRoute) {
				t.Fatalf("the topic of the late master is called unknown: %v", err)
			}
		}
		b.Boot()
		if took := c.awaitBoot(2); took > 2*time.Second {
			t.Errorf("the wait went on for %v after the late master had started", took)
		}
		c.Must(c.route("only-on-b"))
		c.Pass(3 * time.Second)

		// A master that is gone for good is waited for once.
		for _, want := range []time.Duration{30 * time.Second, 0} {
			c.restart(a)
			if took := c.awaitBoot(1); took < want || took > want+2*time.Second {
				t.Errorf("the remaining master booted after %v, want about %v", took, want)
			}
			c.Pass(3 * time.Second)
		}
	})
}

package command

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/console"
	"github.com/raftmq/raftmq/internal/nodes/layout"
)

// stragglerWait is how long the other nodes may take to send their layouts after the first has.
const stragglerWait = 200 * time.Millisecond

// Current returns a cluster file with the nodes, members and addresses of the running cluster. It asks the nodes that c
// knows and, if none answers, those that are registered at its NameServers. It returns c if they have no layout.
func Current(ctx context.Context, c *config.Loaded, credentials *console.Credentials, env Environment) *config.Loaded {
	c, _ = Locate(ctx, c, credentials, env)
	return c
}

// Locate is Current, and also returns the admin ports to ask. They include those that have answered, because this
// machine may reach a node at another address than the registered one.
func Locate(ctx context.Context, c *config.Loaded, credentials *console.Credentials, env Environment) (*config.Loaded, []string) {
	if len(c.Brokers) == 0 {
		return c, nil
	}
	l, ports, answered := newestLayout(ctx, c, credentials, AdminAddresses(&c.Config))
	if !answered && len(c.Namesrv.Addrs) > 0 {
		l, ports, _ = newestLayout(ctx, c, credentials, portsAtNameServers(ctx, c, credentials, env))
	}
	if l == nil {
		return c, AdminAddresses(&c.Config)
	}
	if cached := c.Layout(); cached != nil && cached.ID == l.ID && cached.Version > l.Version {
		l = cached
	}
	c = c.WithRegistered(l, c.Node)
	registered := AdminAddresses(&c.Config)
	return c, append(registered, slices.DeleteFunc(ports, func(port string) bool { return slices.Contains(registered, port) })...)
}

// newestLayout returns the newest layout of c's cluster that the admin ports have, or nil, and those that have one.
// answered is false if it is worth asking elsewhere.
func newestLayout(ctx context.Context, c *config.Loaded, as *console.Credentials, ports []string) (newest *layout.Layout, from []string, answered bool) {
	ctx, cancel := WithTimeout(ctx, LookTimeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, port := range ports {
		wg.Go(func() {
			l, err := console.Layout(ctx, as.Client(port))
			isOurs := err == nil && describes(l, c)
			if refused, ok := errors.AsType[*console.RefusedError](err); !isOurs && (!ok || refused.Status >= http.StatusInternalServerError) {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			if isOurs && (newest == nil || l.Version > newest.Version) {
				newest = l
				AfterFunc(ctx, stragglerWait, cancel)
			}
			answered = true
			if isOurs {
				from = append(from, port)
			}
		})
	}
	wg.Wait()
	return newest, from, answered
}

// describes reports whether a layout can be that of c's cluster. Its names become paths, so they are checked too.
func describes(l *layout.Layout, c *config.Loaded) bool {
	if cached := c.Layout(); cached != nil && cached.Cluster != "" && cached.Cluster != l.Cluster {
		return false
	}
	return l.Group(c.Brokers[0].Name) != nil && slices.ContainsFunc(c.Nodes(), func(node string) bool { return l.Node(node) != nil }) &&
		!slices.ContainsFunc(l.Groups, func(g layout.Group) bool { return config.CheckForm("name", g.Name) != nil }) &&
		!slices.ContainsFunc(l.Nodes, func(n layout.Node) bool { return config.CheckForm("name", n.Name) != nil })
}

// portsAtNameServers returns the admin ports of the brokers that are registered under the name of c's cluster.
func portsAtNameServers(ctx context.Context, c *config.Loaded, credentials *console.Credentials, env Environment) []string {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var ports []string
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, address := range c.Namesrv.Addrs { // at the same time, since some may have left with their nodes
		wg.Go(func() {
			f := &Client{Env: env, Namesrv: address, found: new(fileConnection(&c.Config, "the cluster file"))}
			if credentials != nil {
				f.login = &Login{AccessKey: credentials.User, SecretKey: credentials.Password}
			}
			found, _, _ := registeredPorts(ctx, f, c.Cluster, LookTimeout) // the caller reports that the nodes do not answer
			if confirmed, _ := confirmPorts(ctx, found, credentials); len(confirmed) > 0 {
				cancel()
				mu.Lock()
				defer mu.Unlock()
				ports = append(ports, confirmed...)
			}
		})
	}
	wg.Wait()
	slices.Sort(ports)
	return slices.Compact(ports)
}

// Current is Configuration with the nodes and members of the running cluster, which is asked once.
func (a *Admin) Current(ctx context.Context) (file string, c *config.Loaded, err error) {
	if file, c, err = a.Configuration(); c == nil || err != nil || len(a.Addresses) > 0 {
		return file, c, err
	}
	if a.current == nil {
		credentials, err := a.Credentials()
		if err != nil {
			return "", nil, err
		}
		a.current, a.ports = Locate(ctx, c, credentials, a.Settings.Env)
	}
	return file, a.current, nil
}

// WithoutRetired returns a cluster file without the broker groups that the nodes call retired, and without the nodes
// that had only such broker groups. The operator is told to stop those.
func WithoutRetired(c *config.Loaded, found *console.Nodes) *config.Config {
	if l := c.Layout(); l != nil {
		needed := *l
		needed.Nodes = slices.DeleteFunc(slices.Clone(l.Nodes), func(n layout.Node) bool {
			hadRetired := slices.ContainsFunc(l.Groups, func(g layout.Group) bool { return slices.Contains(found.Retired, g.Name) && g.Member(n.Name) != nil })
			return hadRetired && !slices.ContainsFunc(c.Groups(n.Name), func(b *config.Broker) bool { return !slices.Contains(found.Retired, b.Name) })
		})
		c = c.WithRegistered(&needed, c.Node)
	}
	rest := c.Config
	rest.Brokers = slices.DeleteFunc(slices.Clone(c.Brokers), func(b config.Broker) bool { return slices.Contains(found.Retired, b.Name) })
	return &rest
}

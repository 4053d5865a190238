package command

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/console"
)

// discover is Look through NameServers. The admin ports do not get the token, because the user has not named them.
func (a *Admin) discover(ctx context.Context, credentials *console.Credentials) (*console.Nodes, error) {
	to, err := a.connection()
	if err != nil {
		return nil, err
	}
	ports, groups, err := registeredPorts(ctx, &Client{
		Env:         a.Settings.Env,
		Namesrv:     a.nameServers(),
		credentials: a.User,
		found:       &to,
	}, "", ClientTimeout)
	if err != nil {
		return nil, err
	}

	confirmed, failures := confirmPorts(ctx, ports, credentials)
	if len(confirmed) == 0 {
		return nil, errors.Join(fmt.Errorf("no admin port was found through NameServer %s:\n  %s\nspecify one with --admin HOST:PORT, or a cluster file with -c",
			a.nameServers(), strings.Join(failures, "\n  ")), a.skipped)
	}

	found := credentials.LookAt(ctx, confirmed)
	if len(found.Members) == 0 {
		return nil, a.unanswered(found)
	}
	found.Known = append(found.Known, groups...)
	for _, group := range found.Unseen() {
		found.Silent = append(found.Silent,
			fmt.Sprintf("broker group %s: no admin port was reached through NameServer %s; specify one with --admin", group, a.nameServers()))
	}
	return found, nil
}

// confirmPorts returns the admin ports that serve the broker that they were found for. A loopback or default address
// may be the admin port of another cluster.
func confirmPorts(ctx context.Context, ports map[string]adminPort, credentials *console.Credentials) (confirmed, failures []string) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	for broker, port := range ports {
		wg.Go(func() {
			err := port.check(ctx, credentials, broker)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				failures = append(failures, fmt.Sprintf("broker %s: %v", broker, err))
			} else {
				confirmed = append(confirmed, port.address)
			}
		})
	}
	wg.Wait()
	slices.Sort(confirmed)
	slices.Sort(failures)
	return slices.Compact(confirmed), failures
}

// registeredPorts maps the client address of every registered broker to its admin port. names are the broker groups
// that are registered or expected.
func registeredPorts(ctx context.Context, f *Client, cluster string, timeout time.Duration) (ports map[string]adminPort, names []string, err error) {
	ports = map[string]adminPort{}
	err = f.Connect(func(c *client.Client) error {
		listCtx, cancel := WithTimeout(ctx, timeout)
		defer cancel()
		groups, err := c.Admin().Cluster(listCtx, cluster)
		if err != nil {
			return err
		}
		if names, err = c.Admin().Absent(listCtx, cluster); err != nil {
			return err
		}

		var brokers []string
		for i := range groups {
			names = append(names, groups[i].Name)
			brokers = slices.AppendSeq(brokers, maps.Values(groups[i].Addrs))
		}
		if len(brokers) == 0 {
			return errors.New("no broker is registered; specify an admin port with --admin HOST:PORT")
		}

		found := make([]adminPort, len(brokers))
		var wg sync.WaitGroup
		for i, broker := range brokers {
			wg.Go(func() { found[i] = adminPortOf(ctx, c, broker) })
		}
		wg.Wait()
		for i, broker := range brokers {
			ports[broker] = found[i]
		}
		return nil
	})
	return ports, names, err
}

// adminPort is what asking a broker for its admin port has yielded.
type adminPort struct {
	address string // "" if the broker did not answer
	err     error  // why the broker did not report the address
}

// adminPortOf asks a broker. If it answers without an address, as an older release or one that refuses this client
// does, the default port on its host is assumed.
func adminPortOf(ctx context.Context, c *client.Client, broker string) adminPort {
	ctx, cancel := WithTimeout(ctx, LookTimeout)
	defer cancel()
	info, err := c.Admin().BrokerInfo(ctx, broker)
	switch {
	case err != nil && !errors.As(err, new(*client.ResponseError)):
		return adminPort{err: err}
	case info["adminAddress"] != "":
		return adminPort{address: info["adminAddress"]}
	}
	host, _, _ := net.SplitHostPort(broker)
	_, port, _ := net.SplitHostPort(adminDefault)
	return adminPort{net.JoinHostPort(host, port), err}
}

// check returns an error unless the port serves the broker. The error includes the broker's refusal, which is then the
// real cause.
func (p adminPort) check(ctx context.Context, credentials *console.Credentials, broker string) error {
	if p.address == "" {
		return p.err
	}
	err := checkServes(ctx, credentials.Client(p.address), broker)
	if err != nil && p.err != nil {
		return fmt.Errorf("%w; the default port was tried instead: %w", p.err, err)
	}
	return err
}

// checkServes returns an error unless the process at an admin port runs the member with the given client address.
func checkServes(ctx context.Context, port console.Client, broker string) error {
	ctx, cancel := WithTimeout(ctx, LookTimeout)
	defer cancel()
	process, err := port.Process(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(process.Members, func(m console.MemberView) bool { return m.Address == broker }) {
		return fmt.Errorf("admin port %s belongs to another broker", port.Address)
	}
	return nil
}

package backup

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/internal/machine"
)

// checkIsolated returns nil if the cluster file of a rehearsal names no node and no NameServer of a running cluster. A
// NameServer could send the running cluster's clients to the restored broker groups.
func (o *restoreCommand) checkIsolated(cmd *cobra.Command, c *config.Config, all []*bucketRestore) error {
	nodes := command.CredentialsFor(c, o.settings.Env.Environ).LookAt(cmd.Context(), command.AdminAddresses(c))
	const ownNodes = "a rehearsal's cluster file must name only nodes of its own, which are not started yet. Nothing was changed"
	if len(nodes.Denied) > 0 {
		return command.Usagef("a node is running at %s; %s", nodes.Denied[0].Address, ownNodes)
	}
	for _, m := range nodes.Members {
		if m.Recovered {
			return command.Usagef("%s of %s is running and has data; %s", m.Node, m.Group, ownNodes)
		}
	}
	const ownNameServers = "a rehearsal needs NameServers of its own. Nothing was changed"
	for _, address := range c.Namesrv.Addrs {
		wasUsed := slices.ContainsFunc(all, func(r *bucketRestore) bool {
			return r.prepared != nil && slices.Contains(r.prepared.NameServers(), address)
		})
		switch registered, stopped, err := o.registeredAt(cmd.Context(), address); {
		case len(registered) > 0:
			return command.Usagef("broker group %s is registered at the NameServer %s; %s", command.Plain(registered[0].Name), address, ownNameServers)
		case stopped && wasUsed:
			return command.Usagef("the NameServer %s is down, and the cluster that wrote the backup uses this address; %s\nif it is the rehearsal's own, start it first", address, ownNameServers)
		case err != nil && !stopped:
			return command.Usagef("cannot tell whether the NameServer %s serves another cluster: %v; %s", address, err, ownNameServers)
		}
	}
	return nil
}

// registeredAt returns the broker groups that a NameServer knows. stopped means that its host refuses the connection.
func (o *restoreCommand) registeredAt(ctx context.Context, address string) (registered []client.ClusterBroker, stopped bool, err error) {
	var secured config.Config
	file, err := config.Load(command.SourceOf(o.settings.File, o.settings.Env.Environ))
	if err == nil && file.TLS.Mode == "enforcing" && command.Probe(ctx, address, command.RemotingGreeting) == command.TLSOnly {
		secured = file.Config // the NameServer may be that of another cluster, without TLS
	}
	dial, err := command.DialerFor(&secured, o.settings.Env.Environ)
	if err != nil {
		return nil, false, err
	}
	if dial == nil {
		dial = machine.Dial
	}

	var refused atomic.Bool
	self := machine.Of(ctx) // the client dials with a context of its own
	c, err := client.New(client.Options{
		NameServers: []string{address},
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			conn, err := dial(machine.With(ctx, self), address)
			refused.Store(errno.Is(err, syscall.ECONNREFUSED))
			return conn, err
		},
	})
	if err != nil {
		return nil, false, err
	}
	defer c.Close()

	registered, err = c.Admin().Cluster(ctx, "")
	return registered, refused.Load(), err
}

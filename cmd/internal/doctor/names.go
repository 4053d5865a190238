package doctor

import (
	"context"
	"fmt"
	"syscall"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/errno"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// nameServers asks each NameServer for the cluster. started says whether one that does not run is a fault.
func (o *observed) nameServers(ctx context.Context, r *report, cluster *config.Config, environ []string, started bool) {
	o.unsigned = map[string]bool{}
	if addrs := cluster.Namesrv.Addrs; len(addrs) == 1 && isOnSeveralMachines(cluster) {
		r.warn("NameServers", addrs[0], "it is the only one: while it is down, clients can neither start nor find a new leader",
			"start one on another machine, add it to namesrv.addrs, reload the brokers, and give clients both addresses")
	}

	if cluster.TLS.Mode != "enforcing" { // the variables may be meant for another cluster
		environ = nil
	}
	dial, err := command.DialerFor(cluster, environ)
	if err != nil {
		r.warn("NameServers", "tls", "they were not checked: "+err.Error(), "set RAFTMQ_TLS_CA to a CA bundle that this user can read")
		return
	}

	for _, address := range cluster.Namesrv.Addrs {
		c, err := client.New(client.Options{NameServers: []string{address}, Dial: dial})
		if err != nil {
			r.wrong("NameServers", address, err.Error(), "correct namesrv.addrs")
			continue
		}
		brokers, err := c.Admin().Cluster(ctx, "")
		if err == nil {
			o.askUnsigned(ctx, c, address)
		}
		c.Close()
		switch {
		case err == nil:
			r.ok("NameServers", address, "registered broker groups: %d", len(brokers))
		case errno.Is(err, syscall.ECONNREFUSED) && !started:
			r.warn("NameServers", address, "nothing listens there", "start it first: raftmq namesrv -c FILE")
		default:
			r.wrong("NameServers", address, fmt.Sprintf("it does not answer: %v", err), "start it, or open its port to this machine")
		}
	}
}

// isOnSeveralMachines reports whether the cluster has nodes that can fail separately.
func isOnSeveralMachines(c *config.Config) bool {
	hosts := map[string]bool{}
	for _, node := range c.Nodes() {
		_, host := c.NodeHosts(node)
		hosts[host] = true
	}
	return len(hosts) > 1
}

// askUnsigned notes whether a NameServer serves a broker's request that has no signature. The request only reads.
func (o *observed) askUnsigned(ctx context.Context, c *client.Client, address string) {
	if resp, err := c.Invoke(ctx, address, protocol.CodeQueryDataVersion, nil, nil, protocol.SystemError); err == nil {
		_, refused := resp.Ext.Get(protocol.RegisterRefusedField) // without a secret, it only misses the request's fields
		o.unsigned[address] = !refused
	}
}

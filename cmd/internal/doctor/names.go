package doctor

import (
	"context"
	"fmt"
	"net"
	"syscall"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/cmd/internal/command"
	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/internal/errno"
)

// nameServers asks each NameServer for the cluster. started says whether one that does not run is a fault.
func nameServers(ctx context.Context, r *report, cluster *config.Config, environ []string, started bool) {
	dial, err := nameServerDialer(cluster.TLS, environ)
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

// nameServerDialer uses TLS where NameServers refuse plain text: with the RAFTMQ_TLS_ variables if they are set, else
// with the NameServers' own files.
func nameServerDialer(t config.TLS, environ []string) (func(context.Context, string) (net.Conn, error), error) {
	if t.Mode != "enforcing" {
		return nil, nil
	}
	if dial, err := command.Dialer(environ); dial != nil || err != nil {
		return dial, err
	}
	t = t.Of(config.NameServerNode)
	if t.ClientAuth != "require" && t.CAFile != "" {
		return command.DialerWith("tls.ca_file", t.CAFile)
	}
	return command.Dialer([]string{"RAFTMQ_TLS_CA=" + t.CAFile, "RAFTMQ_TLS_CERT=" + t.CertFile, "RAFTMQ_TLS_KEY=" + t.KeyFile})
}

package process

import (
	"context"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/raftmq/raftmq/cmd/internal/node/pod"
	"github.com/raftmq/raftmq/cmd/internal/osproc"
	"github.com/raftmq/raftmq/config"
)

// SuperviseBroker runs this program again without --supervise, as often as it crashes. It holds the ports that clients
// use; the Raft port is the child's own, so that its death refuses the dials of the other members, which is how they
// notice it at once (design D19).
func SuperviseBroker(ctx context.Context, o Options, node string) error {
	osproc.AnnouncePIDFile(o.PidFile)
	c := o.Config
	var power *pod.Switch
	if pod.Is(o.Env.Environ) {
		power = pod.SwitchOf(c.NodeDir(node))
		if err := power.ForgetQuarantine(); err != nil {
			return err
		}
	}
	return supervise(ctx, supervisor{
		env:          o.Env,
		args:         withoutFlag(o.Env.Args[1:], "--supervise"),
		logger:       newLogger(c.Log, logOutput(o.Env)).Named("supervisor"),
		stopTime:     c.Linger + stopTimeout + 5*time.Second,
		power:        power,
		adminAddress: func() string { return c.AdminAddress(node) },
		ports: func() []port {
			if runtime.GOOS == "windows" {
				return nil // os/exec cannot pass sockets to a child there, so the child opens them
			}
			if now, err := o.Load(); err == nil { // else the child says what is wrong
				c = now
			}
			return clientPorts(c, node)
		},
	})
}

// clientPorts are the ports of a node that clients use.
func clientPorts(c *config.Loaded, node string) []port {
	if !slices.Contains(c.Nodes(), node) {
		return nil // the child learns its ports from the cluster
	}
	var all []port
	for _, g := range c.Groups(node) {
		all = append(all, groupClientPorts(g, node)...)
	}
	if at := c.GRPCAddress(node); at != "" && c.ChoseGRPC(node) {
		all = append(all, port{"grpc", at})
	}
	return append(all, port{"admin", c.AdminAddress(node)})
}

// groupClientPorts are those of one member.
func groupClientPorts(g *config.Broker, node string) []port {
	peer := g.Peer(node)
	all := []port{{"client." + g.Name, g.ClientListen(peer)}}
	if vip := g.VIPListen(peer); vip != "" {
		all = append(all, port{"vip." + g.Name, vip})
	}
	return all
}

// withoutFlag removes a boolean flag from a command line.
func withoutFlag(args []string, flag string) []string {
	return slices.DeleteFunc(slices.Clone(args), func(a string) bool { return a == flag || strings.HasPrefix(a, flag+"=") })
}

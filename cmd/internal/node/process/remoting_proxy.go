package process

import (
	"context"
	"net"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/proxy"
)

// remotingPort opens proxy.remoting_listen, unless that is off or secondGRPC has opened it. As there, a port from
// RocketMQ's file that is taken stops nothing.
func (p *process) remotingPort(servesGRPC bool) ([]service, error) {
	address, isShared := p.config.Proxy.RemotingListen, p.sharesRemotingPort()
	if address == "" || (isShared && servesGRPC) {
		return nil, nil
	}
	switch ln, err := p.listenRemoting(address); {
	case err == nil:
		return []service{p.remotingProxy(ln)}, nil
	case isShared:
		p.logger.Warn(remotingPortTaken, "error", err)
		return nil, nil
	default:
		return nil, err
	}
}

const remotingPortTaken = "remoting clients are not served at remotingListenPort"

// sharesRemotingPort reports whether one port serves both remoting and gRPC, as RocketMQ's remotingListenPort does.
func (p *process) sharesRemotingPort() bool {
	_, remoting, err := config.SplitAddress(p.config.Proxy.RemotingListen)
	_, grpc, grpcErr := config.SplitAddress(p.secondGRPCAt)
	return err == nil && grpcErr == nil && remoting == grpc
}

func (p *process) listenRemoting(address string) (net.Listener, error) {
	return p.listenForClients("remoting", address)
}

// remotingProxy serves remoting clients on ln, and on a further port for each broker group.
func (p *process) remotingProxy(ln net.Listener) service {
	grpc := p.proxyOptions(nil)
	o := proxy.RemotingOptions{
		Listener:           ln,
		Listen:             p.listenRemoting,
		Advertise:          p.config.Proxy.RemotingAdvertise,
		Ports:              p.config.Proxy.Ports(),
		PortsOnDemand:      p.sharesRemotingPort(), // RocketMQ's file asks for one port, and other programs may need the rest
		NameServers:        grpc.NameServers,
		CurrentNameServers: grpc.CurrentNameServers,
		Dial:               grpc.Dial,
		Memory:             p.memory,
		Logger:             p.logger,
		Metrics:            p.metrics,
	}
	o.Limits.Connections, o.Limits.InFlightSize = grpc.SessionsMax, grpc.UnansweredBytesMax
	return service{"remoting port", func(ctx context.Context) error {
		served, err := proxy.NewRemoting(o)
		if err != nil {
			return err
		}
		p.logger.Info("serving remoting clients", "address", ln.Addr().String(), "namesrv", o.NameServers)
		return served.Run(ctx)
	}}
}

package process

import (
	"context"
	"net"

	"github.com/raftmq/raftmq/config"
	"github.com/raftmq/raftmq/proxy"
)

// remotingPort opens proxy.remoting_listen, unless that is off or shares the second gRPC port.
func (p *process) remotingPort() ([]service, error) {
	address := p.config.Proxy.RemotingListen
	if address == "" || p.sharesRemotingPort() {
		return nil, nil
	}
	ln, err := p.listenRemoting(address)
	if err != nil {
		return nil, err
	}
	return []service{p.remotingProxy(ln)}, nil
}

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

package process

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/raftmq/raftmq/cmd/internal/node/preamble"
	"github.com/raftmq/raftmq/proxy"
)

// secondGRPC serves gRPC at Options.SecondGRPC too, with the options of the first port. The default is 8080, which
// other programs often use, so the process does without this port if it is taken. It also serves remoting clients if
// they are to use the same port.
func (p *process) secondGRPC(o proxy.Options) (services []service) {
	address := p.secondGRPCAt
	if address == "" {
		return nil
	}
	if p.sharesRemotingPort() {
		address = p.config.Proxy.RemotingListen
	}
	ln, err := p.listenGRPC(address)
	if err != nil {
		p.logger.Warn("gRPC clients are not served at remotingListenPort", "error", err)
		if p.sharesRemotingPort() {
			p.logger.Warn(remotingPortTaken, "error", err)
		}
		return nil
	}
	if p.sharesRemotingPort() {
		var remoting net.Listener
		ln, remoting = preamble.SplitHTTP2(ln)
		services = append(services, p.remotingProxy(remoting))
	}

	o.Listener, o.Metrics = ln, nil
	return append(services, service{"second grpc port", func(ctx context.Context) error {
		second, err := proxy.New(o)
		if err != nil {
			return err
		}
		return second.Run(ctx)
	}})
}

// metricsPort serves RocketMQ's metrics under every path, as RocketMQ's Prometheus exporter does.
func (p *process) metricsPort(address string) service {
	return service{"metrics port", func(ctx context.Context) error {
		ln, err := p.listen("metrics", address)
		if err != nil {
			return err
		}
		const timeout = 30 * time.Second
		handler := promhttp.HandlerFor(p.rocketMQMetrics, promhttp.HandlerOpts{MaxRequestsInFlight: 4})
		server := &http.Server{Handler: handler, ReadTimeout: timeout, WriteTimeout: timeout}
		defer context.AfterFunc(ctx, func() { server.Close() })()
		if err := server.Serve(ln); !errors.Is(err, http.ErrServerClosed) {
			return err
		}
		return nil
	}}
}

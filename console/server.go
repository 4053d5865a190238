package console

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/console/internal/connlimit"
)

// Server is the HTTP admin port: /healthz, /readyz, /startupz, /metrics and the JSON API under /v1 that the commands use.
type Server struct {
	listener net.Listener
	logger   hclog.Logger
	handlers *handlers
	handler  http.Handler
	options  *Options
	members  memberSets
}

// New returns a Server. It starts nothing.
func New(o Options) *Server {
	if o.Logger == nil {
		o.Logger = hclog.NewNullLogger()
	}
	h := newHandlers(o)
	h.watch.handler = h.routes(o) // a stream repeats its requests through the whole handler
	s := &Server{listener: o.Listener, logger: o.Logger, handlers: h, options: &o}
	s.members.start(h)
	s.handler = &s.members
	return s
}

// Handler is the HTTP handler, for tests.
func (s *Server) Handler() http.Handler { return s.handler }

// Run serves and records the chart history until ctx ends, then waits up to 2 s for open requests. It owns Options.Listener.
func (s *Server) Run(ctx context.Context) error {
	server := &http.Server{
		Handler:           s.handler,
		ReadHeaderTimeout: readTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    headerBytesMax,
		ErrorLog:          errorLog(s.logger),
		BaseContext:       func(net.Listener) context.Context { return context.WithValue(ctx, servingKey{}, ctx) },
	}
	recording, stopRecording := context.WithCancel(ctx)
	var background sync.WaitGroup
	defer background.Wait()
	defer stopRecording()
	background.Go(func() { s.members.record(recording) })
	failed := make(chan error, 1)
	go func() { failed <- server.Serve(connlimit.Listen(s.listener, connectionsMax)) }()
	select {
	case err := <-failed:
		return err
	case <-ctx.Done():
	}
	drain, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if server.Shutdown(drain) != nil {
		server.Close()
	}
	if err := <-failed; !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

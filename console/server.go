package console

import (
	"context"
	"errors"
	"log"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/console/internal/connlimit"
)

// Bounds on what a peer can make the admin port hold.
const (
	connectionsMax  = 256
	headerBytesMax  = 16 << 10
	bodyBytesMax    = 64 << 10
	readTimeout     = 10 * time.Second
	writeTimeout    = 90 * time.Second // longer than a profile of 60 s
	changeTimeout   = 30 * time.Minute // adding a member lasts until it has caught up
	idleTimeout     = 2 * time.Minute
	shutdownTimeout = 2 * time.Second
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

type servingKey struct{}

// serverContext is the context of a change in several steps. It ends with the server, and not with the page that asked: nobody would hear which steps are missing.
func serverContext(r *http.Request) context.Context {
	if serving, ok := r.Context().Value(servingKey{}).(context.Context); ok {
		return serving
	}
	return r.Context()
}

// errorLog takes what net/http complains of.
func errorLog(logger hclog.Logger) *log.Logger {
	return logger.StandardLogger(&hclog.StandardLoggerOptions{ForceLevel: hclog.Debug})
}

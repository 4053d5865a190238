package console

import (
	"context"
	"net/http"
	"sync/atomic"
)

// memberSets passes requests to the handlers of the members that run in the process now. Handlers never see their
// members change: they are replaced.
type memberSets struct{ current atomic.Pointer[memberSet] }

type memberSet struct {
	handlers *handlers
	replaced context.Context
	replace  context.CancelFunc
}

func (s *memberSets) start(h *handlers) {
	next := &memberSet{handlers: h}
	next.replaced, next.replace = context.WithCancel(context.Background())
	if old := s.current.Swap(next); old != nil {
		old.replace()
	}
}

// SetBrokers replaces Options.Brokers while the server runs. Calls must not overlap. Open streams of /v1/watch end, and
// their clients reconnect.
func (s *Server) SetBrokers(brokers []Member) {
	o, old := *s.options, s.members.current.Load().handlers
	o.Brokers = brokers
	h := newHandlers(o)
	h.nodes.started = old.nodes.started
	h.watch.handler = h.routes(o)
	s.members.start(h)
}

func (s *memberSets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	set := s.current.Load()
	if r.URL.Path == "/v1/watch" {
		ctx, cancel := set.until(r.Context())
		defer cancel()
		r = r.WithContext(ctx)
	}
	set.handlers.watch.handler.ServeHTTP(w, r)
}

// until returns a context that also ends when the set is replaced.
func (s *memberSet) until(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(s.replaced, cancel)
	return ctx, func() {
		stop()
		cancel()
	}
}

// record records the chart history of the current members until ctx ends. It passes from one set to the next through
// its files.
func (s *memberSets) record(ctx context.Context) {
	for ctx.Err() == nil {
		set := s.current.Load()
		recording, cancel := set.until(ctx)
		set.handlers.series.run(recording)
		<-recording.Done()
		cancel()
	}
}

package console

import (
	"context"
	"net/http"
	"time"
)

// Drainer keeps the members of this process away from clients.
type Drainer interface {
	Drain()
	// Undrain returns when they take part again.
	Undrain()
	Drained() Drain
}

// Drain is the answer of GET, POST and DELETE /v1/drain: whether the process can be stopped without a request that fails.
type Drain struct {
	Since time.Time `json:"since,omitzero"` // zero: it is not drained
	Safe  bool      `json:"safe"`
	// Waits says what is missing until it is safe.
	Waits []string `json:"waits_for"`
}

func (s *Server) getDrain(w http.ResponseWriter, _ *http.Request) {
	if d := s.drainer(w); d != nil {
		reply(w, http.StatusOK, d.Drained())
	}
}

func (s *Server) drain(w http.ResponseWriter, r *http.Request) {
	if d := s.drainer(w); d != nil {
		s.noteAll(r, requestDrain)
		d.Drain()
		reply(w, http.StatusOK, d.Drained())
	}
}

func (s *Server) undrain(w http.ResponseWriter, r *http.Request) {
	if d := s.drainer(w); d != nil {
		s.noteAll(r, requestUndrain)
		d.Undrain()
		reply(w, http.StatusOK, d.Drained())
	}
}

func (s *Server) drainer(w http.ResponseWriter) Drainer {
	if s.opts.Drainer == nil {
		reply(w, http.StatusNotFound, failure(errNoBroker))
	}
	return s.opts.Drainer
}

// Drain begins to keep the members of the process away from clients.
func (c Client) Drain(ctx context.Context) (d Drain, err error) {
	return d, c.call(ctx, http.MethodPost, "/v1/drain", nil, &d)
}

// Undrain ends that.
func (c Client) Undrain(ctx context.Context) (d Drain, err error) {
	return d, c.call(ctx, http.MethodDelete, "/v1/drain", nil, &d)
}

// Drained says how far it is.
func (c Client) Drained(ctx context.Context) (d Drain, err error) {
	return d, c.call(ctx, http.MethodGet, "/v1/drain", nil, &d)
}

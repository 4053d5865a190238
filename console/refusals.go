package console

import (
	"context"
	"net/http"

	"github.com/raftmq/raftmq/broker"
)

// refuser is a Member that knows what its clients were not allowed.
type refuser interface {
	Refusals() (refusals broker.Refusals, recovered bool)
}

// getRefusals answers with names of users and addresses of clients, so that not everybody may ask.
func (s *Server) getRefusals(w http.ResponseWriter, r *http.Request) {
	m, ok := s.member(w, r)
	if !ok {
		return
	}
	if knows, ok := m.(refuser); ok {
		if refusals, recovered := knows.Refusals(); recovered {
			reply(w, http.StatusOK, refusals)
			return
		}
	}
	reply(w, http.StatusServiceUnavailable, failure(errRecovering))
}

// Refusals asks a member which requests it did not allow, or would not have.
func (c Client) Refusals(ctx context.Context, group string) (r broker.Refusals, err error) {
	return r, c.call(ctx, http.MethodGet, groupPath(group, "refusals"), nil, &r)
}

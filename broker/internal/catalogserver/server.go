package catalogserver

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/raftlog"
)

// Node is what the server needs of its Raft member.
type Node interface {
	ProposeReserved(commands []byte, count int, done raftlog.Completion) error
	ConfirmLeader(done func(leads bool))
	Lineage() string
}

// Server serves the catalog during one term of the catalog group's leader.
type Server struct {
	term  context.Context // ends with the term
	group string
	state *state.State
	node  Node
	found func() error

	writing chan struct{} // holds a token while a change is planned and proposed

	mu      sync.Mutex
	changed chan struct{}   // closed after each write
	permits map[string]bool // the broker groups that may be adopted; true for the one whose records replace the catalog's
}

// New returns a server that works until term ends. It calls found when a new broker group asks to join and there has never been a catalog.
func New(term context.Context, group string, s *state.State, node Node, found func() error) *Server {
	return &Server{term: term, group: group, state: s, node: node, found: found, writing: make(chan struct{}, 1), changed: make(chan struct{})}
}

// ServeConn passes the requests on a connection to answer, one at a time, until the connection ends.
func ServeConn(raw net.Conn, answer func(*Request) *Response) {
	c := newConn(raw, 2*idleTime)
	for {
		var req Request
		if c.decoder.Decode(&req) != nil || c.encoder.Encode(answer(&req)) != nil {
			return
		}
	}
}

// Answer is Call for a request that came over a connection.
func (s *Server) Answer(req *Request) *Response {
	resp, err := s.Call(s.term, req)
	if err != nil {
		return &Response{Failure: FailureOf(err), Remark: err.Error()}
	}
	return resp
}

var errNotLeader = &Error{NotLeader, "the leader of the catalog group has changed"}

// Call answers a request. ctx must end no later than the term. It limits waiting, but does not interrupt a write.
func (s *Server) Call(ctx context.Context, req *Request) (*Response, error) {
	if req.Op == OpJoin && s.state.CatalogCopy().Position().Epoch == "" {
		if err := s.found(); err != nil {
			return nil, err
		}
	}
	if err := s.invalidateIfBehind(ctx, req); err != nil {
		return nil, err
	}
	if err := s.check(req); err != nil {
		return nil, err
	}
	switch req.Op {
	case OpFetch:
		return s.fetch(ctx, req)
	case OpWatch:
		return s.watch(ctx, req)
	case OpChange:
		return s.write(ctx, req, s.planChange)
	case OpPlace:
		return s.write(ctx, req, placements{s.state, s.group}.planPlacement)
	case OpFixLayout:
		return s.write(ctx, req, placements{s.state, s.group}.planFixedLayout)
	case OpSetState:
		return s.write(ctx, req, placements{s.state, s.group}.planState)
	case OpJoin:
		return s.write(ctx, req, s.planJoin)
	case OpAdopt:
		return s.write(ctx, req, s.planAdoption)
	}
	return nil, &Error{Invalid, fmt.Sprintf("the catalog in broker group %s does not know the request %q; upgrade its nodes", s.group, req.Op)}
}

// Epoch returns the epoch of the catalog, or "" if there is none that may be served: it was never founded, its founding was interrupted, it has lost
// changes, or the catalog group was restored or recovered since.
func (s *Server) Epoch() string {
	if p := s.state.Catalog().Position(); p.Lineage == s.node.Lineage() && p.Epoch == s.state.CatalogCopy().Position().Epoch {
		return p.Epoch
	}
	return ""
}

// check enforces invariant 3.
func (s *Server) check(req *Request) error {
	p := s.state.Catalog().Position()
	var why string
	switch {
	case s.Epoch() == "":
		why = "broker group %[1]s has no valid catalog: it was restored, recovered or replaced, or has lost changes"
	case req.Op == OpJoin || req.Op == OpAdopt:
		return nil
	case req.Epoch != p.Epoch || req.Revision > p.Revision:
		why = "broker group %[2]s followed another catalog than the one in %[1]s"
	default:
		return nil
	}
	return &Error{Unavailable, fmt.Sprintf(why+"; run raftmq cluster adopt", s.group, req.Group)}
}

func concerns(rec *state.CatalogRecord, group string) bool {
	return rec.Scope == "" || rec.Scope == group
}

func (s *Server) fetch(ctx context.Context, req *Request) (*Response, error) {
	confirmed := make(chan bool, 1)
	s.node.ConfirmLeader(func(leads bool) { confirmed <- leads })
	select {
	case leads := <-confirmed:
		if !leads {
			return nil, errNotLeader
		}
	case <-ctx.Done():
		return nil, errNotLeader
	}
	p, changes := s.state.Catalog().Changes(req.Revision)
	resp := &Response{Complete: req.Revision == 0 || req.Revision < p.Horizon}
	if resp.Complete {
		p, changes = s.state.Catalog().Changes(0)
	}
	resp.Epoch, resp.Revision = p.Epoch, p.Revision
	seen := map[state.CatalogKey]bool{}
	for _, rec := range slices.Backward(changes) {
		if concerns(rec, req.Group) && !seen[rec.CatalogKey] {
			if seen[rec.CatalogKey] = true; rec.Value != "" || !resp.Complete {
				resp.Records = append(resp.Records, rec)
			}
		}
	}
	return resp, nil
}

func (s *Server) watch(ctx context.Context, req *Request) (*Response, error) {
	timeout := time.NewTimer(WatchTime)
	defer timeout.Stop()
	for after := req.Revision; ; {
		s.mu.Lock()
		changed := s.changed
		s.mu.Unlock()
		p, changes := s.state.Catalog().Changes(after)
		resp := &Response{Epoch: p.Epoch, Revision: p.Revision}
		if after < p.Horizon || slices.ContainsFunc(changes, func(rec *state.CatalogRecord) bool { return concerns(rec, req.Group) }) {
			return resp, nil
		}
		after = p.Revision
		select {
		case <-changed:
		case <-timeout.C:
			return resp, nil
		case <-ctx.Done():
			return nil, errNotLeader
		}
	}
}

// proposalError translates the error of a proposal. wrote says whether an earlier part of the same change was stored.
func proposalError(err error, wrote bool) error {
	switch {
	case wrote || !errors.Is(err, raftlog.ErrNotAppended):
		return &Error{Unknown, "the catalog may have stored the change: " + err.Error()}
	case errors.Is(err, raftlog.ErrNotLeader):
		return errNotLeader
	}
	return &Error{Unavailable, "the catalog did not store the change: " + err.Error()}
}

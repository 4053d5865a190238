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
	Supersede(lineage, toldBy string) bool
}

// Legacy decides about broker groups and catalogs from before feature level 13. Package legacy implements it.
type Legacy interface {
	Prepare(ctx context.Context, req *Request) error
	Check(epoch string, req *Request) error
	CheckConflicts(req *Request) error
	PlanAdoption(req *Request) ([]*state.CatalogRecord, error)
}

// Server serves the catalog during one term of the catalog group's leader.
type Server struct {
	term  context.Context // ends with the term
	group string
	state *state.State
	node  Node

	began    time.Time
	upgraded sync.Map // whether a broker group had feature level 13 at its last request

	legacy     Legacy
	collection collection

	writing chan struct{} // holds a token while a change is planned and proposed
	branch  string        // the branch of the History in which this server issues revisions; guarded by writing
	offers  offers

	mu      sync.Mutex
	changed chan struct{} // closed after each write
}

// New returns a server that works until term ends.
func New(term context.Context, group string, s *state.State, node Node, l Legacy) *Server {
	return &Server{
		began:   time.Now(),
		term:    term,
		group:   group,
		state:   s,
		node:    node,
		legacy:  l,
		writing: make(chan struct{}, 1),
		changed: make(chan struct{}),
	}
}

// ServeConn passes the requests on a connection to answer, one at a time, until the connection ends.
func ServeConn(raw net.Conn, answer func(*Request) *Response) {
	c := newConn(raw, 2*idleTime)
	for {
		var req Request
		if c.decoder.Decode(&req) != nil {
			return
		}
		if resp := answer(&req); c.encoder.Encode(resp) != nil {
			return
		} else if resp.Taken {
			c.take(resp.stream)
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
	if err := s.legacy.Prepare(ctx, req); err != nil {
		return nil, err
	}
	if successor, err := s.checkLineages(req); err != nil || successor != "" {
		return &Response{SupersededBy: successor}, err
	}
	if err := s.check(req); err != nil {
		return nil, err
	}
	s.upgraded.Store(req.Group, req.Full)

	switch req.Op {
	case OpFirstUse:
		return s.write(ctx, req, s.planFirstUse)
	case OpFetch:
		return s.fetch(ctx, req)
	case OpWatch:
		return s.watch(ctx, req)
	case OpChange:
		return s.write(ctx, req, s.planChange)
	case OpPlace:
		req.Placement.hashed = s.areUpgraded(req.Placement.Names())
		return s.write(ctx, req, placements{s.state, s.group}.planResizeStep)
	case OpFixLayout:
		return s.write(ctx, req, placements{s.state, s.group}.planFixedLayout)
	case OpSetState:
		return s.write(ctx, req, placements{s.state, s.group}.planRetirementStep)
	case OpOperate:
		return s.write(ctx, req, s.planIntent)
	case OpOfferStream:
		return s.holdOffer(req)
	case OpJoin:
		return s.join(ctx, req)
	case OpOffer:
		return s.serveOffer(ctx, req)
	case OpAdopt:
		return s.write(ctx, req, s.legacy.PlanAdoption)
	}
	return nil, &Error{Invalid, fmt.Sprintf("the catalog in broker group %s does not know the request %q; upgrade its nodes", s.group, req.Op)}
}

// Epoch returns the epoch of the catalog, or "" if there is none that may be served: it was never founded, its founding
// was interrupted, it has lost changes, or the catalog group was restored or recovered since.
func (s *Server) Epoch() string {
	if p := s.state.Catalog().Position(); p.Lineage == s.node.Lineage() && p.Epoch == s.state.CatalogCopy().Position().Epoch {
		return p.Epoch
	}
	return ""
}

// Invalidate ends the epoch of a catalog that has lost changes, and returns the error for the request that has shown
// it.
func (s *Server) Invalidate(ctx context.Context, epoch string) error {
	_, err := s.write(ctx, &Request{Epoch: epoch}, func(*Request) ([]*state.CatalogRecord, error) {
		return nil, s.invalidate() // which fails on a deposed leader, who may merely not know the changes
	})
	return err
}

// Concerns reports whether a record has an effect in a broker group.
func Concerns(k state.CatalogKey, group string) bool { return k.Scope == "" || k.Scope == group }

// copiedBy returns a function that reports whether the sender of req copies a record.
func (s *Server) copiedBy(req *Request) func(*state.CatalogRecord) bool {
	full := req.Full && s.hasIdentity()
	return func(rec *state.CatalogRecord) bool {
		return Concerns(rec.CatalogKey, req.Group) || (full && rec.Scope != localScope)
	}
}

func ownerRecord(group string) *state.CatalogRecord {
	return &state.CatalogRecord{CatalogKey: OwnerKey, Value: group}
}

func (s *Server) confirmLeader(ctx context.Context) error {
	confirmed := make(chan bool, 1)
	s.node.ConfirmLeader(func(leads bool) { confirmed <- leads })
	select {
	case leads := <-confirmed:
		if leads {
			return nil
		}
	case <-ctx.Done():
	}
	return errNotLeader
}

func (s *Server) fetch(ctx context.Context, req *Request) (*Response, error) {
	if news, _ := s.planLineage(req); news != nil {
		if _, err := s.write(ctx, req, s.planLineage); err != nil {
			return nil, err
		}
	}
	if err := s.confirmLeader(ctx); err != nil {
		return nil, err
	}
	resp := s.changesAfter(req.Revision, req)
	if resp.Epoch != req.Epoch {
		return nil, errBusy
	}
	return resp, nil
}

func (s *Server) changesAfter(revision uint64, req *Request) *Response {
	full := req.Full && s.hasIdentity()
	p, changes := s.state.Catalog().Changes(revision)
	resp := &Response{Complete: revision == 0 || revision < p.Horizon || (full && req.Partial)}
	if resp.Complete {
		p, changes = s.state.Catalog().Changes(0)
	}
	if resp.Complete && full {
		resp.Records = append(resp.Records, ownerRecord(req.Group))
	}
	resp.Epoch = p.Epoch
	resp.Revision = p.Revision
	resp.Now = time.Now().UnixMicro()
	seen, copied := map[state.CatalogKey]bool{}, s.copiedBy(req)
	for _, rec := range slices.Backward(changes) {
		if copied(rec) && !seen[rec.CatalogKey] {
			seen[rec.CatalogKey] = true
			if rec.Value != "" || !resp.Complete {
				resp.Records = append(resp.Records, rec)
			}
		}
	}
	return resp
}

// copyDelay is how long a watch gathers the changes that its broker group only copies. Otherwise a topic that is
// created in n broker groups would take n entries in the log of each.
const copyDelay = 200 * time.Millisecond

func (s *Server) watch(ctx context.Context, req *Request) (*Response, error) {
	timeout := time.NewTimer(WatchTime)
	defer timeout.Stop()
	for after, gathering := req.Revision, false; ; {
		s.mu.Lock()
		changed := s.changed
		s.mu.Unlock()
		p, changes := s.state.Catalog().Changes(after)
		resp := &Response{Epoch: p.Epoch, Revision: p.Revision}
		if after < p.Horizon || slices.ContainsFunc(changes, func(rec *state.CatalogRecord) bool { return Concerns(rec.CatalogKey, req.Group) }) {
			return resp, nil
		}
		if !gathering && slices.ContainsFunc(changes, s.copiedBy(req)) {
			gathering = true
			timeout.Reset(copyDelay)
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

package console

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strconv"

	"github.com/raftmq/raftmq/raftlog"
)

func (s *Server) transfer(w http.ResponseWriter, r *http.Request) {
	var body Transfer
	s.onNode(w, r, &body, func(_ context.Context, n *raftlog.Node) error { return s.handOver(r, n, body.To) })
}

func (s *Server) addMember(w http.ResponseWriter, r *http.Request) {
	var body NewMember
	s.onNode(w, r, &body, func(ctx context.Context, n *raftlog.Node) error {
		if body.Address == "" && s.opts.AddressesOf != nil {
			body.Address, _ = s.opts.AddressesOf(r.PathValue("group"), body.Node)
		}
		return s.noted(r, requestAddMember, body.Node, n.AddMember(ctx, body.Node, body.Address, body.Voter))
	})
}

func (s *Server) removeMember(w http.ResponseWriter, r *http.Request) {
	member := r.PathValue("member")
	s.onNode(w, r, nil, func(ctx context.Context, n *raftlog.Node) error {
		return s.noted(r, requestRemoveMember, member, n.RemoveMember(ctx, member))
	})
}

func (s *Server) demoteMember(w http.ResponseWriter, r *http.Request) {
	member := r.PathValue("member")
	s.onNode(w, r, nil, func(ctx context.Context, n *raftlog.Node) error {
		return s.noted(r, requestDemoteMember, member, n.DemoteMember(ctx, member))
	})
}

func (s *Server) boundary(w http.ResponseWriter, r *http.Request) {
	m, ok := s.member(w, r)
	if !ok {
		return
	}
	index, err := m.Boundary(r.Context())
	if err != nil {
		s.fail(w, m, err)
		return
	}
	s.note(r, m, requestImage, "index="+strconv.FormatUint(uint64(index), 10))
	s.opts.Logger.Info("boundary made", "brokerName", m.Status().Name, "index", index)
	reply(w, http.StatusOK, Boundary{Index: uint64(index)})
}

// confirmWithout answers 200 when the group serves without a member.
func (s *Server) confirmWithout(w http.ResponseWriter, r *http.Request) {
	m, node, ok := s.node(w, r)
	if !ok {
		return
	}
	if err := node.ConfirmWithout(r.Context(), r.PathValue("member")); err != nil {
		s.fail(w, m, err)
		return
	}
	reply(w, http.StatusOK, struct{}{})
}

// node finds the member of the group that the path names, with its node, or answers why there is none.
func (s *Server) node(w http.ResponseWriter, r *http.Request) (Member, *raftlog.Node, bool) {
	m, ok := s.member(w, r)
	if !ok {
		return nil, nil, false
	}
	node := m.Node()
	if node == nil {
		reply(w, http.StatusServiceUnavailable, failure(errRecovering))
	}
	return m, node, node != nil
}

// onNode decodes body, if there is one, runs do on the group's node and answers with the outcome.
func (s *Server) onNode(w http.ResponseWriter, r *http.Request, body any, do func(context.Context, *raftlog.Node) error) {
	m, ok := s.member(w, r)
	if !ok {
		return
	}
	if body != nil {
		d := json.NewDecoder(r.Body)
		d.DisallowUnknownFields()
		if err := d.Decode(body); err != nil {
			reply(w, http.StatusBadRequest, failure(badBody(err)))
			return
		}
	}
	node := m.Node()
	if node == nil {
		reply(w, http.StatusServiceUnavailable, failure(errRecovering))
		return
	}
	if err := do(r.Context(), node); err != nil {
		s.fail(w, m, err)
		return
	}
	s.opts.Logger.Info("changed by an administrator", "brokerName", m.Status().Name, "request", r.Method+" "+r.URL.Path, "body", fmt.Sprintf("%+v", body))
	reply(w, http.StatusOK, struct{}{})
}

// fail answers with an error of a member: who leads if that is what is missing, and whether the change may still come.
func (s *Server) fail(w http.ResponseWriter, m Member, err error) {
	why := err.Error()
	says, status := say("failed", "{why}", "why", why), http.StatusInternalServerError
	var leader, admin string
	switch {
	case errors.Is(err, raftlog.ErrNotLeader), errors.Is(err, raftlog.ErrUnknown), errors.Is(err, raftlog.ErrStopped):
		st := m.Status()
		says, status = say("not_leader", "{why}", "why", why), http.StatusConflict
		leader = nodeOf(string(st.Raft.Leader))
		admin = s.adminOfLeader(st)
	case errors.Is(err, raftlog.ErrNoMajority):
		says, status = say("no_majority", "{why}", "why", why), http.StatusPreconditionFailed
	case errors.Is(err, raftlog.ErrNoMember):
		says, status = say("no_member", "{why}", "why", why), http.StatusNotFound
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		says, status = say("timed_out", "{why}", "why", why), http.StatusGatewayTimeout
	case errors.Is(err, raftlog.ErrBusy):
		says, status = say("busy", "{why}", "why", why), http.StatusServiceUnavailable
	}
	f := failure(says)
	f.Leader, f.LeaderAdmin, f.Unknown = leader, admin, errors.Is(err, raftlog.ErrUnknown)
	reply(w, status, f)
}

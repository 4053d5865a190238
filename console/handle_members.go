package console

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/raftmq/raftmq/console/internal/eventtext"
	"github.com/raftmq/raftmq/internal/hostport"
	"github.com/raftmq/raftmq/raftlog"
)

// memberHandler serves Raft status, leadership transfer and membership changes.
type memberHandler struct {
	local         localMembers
	topology      *topology
	router        *router
	placed        func(group, node string) bool
	layoutUpdater layoutUpdater
	logger        hclog.Logger
	reachCache    reachCache
}

func (h *memberHandler) getRaft(w http.ResponseWriter, r *http.Request) {
	m, ok := h.router.member(w, r)
	if !ok {
		return
	}
	st := m.Status()
	v := Raft{
		Group:   st.Name,
		UUID:    st.Raft.UUID,
		Self:    string(st.Raft.Self),
		Term:    uint64(st.Raft.Term),
		Leader:  string(st.Raft.Leader),
		Images:  []uint64{},
		Members: []RaftPeer{},
	}
	for _, i := range st.Raft.Images {
		v.Images = append(v.Images, uint64(i))
	}
	for _, p := range st.Raft.Members {
		v.Members = append(v.Members, h.topology.viewPeer(st.Name, p))
	}
	reply(w, http.StatusOK, v)
}

func (t *topology) viewPeer(group string, m raftlog.Member) RaftPeer {
	p := RaftPeer{
		ID:            string(m.ID),
		Node:          nodeOf(string(m.ID)),
		Address:       m.Address,
		Voter:         m.Voter,
		Leader:        m.Leader,
		MatchIndex:    uint64(m.MatchIndex),
		LastContactMS: -1,
		StuckMS:       m.Stuck.Milliseconds(),
		Refused:       m.Refused,
		Paused:        m.Paused,
	}
	if m.Fitness.Defect != raftlog.Fit {
		p.Unfit, p.UnfitReason = m.Fitness.Defect.String(), m.Fitness.Reason
	}
	if !m.LastContact.IsZero() {
		p.LastContactMS = time.Since(m.LastContact).Milliseconds()
	}
	p.Admin = t.adminOfMember(group, m)
	return p
}

func (h *memberHandler) transfer(w http.ResponseWriter, r *http.Request) {
	var body Transfer
	h.onNode(w, r, &body, func(_ context.Context, n *raftlog.Node) error { return h.local.handOver(r, n, body.To) })
}

func (h *memberHandler) addMember(w http.ResponseWriter, r *http.Request) {
	var body NewMember
	h.onNode(w, r, &body, func(ctx context.Context, n *raftlog.Node) error {
		if body.Address == "" && h.topology.addresses != nil {
			body.Address, _ = h.topology.addresses(r.PathValue("group"), body.Node)
		}
		if err := hostport.CheckDialable(body.Address); err != nil && body.Address != "" {
			return fmt.Errorf("%w: %w", errBadAddress, err)
		}
		if body.Rate < 0 {
			return errNegativeRate
		}
		n.LimitCopy(body.Node, raftlog.CopyLimits{Rate: body.Rate, IgnoreSpace: body.IgnoreSpace, Joining: body.Voter})
		err := h.layoutUpdater.add(ctx, n, body, func() error {
			if st := n.Status(); st.State == "leader" && st.Self.Name() == body.Node { // a repaired member may lead already
				return nil
			}
			return n.AddMember(ctx, body.Node, body.Address, body.Voter)
		})
		if err == nil && body.Voter { // the limits must not return if the member is demoted
			n.LimitCopy(body.Node, raftlog.CopyLimits{})
		}
		return h.local.auditMembership(r, eventtext.AddMember, body.Node, err)
	})
}

func (h *memberHandler) removeMember(w http.ResponseWriter, r *http.Request) {
	member := r.PathValue("member")
	h.onNode(w, r, nil, func(ctx context.Context, n *raftlog.Node) error {
		if err := h.checkNotPlaced(n.Status(), member); err != nil {
			return err
		}
		return h.local.auditMembership(r, eventtext.RemoveMember, member, h.layoutUpdater.remove(ctx, n, member))
	})
}

func (h *memberHandler) demoteMember(w http.ResponseWriter, r *http.Request) {
	member := r.PathValue("member")
	h.onNode(w, r, nil, func(ctx context.Context, n *raftlog.Node) error {
		if err := h.checkNotPlaced(n.Status(), member); err != nil {
			return err
		}
		return h.local.auditMembership(r, eventtext.DemoteMember, member, h.layoutUpdater.demote(ctx, n, member))
	})
}

// checkNotPlaced refuses to take the vote from a node on which the layout has a member. A further instance on that
// node, as after a rejoin, may go.
func (h *memberHandler) checkNotPlaced(st raftlog.Status, member string) error {
	node := nodeOf(member)
	if h.placed == nil || !h.placed(st.Group, node) || soleInstance(st, member) == nil {
		return nil
	}
	return fmt.Errorf("%w, and has one of %s on %s; move it with raftmq node remove, replace it with raftmq raft rejoin, or cancel its move with raftmq cluster moves --cancel", errPlaced, st.Group, node)
}

func (h *memberHandler) boundary(w http.ResponseWriter, r *http.Request) {
	m, ok := h.router.member(w, r)
	if !ok {
		return
	}
	index, err := m.Boundary(r.Context())
	if err != nil {
		h.topology.replyRaftError(w, m, err)
		return
	}
	auditChange(r, m, eventtext.Snapshot, "index="+strconv.FormatUint(uint64(index), 10))
	h.logger.Info("boundary made", "brokerName", m.Status().Name, "index", index)
	reply(w, http.StatusOK, Boundary{Index: uint64(index)})
}

// confirmWithout answers 200 when the group serves without a member.
func (h *memberHandler) confirmWithout(w http.ResponseWriter, r *http.Request) {
	m, node, ok := h.router.node(w, r)
	if !ok {
		return
	}
	if err := node.ConfirmWithout(r.Context(), r.PathValue("member")); err != nil {
		h.topology.replyRaftError(w, m, err)
		return
	}
	reply(w, http.StatusOK, struct{}{})
}

// onNode decodes body, if there is one, runs do on the group's node and answers with the outcome.
func (h *memberHandler) onNode(w http.ResponseWriter, r *http.Request, body any, do func(context.Context, *raftlog.Node) error) {
	m, ok := h.router.member(w, r)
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
		h.topology.replyRaftError(w, m, err)
		return
	}
	h.logger.Info("changed by an administrator", "brokerName", m.Status().Name, "request", r.Method+" "+r.URL.Path, "body", fmt.Sprintf("%+v", body))
	reply(w, http.StatusOK, struct{}{})
}

// handOver transfers leadership, and records the requester if the member supports that.
func (l localMembers) handOver(r *http.Request, n *raftlog.Node, to string) error {
	for _, m := range l {
		if b, ok := current(m).(interface {
			HandOver(ctx context.Context, to, by string) error
		}); ok && m.Node() == n {
			return b.HandOver(r.Context(), to, "an administrator at "+clientOf(r))
		}
	}
	return n.TransferLeadership(r.Context(), to)
}

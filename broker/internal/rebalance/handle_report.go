package rebalance

import (
	"time"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// report applies another member's report of one client connection. As with a heartbeat, the leader answers only after
// it has created what the client's consumer groups need.
func (h *heartbeats) report(r *rpc.Request) error {
	data := &protocol.HeartbeatData{}
	if len(r.Body) > 0 {
		if err := data.Decode(r.Body); err != nil {
			return rpc.Refuse(rpc.ErrSystem, "report does not decode: %s", err)
		}
	}

	if r.HeartbeatResponse == nil { // otherwise the report was applied before, and is being served again
		h.clients.PeerSeen(r.Conn)
		peerConnID, ok := clients.TakeConnID(r.Request)
		if !ok { // a ping, which also asks for this member's timeline
			r.Succeed(h.timeline.SyncResponse(r.Ext), nil)
			return nil
		}
		r.HeartbeatResponse = &protocol.HeartbeatResponseHeader{}
		ch := clients.Client{
			ClientID:      data.ClientID,
			Account:       r.Account,
			Transport:     clients.ReportedTransport(r.Ext),
			Language:      r.Language,
			Version:       r.Version,
			LastHeartbeat: time.Now(),
		}
		_, ch.IsFull = r.Ext.Get(protocol.FieldFull)
		h.clients.ApplyReport(r.Conn, peerConnID, r.Client, ch, data)
	}

	if h.isLeader() {
		if pending, err := h.createGroups(r, data); pending || err != nil {
			return err
		}
		if h.initialOffsets.RecordFor(r, data) {
			return nil
		}
	}
	r.Succeed(nil, nil)
	return nil
}

// reportToLeader reports a heartbeat with new information to the leader, and answers r when the leader has responded or
// the call has failed. The client asks for the consumer lists of its groups next, and those groups must get every
// message that is sent from now on. It reports false if there is nothing to report or no leader to report to; the
// caller then answers r.
func (h *heartbeats) reportToLeader(r *rpc.Request, data *protocol.HeartbeatData) bool {
	leader := h.roles.Load()
	canReport := leader.HasRemoteLeader() && !r.Forwarded
	if !canReport || (!r.MustReport && !h.needsSetup(data)) {
		return false
	}
	conn := r.Conn.ID()
	h.peers.CallLeader(leader.Leader, func() *remoting.Command { return h.clients.Report(conn) }, func(resp *remoting.Command) {
		defer r.Recover()
		if resp != nil && resp.Code == protocol.FlowControl { // its consumer groups or initial offsets are still missing
			r.Fail(rpc.Refuse(rpc.ErrOverQuota, "%s", resp.Remark))
			return
		}
		if resp != nil && resp.Code != protocol.Success {
			h.logger.Debug("the leader rejected the report of a heartbeat", "code", resp.Code, "remark", rpc.Truncate(resp.Remark))
		}
		r.Succeed(r.HeartbeatResponse.AppendFields(nil), nil)
	})
	return true
}

// needsSetup reports whether a heartbeat has consumer groups, retry topics or initial offsets that the leader still has
// to create.
func (h *heartbeats) needsSetup(d *protocol.HeartbeatData) bool {
	topics, groups := h.missing(d)
	return len(topics)+len(groups) > 0 || !h.initialOffsets.EachUnrecorded(d.ConsumerDataSet, func(*protocol.ConsumerData, string) bool { return false })
}

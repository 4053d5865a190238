package offsets

import (
	"net/netip"
	"strings"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/state"
	"github.com/raftmq/raftmq/internal/offset"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// After a reset, a lite pull consumer fills its cache at once, but repeats its old commit for a queue until its
// application polls a message of that queue. So the old offset counts as read although nothing was processed, and looks
// the same as the commit after a complete replay. Only the client can tell them apart: its commits are held until its
// status shows no cached message below one of them.

// questionsMax is how many questions in a row a client may leave unanswered. After that, its commits are accepted
// without confirmation.
const questionsMax = 3

// replay is a lite pull consumer's first pass over a queue after a reset.
type replay struct {
	clientID   string
	from       netip.AddrPort // the source address of its last pull
	confirmed  bool           // a commit is known to be newer than the reset, so all later commits are too
	unanswered int
}

// NoteLitePull records that a lite pull consumer reads a queue after it has followed a reset.
func (g *ResetGuard) NoteLitePull(q state.GroupQueue, clientID string, from netip.AddrPort) {
	g.with(q, func(one *guardedQueue) {
		if one.replay.clientID != clientID {
			one.replay = replay{clientID: strings.Clone(clientID)}
		}
		one.replay.from = from
	})
}

// unconfirmedSender returns the client id of the sender of c if that client has to confirm c, and otherwise "".
// A client that closes also unregisters at the followers, which can overtake its last commits. Only their address then
// tells whose they are.
func (g *ResetGuard) unconfirmedSender(c state.OffsetCommit, from clients.Origin) (clientID string) {
	if c.Generation == 0 {
		return ""
	}
	var open replay
	g.mu.Lock()
	if one := g.queues[queueOf(c)]; one != nil && one.reset[0] == resetCount(c.Generation) && !one.replay.confirmed {
		open = one.replay
	}
	g.mu.Unlock()
	if open.clientID == "" {
		return ""
	}
	if sender := g.consumers.ClientID(c.Group, from); sender == open.clientID || (sender == "" && from.Client == open.from) {
		return open.clientID
	}
	return ""
}

// confirm reports whether the status of the client that sent c shows that c is no old commit. status is nil if the
// client has not answered, and lists no queue if it cannot tell.
func (g *ResetGuard) confirm(c state.OffsetCommit, clientID string, status *protocol.ConsumerRunningInfo) (confirmed bool) {
	g.with(queueOf(c), func(one *guardedQueue) {
		switch r := &one.replay; {
		case r.clientID != clientID || one.reset[0] != resetCount(c.Generation):
		case status == nil:
			r.unanswered++
			r.confirmed = r.unanswered >= questionsMax
		default:
			cache, assigned := status.MQTable[protocol.MessageQueue{Topic: c.Topic, BrokerName: g.brokerName, QueueID: c.Queue}]
			hasPolled := assigned && (cache.CachedMsgCount == 0 || offset.Queue(cache.CachedMsgMinOffset) >= c.Offset)
			confirmed = hasPolled || len(status.MQTable) == 0
			r.confirmed, r.unanswered = confirmed, 0
		}
	})
	return confirmed
}

// holdLocked keeps a commit until its sender has told its status. It reports whether the caller has to ask for that:
// a client gets one question at a time.
func (cm *Committer) holdLocked(sender boundInstance, c pendingCommit) (mustAsk bool) {
	if mustAsk = cm.held[sender] == nil; mustAsk {
		cm.held[sender] = map[offsetKey]pendingCommit{}
	}
	cm.held[sender][keyOf(c.OffsetCommit)] = c
	return mustAsk
}

// askStatus asks a client for its status, and then releases its held commits.
func (cm *Committer) askStatus(sender boundInstance) {
	to, connected := cm.Guard.consumers.Find(sender.group, sender.clientID)
	if !connected {
		cm.release(sender, nil)
		return
	}
	h := protocol.ConsumerRunningInfoHeader{ConsumerGroup: sender.group, ClientID: sender.clientID}
	req := &remoting.Command{
		Code:     protocol.CodeGetConsumerRunningInfo,
		Language: protocol.Java,
		Version:  protocol.Version,
		Ext:      h.AppendFields(nil),
	}
	to.Conn.Go(req, clients.RelayTimeout, func(resp *remoting.Command, err error) {
		status := &protocol.ConsumerRunningInfo{}
		cannotTell := err == nil && resp.Code == protocol.RequestCodeNotSupported
		hasTold := err == nil && resp.Code == protocol.Success && status.Decode(resp.Body) == nil
		if !cannotTell && !hasTold {
			status = nil
		}
		cm.release(sender, status)
	})
}

// release buffers the held commits that status confirms, and drops the others.
func (cm *Committer) release(sender boundInstance, status *protocol.ConsumerRunningInfo) {
	cm.mu.Lock()
	defer cm.mu.Unlock()
	for k, c := range cm.held[sender] {
		if cm.Guard.confirm(c.OffsetCommit, sender.clientID, status) && cm.deleting[c.Group] == 0 && !cm.lowersLocked(c.OffsetCommit) {
			cm.pending[k] = c
			cm.added.Ring()
		}
	}
	delete(cm.held, sender)
}

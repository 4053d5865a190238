package rebalance

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/broker/state"
	_ "github.com/raftmq/raftmq/internal/bubble"
	"github.com/raftmq/raftmq/raftlog"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Java clients wait 1 s for a lock and close their connection then; the request may still be waiting for a leader. What
// was noted for a connection that has closed would stay, and the client's locks would not be freed when its next one
// closes.
func TestALockOfAClosedConnectionIsNotNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		conn, made := remoting.NewConn(near, remoting.ClientOptions{}), &proposals{}
		h := NewLocks(rpc.Replicated{State: state.New(state.Options{}), Proposer: made}, func() int64 { return 0 }, "RaftNode00", func() bool { return true }, nil)
		_ = conn.Close()
		<-conn.Done()
		h.ConnectionClosed(conn.ID())
		made.lock(t, h, conn)
		if len(h.holders)+len(h.asking) != 0 || len(made.pending) != 0 {
			t.Errorf("noted: %v %v; %d proposals", h.holders, h.asking, len(made.pending))
		}
	})
}

// proposals keeps what is proposed waiting.
type proposals struct {
	rpc.Proposer
	pending []raftlog.Completion
}

func (p *proposals) ProposeReserved(_ []byte, _ int, done raftlog.Completion) error {
	p.pending = append(p.pending, done)
	return nil
}

// lock lets a client ask for a queue.
func (p *proposals) lock(t *testing.T, h *Locks, conn *remoting.Conn) {
	t.Helper()
	body := protocol.LockBatchRequest{ClientID: "a", ConsumerGroup: "g", MQSet: []protocol.MessageQueue{{BrokerName: "RaftNode00", Topic: "T"}}}.Encode()
	if err := h.lock(&rpc.Request{Request: &remoting.Request{Command: remoting.Command{Code: 41, Body: body}, Conn: conn}}); err != nil {
		t.Fatal(err)
	}
}

package admin

import (
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/raftmq/raftmq/broker/access"
	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// The offsets that consumers hold in memory: 223 INVOKE_BROKER_TO_GET_CONSUMER_STATUS.
//
// Source: Broker2Client#getConsumeStatus. The leader knows the clients of all members and asks each of them with 221. A
// client that does not respond in time is omitted, and named in the remark.

// consumerStatusTimeout is how long a client may take to respond. Tools wait for 5 s.
const consumerStatusTimeout = 3 * time.Second

// consumerStatus serves 223.
type consumerStatus struct{ consumers clients.Consumers }

func newConsumerStatus(d *Deps) *consumerStatus { return &consumerStatus{d.Consumers} }

func (h *consumerStatus) Rules() []rpc.Rule {
	return []rpc.Rule{{Code: protocol.CodeInvokeBrokerToGetConsumerStatus, Class: protocol.Query, Needs: rpc.OnGroup(access.Get),
		Follower: rpc.FollowerForwards, ConfirmLeader: true, Handle: h.query,
		Note: "Returns 206 if no consumer is online"}}
}

func (h *consumerStatus) query(r *rpc.Request) error {
	var q protocol.ConsumerStatusHeader
	if err := q.Decode(r.Ext); err != nil {
		return err
	}

	to := map[string]clients.Conn{}
	for _, in := range h.consumers.Instances(q.Group) {
		if q.ClientID == "" || q.ClientID == in.ClientID || q.ClientID == in.Name {
			to[in.Name] = in.Conn
		}
	}
	if len(to) == 0 {
		return rpc.Refuse(rpc.ErrNotOnline, "No Any Consumer online in the consumer group: [%s]", rpc.Truncate(q.Group))
	}

	all := &statusCollector{
		r:         r,
		remaining: len(to),
		body:      protocol.ConsumerStatus{ConsumerTable: map[string]map[protocol.MessageQueue]int64{}},
	}
	for id, conn := range to {
		asked := protocol.ConsumerStatusHeader{Topic: q.Topic, Group: q.Group}
		req := &remoting.Command{
			Code:     protocol.CodeGetConsumerStatusFromClient,
			Language: protocol.Java,
			Version:  protocol.Version,
			Ext:      asked.AppendFields(nil),
		}
		conn.Go(req, consumerStatusTimeout, func(resp *remoting.Command, err error) { all.add(id, resp, err) })
	}
	return nil
}

// statusCollector collects the responses of the consumers, and answers the request after the last one.
type statusCollector struct {
	r *rpc.Request

	mu        sync.Mutex
	remaining int
	missed    []string
	body      protocol.ConsumerStatus
}

func (s *statusCollector) add(client string, resp *remoting.Command, err error) {
	defer s.r.Recover()
	s.mu.Lock()
	var one protocol.ConsumerStatus
	if err == nil && resp.Code == protocol.Success && one.Decode(resp.Body) == nil {
		s.body.ConsumerTable[client] = one.MessageQueueTable
	} else {
		s.missed = append(s.missed, client)
	}
	s.remaining--
	last := s.remaining == 0
	s.mu.Unlock()
	if last && len(s.missed) > 0 {
		slices.Sort(s.missed)
		s.r.Respond(protocol.Success, "no answer from "+strings.Join(s.missed, ", "), nil, s.body.Encode())
	} else if last {
		s.r.Succeed(nil, s.body.Encode())
	}
}

package produce

import (
	"github.com/raftmq/raftmq/broker/internal/quota"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/consumequeue"
)

// sendQuotas connects a sender with the quota limiter.
type sendQuotas struct {
	sender  *sender
	limiter *quota.Limiter
	serve   func(*rpc.Request) error // the handler of the requests that are charged
	resume  func(*rpc.Request)       // serveAgain, bound once because each use of a method value allocates
}

func newSendQuotas(s *sender, limiter *quota.Limiter, serve func(*rpc.Request) error) *sendQuotas {
	q := &sendQuotas{sender: s, limiter: limiter, serve: serve}
	q.resume = q.serveAgain
	return q
}

// charge charges a valid send or reply to its quotas. done means that the send was answered, or will be served again
// later.
//
// The retry of a send that is already proposed or stored is neither charged nor refused.
func (q *sendQuotas) charge(d *draft) (done bool, err error) {
	if !q.limiter.Active() || d.r.QuotaCharged {
		return false, nil
	}
	s := q.sender
	if !d.SendKey.IsZero() {
		if done, err := s.deduplicate(d); done || err != nil {
			return done, err
		}
		s.proposed.end(d.SendKey, s.Gate) // it is no duplicate, but it is not proposed yet
	}
	topic := s.State.Topic(d.header.Topic) // d.Topic may be a staging topic
	if topic == nil {
		topic = d.Topic
	}
	send := quota.Send{
		Topic:    d.header.Topic,
		Queue:    consumequeue.Key{Topic: topic.ID, Queue: d.header.QueueID},
		Messages: d.Count(),
		Bytes:    len(d.r.Body) + len(d.header.Properties),
		Resume:   q.resume,
	}
	return !q.limiter.AdmitSend(d.r, send), nil
}

// serveAgain serves a send that has waited for its quota.
func (q *sendQuotas) serveAgain(r *rpc.Request) {
	s := q.sender
	err := s.auth.Reauthorize(r)
	if err == nil {
		err = q.serve(r)
	}
	if err != nil {
		s.Gate.RetryOrFail(r, err)
	}
}

package rpc

import (
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// Stock clients that take an error for an answer, and what keeps them from it. The delay for Java's offset query is errorDelayForOldJava in package offsets.

// ReplyError sends an error. A client that would take it for something else is told only when it no longer waits, which it takes for an error.
func (r *Request) ReplyError(resp *remoting.Command) {
	if r.Rule == nil || r.Forwarded { // the member that forwarded it looks after its client
		r.Reply(resp)
		return
	}
	if _, asks := r.OffsetQuery(); asks && resp.Code != protocol.QueryNotFound {
		if c := StateOf(r.Conn); c != nil {
			c.offsetQueryFailed.Store(time.Now().UnixNano())
		}
	}

	var delay time.Duration
	if r.Rule.ErrorDelay != nil {
		delay = r.Rule.ErrorDelay(r, resp)
	}
	switch {
	case delay <= 0:
		r.Reply(resp)
	case r.Language == protocol.Go: // it times out even if a stopping member closes the connection
		r.observe(resp, delay)
		r.ReplyTooLate(delay, resp)
	default:
		time.AfterFunc(delay, func() { r.Reply(resp) })
	}
}

// IsFromOwnClient reports whether r comes from package client, which names raftmq's version, unlike the stock Go client.
func (r *Request) IsFromOwnClient() bool {
	return r.Language == protocol.Go && r.Version == protocol.Version
}

// DelayForGoClient is for what rocketmq-client-go 2.1.2 asks without a look at the code of the answer, and waits 3 s for: findConsumerList would find an empty
// list and let all queues go until it asks again after 20 s, and sendMessageBack would never see the message again. Package client looks at codes.
func DelayForGoClient(r *Request, _ *remoting.Command) time.Duration {
	if r.Language != protocol.Go || r.IsFromOwnClient() {
		return 0
	}
	return 3500 * time.Millisecond
}

// afterRefusal is how long after that a client is not told where a queue ends. It asks at once.
const afterRefusal = time.Second

// FollowsFailedOffsetQuery reports whether r asks for the end of a queue just after a consumer offset query failed on the same connection. Such a request
// must be refused: Java clients before 5.0, C++ and Node clients take the failure to mean that their consumer group has no offset, and would skip to the end
// of the queue. C++ and Node clients treat a timeout in the same way.
func (r *Request) FollowsFailedOffsetQuery() bool {
	if !r.Rule.ReturnsMaxOffset || r.Forwarded {
		return false
	}
	c := StateOf(r.Conn)
	return c != nil && time.Since(time.Unix(0, c.offsetQueryFailed.Load())) < afterRefusal
}

// WantsStoredOffsetOnly reports whether the query q of r must find nothing if its consumer group has no offset. The Java
// client 5.0.0 says so in every query, whatever the application wants, and would then skip to the end of each queue
// that it asks about before its heartbeat is applied. Source: RemoteBrokerOffsetStore#fetchConsumeOffsetFromBroker.
func (r *Request) WantsStoredOffsetOnly(q *protocol.QueryConsumerOffsetHeader) bool {
	isJava500 := r.Language == protocol.Java && r.Version == protocol.VersionOffsetNotFound
	return !q.SetZeroIfNotFound && !isJava500
}

// OffsetQuery returns what a consumer asks who wants the offset of its group; asks is false for other requests, and for those that no consumer sends.
func (r *Request) OffsetQuery() (q protocol.QueryConsumerOffsetHeader, asks bool) {
	asks = r.Code == protocol.CodeQueryConsumerOffset && q.Decode(r.Ext) == nil
	return q, asks
}

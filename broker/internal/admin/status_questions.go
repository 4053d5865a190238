package admin

import (
	"slices"
	"sync"

	"github.com/raftmq/raftmq/broker/internal/clients"
	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// statusQuestions keeps this member from asking a client for its status twice at once. To answer, a Java client queries
// the offsets that it does not know yet, and blocks a thread of the pool that also completes its calls. The pool has
// one thread for each CPU. Once all are blocked, every call times out, so a consumer that is starting does not get its
// offsets for as long as somebody repeats raftmq group lag.
//
// It is safe for concurrent use, and mu is a leaf lock. The connections' in-flight limits bound the waiting requests.
type statusQuestions struct {
	mu      sync.Mutex
	waiting map[askedClient][]statusQuestion // the first has been sent
}

type askedClient struct {
	conn clients.Conn
	id   string
}

type statusQuestion struct {
	r      *rpc.Request
	header protocol.ConsumerRunningInfoHeader
}

// ask answers q with what the client says, after it has answered the earlier questions.
func (s *statusQuestions) ask(to *clients.Client, q statusQuestion) {
	key := askedClient{to.Conn, to.ClientID}
	s.mu.Lock()
	if s.waiting == nil {
		s.waiting = map[askedClient][]statusQuestion{}
	}
	isFirst := len(s.waiting[key]) == 0
	s.waiting[key] = append(s.waiting[key], q)
	s.mu.Unlock()
	if isFirst {
		s.send(key, q)
	}
}

// send gives the response to all who ask the same, or the failure to all who wait, and goes on with the next question.
func (s *statusQuestions) send(to askedClient, sent statusQuestion) {
	to.conn.Go(relayed(protocol.CodeGetConsumerRunningInfo, &sent.header, nil), clients.RelayTimeout, func(resp *remoting.Command, err error) {
		var answered []statusQuestion
		s.mu.Lock()
		rest := slices.DeleteFunc(s.waiting[to], func(q statusQuestion) bool {
			if err == nil && q.header != sent.header {
				return false
			}
			answered = append(answered, q)
			return true
		})
		var next statusQuestion
		s.waiting[to] = rest
		if len(rest) > 0 {
			next = rest[0]
		} else {
			delete(s.waiting, to)
		}
		s.mu.Unlock()
		for _, q := range answered {
			relayResponse(q.r, q.header.ConsumerGroup, to.id, resp, err)
		}
		if next.r != nil {
			s.send(to, next)
		}
	})
}

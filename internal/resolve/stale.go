package resolve

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"
)

// The failure of a machine often disturbs DNS too, just when the other members must connect to elect a leader. So a
// dial that gets no answer from DNS uses the last one, as a resolver does under RFC 8767.

const (
	// staleAfter is how long a dial waits for DNS if there is an earlier answer. It leaves most of Raft's shortest dial
	// timeout for connecting.
	staleAfter = 200 * time.Millisecond
	// answersMax bounds the remembered names. When it is reached, all are forgotten.
	answersMax = 4096
)

// lastAnswers has the last answer of DNS for each name that was dialled. It is safe for concurrent use.
type lastAnswers struct {
	mu     sync.Mutex
	byHost map[string][]net.IPAddr
}

// systemAnswers is shared by the whole process, like the resolver: the broker groups of a node dial the same names.
var systemAnswers lastAnswers

func (l *lastAnswers) get(host string) []net.IPAddr {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.byHost[host]
}

// record keeps an answer, and forgets a name that does not exist. It reports whether DNS has answered.
func (l *lastAnswers) record(host string, ips []net.IPAddr, err error) (answered bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if dnsErr, ok := errors.AsType[*net.DNSError](err); err != nil && ok && !dnsErr.IsNotFound {
		return false
	}
	delete(l.byHost, host)
	if l.byHost == nil || len(l.byHost) >= answersMax {
		l.byHost = map[string][]net.IPAddr{}
	}
	if err == nil {
		l.byHost[host] = ips
	}
	return true
}

// lookupOrRecall returns the addresses of a name. isStale means that they are an earlier answer, because DNS has failed
// or is slow. A slow lookup then goes on for at most lookupTimeout, so that the next dial has its answer.
func (n network) lookupOrRecall(ctx context.Context, host string) (ips []net.IPAddr, isStale bool, err error) {
	last := n.answers.get(host)
	if len(last) == 0 {
		ips, err = n.lookup(ctx, host)
		n.answers.record(host, ips, err)
		return ips, false, err
	}

	type result struct {
		ips      []net.IPAddr
		err      error
		answered bool
	}
	done := make(chan result, 1)
	go func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lookupTimeout)
		defer cancel()
		ips, err := n.lookup(ctx, host)
		done <- result{ips, err, n.answers.record(host, ips, err)}
	}()

	select {
	case r := <-done:
		if r.answered {
			return r.ips, false, r.err
		}
	case <-time.After(staleAfter):
	case <-ctx.Done():
		return nil, false, ctx.Err()
	}
	return last, true, nil
}

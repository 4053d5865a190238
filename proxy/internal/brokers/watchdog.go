package brokers

import (
	"context"
	"sync"
	"time"

	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

const (
	// watchEvery is how often a watchdog looks at its requests, and how long one must have waited to cause a ping.
	watchEvery = 250 * time.Millisecond
	// PingTime is how long a member may take to answer a ping, and pingPause the time until the next one if it does.
	PingTime  = 500 * time.Millisecond
	pingPause = time.Second
)

// watchdogs end the requests that wait for a dead, frozen or isolated member of another process. Its connections stay
// open, so a long poll would notice nothing for PollMax. A member is given up only if it does not answer a ping or
// knows no leader, and the NameServers name another one for its broker group: one that is just slow keeps its requests.
// The zero value is ready.
type watchdogs struct {
	mu     sync.Mutex
	byName map[remoteMember]*watchdog
}

type remoteMember struct{ broker, address string }

// watchdog watches one member for as long as requests wait for it.
type watchdog struct {
	remoteMember
	cluster *Cluster
	waiting map[*watchedRequest]bool // guarded by watchdogs.mu
}

type watchedRequest struct {
	began       time.Time
	credentials Credentials
	connections *remoting.Client
	cancel      context.CancelFunc
}

// invokeWatched sends a request to a member of another process, and fails as soon as that member is given up.
func (c *Cluster) invokeWatched(ctx context.Context, conns *remoting.Client, m remoteMember, own Credentials,
	req *remoting.Command) (*remoting.Command, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	all, r := &c.watchdogs, &watchedRequest{time.Now(), own, conns, cancel}
	all.mu.Lock()
	w := all.byName[m]
	if w == nil {
		if all.byName == nil {
			all.byName = map[remoteMember]*watchdog{}
		}
		w = &watchdog{remoteMember: m, cluster: c, waiting: map[*watchedRequest]bool{}}
		all.byName[m] = w
		time.AfterFunc(watchEvery, w.check)
	}
	w.waiting[r] = true
	all.mu.Unlock()
	defer func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		delete(w.waiting, r)
	}()
	return conns.Invoke(ctx, m.address, own.sign(req))
}

// check looks at the member once, and schedules the next look unless no request waits any more.
func (w *watchdog) check() {
	overdue, isNeeded := w.findOverdue()
	if !isNeeded {
		return
	}
	pause := watchEvery
	if overdue != nil {
		pause = w.examine(overdue.credentials)
	}
	time.AfterFunc(pause, w.check)
}

// examine gives the member up if its requests are stuck, and returns the time until the next check.
func (w *watchdog) examine(c Credentials) time.Duration {
	result := w.ping(w.address, c)
	if result == pingAnswered {
		return pingPause
	}
	successor, err := w.cluster.directory.leader(context.Background(), w.broker, true) // within the client's timeout
	isReplaced := err == nil && successor != w.address
	if result == pingLeaderless {
		// Every member is leaderless during an election. This one is isolated only if it still is after that has ended.
		isIsolated := isReplaced && w.ping(successor, c) == pingAnswered && w.ping(w.address, c) != pingAnswered
		if !isIsolated {
			return pingPause
		}
	} else if !isReplaced {
		return directoryPause
	}
	w.giveUp()
	return watchEvery
}

// findOverdue returns a request that has waited for watchEvery, if any. If none waits at all, it removes the watchdog.
func (w *watchdog) findOverdue() (overdue *watchedRequest, isNeeded bool) {
	all := &w.cluster.watchdogs
	all.mu.Lock()
	defer all.mu.Unlock()
	for r := range w.waiting {
		if time.Since(r.began) >= watchEvery {
			return r, true
		}
	}
	if len(w.waiting) == 0 {
		delete(all.byName, w.remoteMember)
	}
	return nil, len(w.waiting) > 0
}

type pingResult int

const (
	pingAnswered pingResult = iota // also with a refusal
	pingLeaderless
	pingUnanswered
)

// ping uses a client's credentials. The proxy has none of its own, and a ping without any would be logged as denied.
func (w *watchdog) ping(address string, c Credentials) pingResult {
	ctx, cancel := context.WithTimeout(context.Background(), PingTime)
	defer cancel()
	resp, err := w.cluster.own.general.Invoke(ctx, address, c.sign(ping))
	if err != nil {
		return pingUnanswered
	}
	if _, leaderless := resp.Ext.Get(protocol.FieldLeaderless); leaderless {
		return pingLeaderless
	}
	return pingAnswered
}

// giveUp ends the requests and closes their connections, so that the member drops them if it comes back.
func (w *watchdog) giveUp() {
	all := &w.cluster.watchdogs
	all.mu.Lock()
	waiting := w.waiting
	w.waiting = map[*watchedRequest]bool{}
	all.mu.Unlock()
	w.cluster.Logger.Info("member is silent or isolated, and has been replaced; repeating its requests", "broker", w.broker, "address", w.address)
	w.cluster.own.general.CloseAddr(w.address)
	for r := range waiting {
		r.connections.CloseAddr(w.address)
		r.cancel() // it may still be dialling
	}
}

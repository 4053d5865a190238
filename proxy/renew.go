package proxy

import (
	"context"
	"sync"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"
)

const (
	// renewedLease is how long a message of a push consumer is its own without this process.
	renewedLease = time.Minute
	// renewEvery is how long a lease is left alone. A group without a leader has the rest of it to get one.
	renewEvery = 20 * time.Second
	// renewMax is how long a client may take for a message.
	renewMax = 3 * time.Hour
	// renewScan is how often leases are looked through.
	renewScan = 5 * time.Second
	// silenceMax is how long a push consumer may be silent: the slowest says something every 30 s.
	silenceMax = 45 * time.Second
	// heldMax is how many messages a push consumer may have. Their caches end at a few thousand.
	heldMax = 100_000
)

// renewals prolongs the leases of a push consumer, which takes as long as it wants for a message, until it is done with it or gone. The zero value is ready.
type renewals struct {
	mu   sync.Mutex
	held map[lease]*renewal
}

type renewal struct {
	message        string // its id
	delivery       int32  // of the message, from 1
	attempt        string
	since, renewed time.Time
}

// full reports whether the client has to be done with some messages first.
func (r *renewals) full() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.held) >= heldMax
}

// hold begins to prolong the leases of messages that were given for an attempt of the client.
func (r *renewals) hold(s *session, attempt string, messages []received) {
	now := time.Now()
	r.mu.Lock()
	first := r.held == nil
	if first {
		r.held = map[lease]*renewal{}
	}
	for _, m := range messages {
		r.held[m.lease] = &renewal{message: m.message.SystemProperties.MessageId, delivery: m.message.SystemProperties.GetDeliveryAttempt(), attempt: attempt, since: now, renewed: now}
	}
	r.mu.Unlock()
	if first {
		s.proxy.serving.Go(s.renew)
		s.whenLeaving(func(context.Context) { s.giveBack(r.which(func(*renewal) bool { return true })) })
	}
}

// release ends the renewal of leases.
func (r *renewals) release(leases ...lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range leases {
		delete(r.held, l)
	}
}

// which returns the leases that are chosen.
func (r *renewals) which(chosen func(*renewal) bool) (leases []lease) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l, of := range r.held {
		if chosen(of) {
			leases = append(leases, l)
		}
	}
	return leases
}

// ofMessage returns the lease of a message whose client names only its id.
func (r *renewals) ofMessage(group, topic, id string) (l lease, ok bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for l, of := range r.held {
		if of.message == id && l.group == group && l.topic == topic {
			return l, true
		}
	}
	return l, false
}

// deliveryOf is the number of the delivery under a lease, 0 if it is not one of a push consumer.
func (r *renewals) deliveryOf(l lease) int32 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if of := r.held[l]; of != nil {
		return of.delivery
	}
	return 0
}

// unheard are the leases that were given for an attempt which the client repeats: it did not get the answer.
func (r *renewals) unheard(attempt string) []lease {
	if attempt == "" {
		return nil
	}
	return r.which(func(of *renewal) bool { return of.attempt == attempt })
}

// renew prolongs leases until the client has left. One that is silent for long is taken for dead.
func (s *session) renew() {
	tick := time.NewTicker(renewScan)
	defer tick.Stop()
	for {
		select {
		case <-s.left:
			return
		case <-tick.C:
		}
		if s.silence() > silenceMax {
			s.giveBack(s.renewals.which(func(*renewal) bool { return true }))
			continue
		}
		s.renewDue()
	}
}

func (s *session) renewDue() {
	now := time.Now()
	s.renewals.release(s.renewals.which(func(of *renewal) bool { return now.Sub(of.since) > renewMax })...)
	due := s.renewals.which(func(of *renewal) bool { return now.Sub(of.renewed) >= renewEvery })
	ctx, cancel := context.WithTimeout(context.Background(), renewScan)
	defer cancel()
	s.changeAll(ctx, due, leaseChange{lasts: renewedLease, keeps: true}, func(l lease, err error) {
		switch {
		case err == nil:
			s.renewals.renewed(l, now)
		case codeOf(err) == pb.Code_INVALID_RECEIPT_HANDLE: // done, or somebody else's
			s.renewals.release(l)
		}
	})
}

func (r *renewals) renewed(l lease, now time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if of := r.held[l]; of != nil {
		of.renewed = now
	}
}

package consume

import (
	"cmp"
	"context"
	"math/rand/v2"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/proxy/internal/session"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A push consumer takes as long as it wants for a message, so the proxy renews its leases. They are given back only
// when the consumer is known to be gone. When the proxy stops or cannot tell, they run out instead, and the consumer
// can acknowledge through any other member until then.

const (
	// FirstLease is the lease with which a message of an unordered group is taken. It is short because a message whose
	// delivery is lost in a fail-over waits for it.
	FirstLease = time.Minute
	// RenewedLease is the lease after a renewal: the time that a consumer has if its member stops. Ordered groups start
	// with it, since an early end breaks their order.
	RenewedLease = 3 * time.Minute
	// renewEvery is how long a lease is left alone. A broker group without a leader has the rest of the lease to elect
	// one.
	renewEvery = 20 * time.Second
	// RenewMax is how long a client may take for a message. Then the lease runs out, and the delivery counts as failed.
	RenewMax = 3 * time.Hour
	// RenewScan is how often leases are examined, and how long one round may take. Leases that a round does not reach are
	// still due in the next.
	RenewScan = 5 * time.Second
	// stallReportEvery limits the events about an instance that finishes nothing. Its jobs may simply be long.
	stallReportEvery = 24 * time.Hour
	// suspectDelayMax is how long a suspect is postponed at most if its instance has no room for it. The delays are
	// random, so that suspects return one by one.
	suspectDelayMax = 3 * time.Second
)

// hold starts to renew the leases of an answer, and returns its messages without the suspects that have to wait.
func (k *leaseKeeper) hold(a *pushAnswer, messages []received) []received {
	messages, postponed, first, resumed := k.renewals.hold(a, messages)
	for _, l := range postponed {
		k.consumer.Cluster.Serving.Go(func() {
			k.endLeases([]lease{l}, leaseChange{lasts: rand.N(suspectDelayMax), keeps: true, suspend: true})
		})
	}
	if resumed {
		k.consumer.Pin()
		k.consumer.Cluster.Serving.Go(k.renew)
	}
	if first {
		k.consumer.WhenLeaving(func(context.Context) { k.giveBackAtGoodbye() })
	}
	return messages
}

// renew renews leases until none is left or the session ends. So an idle consumer costs no goroutine and no timer.
func (k *leaseKeeper) renew() {
	defer k.consumer.Unpin()
	tick := time.NewTicker(RenewScan)
	defer tick.Stop()
	for {
		select {
		case <-k.consumer.Left:
			return
		case <-tick.C:
		}
		if k.renewals.pauseIfEmpty() {
			return
		}
		if l := &k.consumer.Liveness; !l.IsPresent() && l.IsDead(k.renewals.consumerGroups()) {
			k.reportDeath(0)
			continue
		}
		k.renewDue()
	}
}

func (of *renewal) wantsRenewal() bool { return of.answer.fixedLease == 0 }

// awaitsSign reports whether the first renewal of an answer is put off, because it would triple the wait for a lost
// message. Only the next receive at this proxy shows whether some clients have the answer, and a relay may take many
// receives elsewhere first.
func (a *pushAnswer) awaitsSign(now time.Time) bool {
	hasNoSign := !a.followed && !a.isConfirmed && a.isRelayed() && a.consumer.traits.showsLossesByCache()
	return hasNoSign && now.Sub(a.written) < FirstLease-renewEvery
}

func (k *leaseKeeper) renewDue() {
	now := time.Now()
	k.renewals.release(k.renewals.which(func(of *renewal) bool {
		return now.Sub(of.answer.written) > cmp.Or(of.answer.fixedLease, RenewMax) || (!of.renewable() && now.Sub(of.renewed) > RenewedLease)
	})...)
	due := k.renewals.which(func(of *renewal) bool {
		return of.wantsRenewal() && of.renewable() && now.Sub(of.renewed) >= renewEvery && !of.answer.awaitsSign(now)
	})
	ctx, cancel := context.WithTimeout(context.Background(), RenewScan)
	defer cancel()
	change := leaseChange{lasts: RenewedLease, keeps: true}
	if len(due) > 0 && k.renewals.stall(now) >= protocol.StallTime && now.Sub(k.reported) >= stallReportEvery {
		change.stalled, k.reported = k.renewals.count(), now
	}
	k.changeAll(ctx, due, change, func(l lease, err error) {
		switch {
		case err == nil:
			k.renewals.renewed(l, now)
		case convert.CodeOf(err) == pb.Code_INVALID_RECEIPT_HANDLE: // done, or somebody else's
			k.renewals.release(l)
		}
	})
}

// giveBackAtGoodbye gives back the messages of a consumer that shuts down. If it may go on working, its ordered
// messages stay invisible until it counts as gone, as any silent consumer does.
func (k *leaseKeeper) giveBackAtGoodbye() {
	if !k.consumer.traits.drains {
		ordered := k.renewals.which(func(of *renewal) bool { return of.answer.isOrdered })
		k.endLeases(ordered, leaseChange{lasts: session.SilenceMax, keeps: true, suspend: true})
	}
	k.giveBack(k.renewals.all())
}

// reportDeath gives back the messages of a consumer that has ended without shutting down. They are visible after delay.
func (k *leaseKeeper) reportDeath(delay time.Duration) {
	k.endLeases(k.renewals.all(), leaseChange{lasts: delay, keeps: true, suspend: true, died: true})
}

// abandon stops renewing without giving anything back, because the consumer may still be working. If the proxy is
// stopping, the leases are renewed one last time. A sidecar stops after its application, and knows better.
func (k *leaseKeeper) abandon() {
	if k.consumer.Liveness.HasExited(k.renewals.consumerGroups()) {
		k.reportDeath(session.LeaveMax) // by then its connections are closed, so its own long polls cannot take the messages
	}
	last := k.renewals.which((*renewal).wantsRenewal)
	k.renewals.release(k.renewals.all()...)
	if !k.consumer.Cluster.IsStopping() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), session.LeaveMax)
	defer cancel()
	k.changeAll(ctx, last, leaseChange{lasts: RenewedLease, keeps: true}, func(lease, error) {}) // what fails keeps the lease that it has
}

package proxy

import (
	"context"
	"errors"
	"slices"
	"time"

	pb "github.com/apache/rocketmq-clients/golang/v5/protocol/v2"

	"github.com/raftmq/raftmq/client"
	"github.com/raftmq/raftmq/proxy/internal/convert"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A push consumer takes as long as it wants for a message, so the proxy renews its leases. They are given back only
// when the consumer is known to be gone. When the proxy stops or cannot tell, they run out instead, and the consumer
// can acknowledge through any other member until then.

const (
	// firstLease is the lease with which a message of an unordered group is taken. It is short because a message whose
	// delivery is lost in a fail-over waits for it.
	firstLease = time.Minute
	// renewedLease is the lease after a renewal: the time that a consumer has if its member stops. Ordered groups start
	// with it, since an early end breaks their order.
	renewedLease = 3 * time.Minute
	// renewEvery is how long a lease is left alone. A broker group without a leader has the rest of the lease to elect
	// one.
	renewEvery = 20 * time.Second
	// renewMax is how long a client may take for a message. Then the lease runs out, and the delivery counts as failed.
	renewMax = 3 * time.Hour
	// renewScan is how often leases are examined, and how long one round may take. Leases that a round does not reach are
	// still due in the next.
	renewScan = 5 * time.Second
	// silenceMax is how long a push consumer may be silent before the broker is asked whether it lives: the slowest sends
	// a heartbeat every 30 s.
	silenceMax = 45 * time.Second
)

// hold starts to renew the leases of an answer.
func (k *leaseKeeper) hold(a *pushAnswer, messages []received) {
	first, resumed := k.renewals.hold(a, messages)
	if resumed {
		k.session.proxy.serving.Go(k.renew)
	}
	if first {
		k.session.whenLeaving(func(context.Context) { k.giveBack(k.renewals.all()) })
	}
}

// renew renews leases until none is left or the session ends. So an idle consumer costs no goroutine and no timer.
func (k *leaseKeeper) renew() {
	tick := time.NewTicker(renewScan)
	defer tick.Stop()
	for {
		select {
		case <-k.session.left:
			return
		case <-tick.C:
		}
		if k.renewals.pauseIfEmpty() {
			return
		}
		if k.session.silence() > silenceMax && k.consumerGone() {
			k.giveBack(k.renewals.all())
			continue
		}
		k.renewDue()
	}
}

func (k *leaseKeeper) renewDue() {
	now := time.Now()
	k.renewals.release(k.renewals.which(func(of *renewal) bool {
		return now.Sub(of.answer.written) > renewMax || (!of.renewable() && now.Sub(of.renewed) > renewedLease)
	})...)
	due := k.renewals.which(func(of *renewal) bool { return of.renewable() && now.Sub(of.renewed) >= renewEvery })
	ctx, cancel := context.WithTimeout(context.Background(), renewScan)
	defer cancel()
	k.changeAll(ctx, due, leaseChange{lasts: renewedLease, keeps: true}, func(l lease, err error) {
		switch {
		case err == nil:
			k.renewals.renewed(l, now)
		case convert.CodeOf(err) == pb.Code_INVALID_RECEIPT_HANDLE: // done, or somebody else's
			k.renewals.release(l)
		}
	})
}

// consumerGone reports whether a silent consumer that holds messages is connected to no other member either. The
// session leaves the consumer group first, so that the leader lists the client only if it sends its heartbeats
// elsewhere; in that case the session does not expire. Without an answer the result is false. A client that was listed
// gets silenceMax to appear again: it may have lost that member too.
func (k *leaseKeeper) consumerGone() bool {
	held := k.renewals.all()
	if len(held) == 0 {
		return false
	}
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	group, broker := held[0].group, held[0].receipt.BrokerName
	if _, err := k.session.brokers.invokeIdempotent(ctx, broker,
		command(protocol.CodeUnregisterClient, &protocol.UnregisterClientHeader{ClientID: k.session.id, ConsumerGroup: group}, nil)); err != nil {
		return false
	}
	resp, err := k.session.brokers.invoke(ctx, broker, command(protocol.CodeGetConsumerListByGroup, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil))
	var refusal *client.ResponseError
	if errors.As(err, &refusal) {
		return refusal.Remark == protocol.RemarkNoConsumers(group) && k.session.absence() > silenceMax
	}
	var list protocol.ConsumerList
	if err != nil || list.Decode(resp.Body) != nil {
		return false
	}
	if slices.Contains(list.ConsumerIDList, k.session.id) {
		k.session.seenElsewhere.Store(int64(time.Since(k.session.came)))
		return false
	}
	return k.session.absence() > silenceMax // it may have come back meanwhile
}

// abandon stops renewing without giving anything back, because the consumer may still be working. If the proxy is
// stopping, the leases are renewed one last time.
func (k *leaseKeeper) abandon() {
	last := k.renewals.all()
	if k.renewals.release(last...); !k.session.proxy.isStopping() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), leaveMax)
	defer cancel()
	k.changeAll(ctx, last, leaseChange{lasts: renewedLease, keeps: true}, func(lease, error) {}) // what fails keeps the lease that it has
}

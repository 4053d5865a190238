package session

import (
	"context"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/raftmq/raftmq/proxy/internal/brokers"
	"github.com/raftmq/raftmq/remoting"
	"github.com/raftmq/raftmq/remoting/protocol"
)

// A consumer is live if any proxy has had a request from it within SilenceMax, on whichever connection. Each proxy
// withdraws a consumer that has been silent for longer from all its broker groups, so their consumer lists have exactly
// the live instances. Leases are renewed while an instance is listed, and its filter stays in force.

const (
	// SilenceMax is how long a live consumer may be silent: the slowest sends a heartbeat every 30 s.
	SilenceMax = protocol.SilenceMax
	// ReturnTime is how long after its last sign of life brokers keep the messages that only a withdrawn consumer
	// subscribes to. They give as long to any client that has lost its connection.
	ReturnTime = time.Minute
)

// standing is what brokers are told of a consumer.
type standing int32

const (
	present   standing = iota
	withdrawn          // it is not listed, but may return
	departed           // as if it had shut down
)

// liveness tracks whether a session's consumer is live. Its times are ns since the session began.
type liveness struct {
	session       *Session
	disconnected  atomic.Int64 // when a telemetry stream last ended while the client was present
	seenElsewhere atomic.Int64 // when a broker last listed the client through another proxy
	told          atomic.Int32 // the standing that all its broker groups know
}

func (l *liveness) since(at *atomic.Int64) time.Duration {
	return time.Since(l.session.came) - time.Duration(at.Load())
}

func (l *liveness) setNow(at *atomic.Int64) { at.Store(int64(time.Since(l.session.came))) }

func (l *liveness) standing() standing {
	switch silence := l.session.Silence(); {
	case silence <= SilenceMax:
		return present
	case min(silence, l.since(&l.disconnected)) <= ReturnTime:
		return withdrawn
	}
	return departed
}

// IsPresent reports whether this proxy has heard of the client within the time for which a live one may be silent.
func (l *liveness) IsPresent() bool { return l.standing() == present }

func (l *liveness) noteDisconnect() {
	if l.standing() == present && !l.session.Cluster.IsStopping() {
		l.setNow(&l.disconnected)
	}
}

// absence returns how long the client has been silent, both here and at other proxies.
func (l *liveness) absence() time.Duration {
	return min(l.session.Silence(), l.since(&l.seenElsewhere))
}

// hasMoved reports whether the client was last heard of through another proxy, which then reports its end.
func (l *liveness) hasMoved() bool { return l.seenElsewhere.Load() > l.session.seen.Load() }

// HasExited reports whether the client has hung up on a standalone proxy on its own machine, and has not been heard of
// since. No network lies between them, so its process has ended, unless a local balancer has taken it to another proxy.
func (l *liveness) HasExited(held map[string]string) bool {
	s := l.session
	from, ok := s.from.(interface{ AddrPort() netip.AddrPort })
	isLocal := ok && from.AddrPort().Addr().IsLoopback() && !s.Cluster.HasMembers()
	return isLocal && l.disconnected.Load() > s.seen.Load() && l.lookElsewhere(held) && !l.hasMoved()
}

// isUntold reports whether brokers have yet to learn of the client's silence.
func (l *liveness) isUntold() bool { return l.standing() > standing(l.told.Load()) }

// tell withdraws a silent consumer from all its broker groups.
func (l *liveness) tell(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, brokers.RequestTimeout)
	defer cancel()
	now := l.standing()
	report := l.withdraw
	if now == departed {
		report = l.depart
	}
	var failed atomic.Bool
	if data, topics := l.session.Registration.heartbeat(); len(data.ConsumerDataSet) > 0 {
		var all sync.WaitGroup
		for _, broker := range l.session.Cluster.Routes.BrokersOf(ctx, topics) {
			all.Go(func() {
				if report(ctx, broker, data.ConsumerDataSet[0].GroupName) != nil {
					failed.Store(true)
				}
			})
		}
		all.Wait()
	}
	if l.standing() == present { // it has returned, and its heartbeat may have arrived before these requests
		l.session.Registration.Register(ctx)
	} else if !failed.Load() {
		l.told.Store(int32(now))
	}
}

func (l *liveness) withdraw(ctx context.Context, broker, group string) error {
	_, err := l.session.Brokers.InvokeIdempotent(ctx, broker, aboutSilentClient(l.unregistration(group)))
	return err
}

// depart ends the client's filter in a broker group, unless the client is live at another proxy.
func (l *liveness) depart(ctx context.Context, broker, group string) error {
	listed, err := l.isListedElsewhere(ctx, broker, group)
	if listed {
		l.setNow(&l.seenElsewhere)
	} else if err == nil {
		_, err = l.session.Brokers.InvokeIdempotent(ctx, broker, l.unregistration(group))
	}
	return err
}

func (l *liveness) unregistration(group string) *remoting.Command {
	return brokers.Command(protocol.CodeUnregisterClient, &protocol.UnregisterClientHeader{ClientID: l.session.ID, ConsumerGroup: group}, nil)
}

func aboutSilentClient(req *remoting.Command) *remoting.Command {
	req.Ext = append(req.Ext, protocol.Field{Key: protocol.FieldSilent, Value: "true"})
	return req
}

// IsDead reports whether a silent consumer is live at no other proxy either. held maps the broker groups to ask to the
// consumer group. If none answers, the result is false. A client that was listed gets SilenceMax to appear again,
// because it may have lost that proxy too.
func (l *liveness) IsDead(held map[string]string) bool {
	return l.lookElsewhere(held) && l.absence() > SilenceMax
}

// lookElsewhere updates seenElsewhere from the broker groups of the leases. It reports whether any has answered that it
// does not list the client.
func (l *liveness) lookElsewhere(held map[string]string) bool {
	ctx, cancel := context.WithTimeout(context.Background(), brokers.RequestTimeout)
	defer cancel()
	var answered atomic.Bool
	var all sync.WaitGroup
	for broker, group := range held {
		all.Go(func() {
			if listed, err := l.isListedElsewhere(ctx, broker, group); listed {
				l.setNow(&l.seenElsewhere)
			} else if err == nil {
				answered.Store(true)
			}
		})
	}
	all.Wait()
	return answered.Load()
}

func (l *liveness) isListedElsewhere(ctx context.Context, broker, group string) (bool, error) {
	if err := l.withdraw(ctx, broker, group); err != nil {
		return false, err
	}
	req := brokers.Command(protocol.CodeGetConsumerListByGroup, &protocol.ConsumerGroupHeader{ConsumerGroup: group}, nil)
	resp, err := l.session.Brokers.Invoke(ctx, broker, aboutSilentClient(req))
	if brokers.HasRemark(err, protocol.RemarkNoConsumers(group)) {
		return false, nil
	}
	var list protocol.ConsumerList
	if err == nil {
		err = list.Decode(resp.Body)
	}
	return slices.Contains(list.ConsumerIDList, l.session.ID), err
}

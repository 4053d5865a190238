package quota

import (
	"time"

	"github.com/raftmq/raftmq/broker/internal/rpc"
	"github.com/raftmq/raftmq/internal/admin"
)

const (
	// StateRateMin is the least rate of a state or lock meter, in bytes per second. A user who only consumes may have a
	// send limit near zero, and still has to renew locks and leases.
	StateRateMin = 32 << 10
	// StateBurstMin is their least capacity. Clients renew all their locks at once, every 20 s.
	StateBurstMin = 20 * StateRateMin
	// deliveryCredit is what each consumed message adds to the credit of a state meter. It pays for the message's lease
	// and acknowledgement or offset commit, so that the send limit does not limit consumption.
	deliveryCredit = 512
	// creditMax bounds the credit for each purpose.
	creditMax = 4 << 20
	// pausesPerSecond bounds the delayed responses of a meter, which count against the in-flight limits of their
	// connections and of the streams between members. Further requests are answered at once.
	pausesPerSecond = 1024
)

// Storage is the part of a Limiter that meters what users add to the log other than by sending. It implements
// rpc.Meter.
type Storage struct{ *Limiter }

func (l *Limiter) userMeterLocked(user string, d direction) *meter {
	return l.meters[meterKey{admin.QuotaSubject{Kind: admin.QuotaUser, Name: user}, d}]
}

// withMeter calls use, under the lock, with the meter that c is charged to, if user has one.
func (s Storage) withMeter(user string, c rpc.Cost, use func(m *meter)) {
	if !s.Active() {
		return
	}
	d := changingState
	if c.Messages > 0 {
		d = copying
	} else if c.Purpose == rpc.ForLocks {
		d = locking
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if m := s.userMeterLocked(user, d); m != nil {
		use(m)
	}
}

// Limits implements rpc.Meter.
func (s Storage) Limits(user string) (limited bool) {
	s.withMeter(user, rpc.Cost{}, func(*meter) { limited = true })
	return limited
}

// Charge implements rpc.Meter.
func (s Storage) Charge(user string, c rpc.Cost, u rpc.Urgency) (pause time.Duration, err error) {
	s.withMeter(user, c, func(m *meter) { pause, err = s.chargeLocked(m, c, u) })
	return pause, err
}

func (s Storage) chargeLocked(m *meter, c rpc.Cost, u rpc.Urgency) (pause time.Duration, err error) {
	if 0 < c.Bytes && c.Bytes <= m.credit[c.Purpose] {
		m.credit[c.Purpose] -= c.Bytes
		return 0, nil
	}
	debtMax := SendWaitMax
	if u == rpc.Deferrable && m.direction == changingState { // so that it cannot crowd out requests that clients wait for
		debtMax = 0
	}
	now := time.Now()
	debt := m.wait(now)
	if debt > 0 && u == rpc.Awaited && m.pauses.wait(now) == 0 {
		m.pauses.take(now, 1)
		pause = min(debt, SendWaitMax)
	}
	if debt > debtMax && u != rpc.Unavoidable {
		s.countsLocked(m).refused++
		return pause, m.errOverQuota()
	}
	if pause > 0 {
		s.countsLocked(m).delayed++
	}
	m.charge(now, c.Messages, c.Bytes)
	return pause, nil
}

// Refund implements rpc.Meter.
func (s Storage) Refund(user string, c rpc.Cost) {
	s.withMeter(user, c, func(m *meter) { m.charge(time.Now(), -c.Messages, -c.Bytes) })
}

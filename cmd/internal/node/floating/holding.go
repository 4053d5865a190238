package floating

import (
	"context"
	"maps"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

const (
	// tickleTicks is the interval between tickles. Linux answers one per connection in 500 ms.
	tickleTicks = 3
	// faultTicks is how long a node leaves the addresses to others after it has failed to add one.
	faultTicks = 10 * timeoutTicks
)

// holding is this node's relation to one floating address. Times are ticks.
type holding struct {
	address netip.Addr
	floats  bool // its owner is known to have held it, so it is not a fixed address that was configured by mistake
	held    bool
	won     bool
	wonAt   int64        // when won was last true
	rivalAt atomic.Int64 // when another machine last announced the address
	away    bool         // another node has held it since the last call of OnMove
	cutOff  bool         // this node has neither a majority nor a leader

	// Until contestedUntil, another host may still answer ARP requests for the address. stale are the connections that
	// other nodes had on it.
	contestedUntil time.Time
	stale          map[Connection]bool
}

// lifetime is the time after which the kernel removes an address that is not renewed. Renewals come once per timeout,
// and the address must outlast a pause that the other nodes do not notice.
func (m *Manager) lifetime() time.Duration { return (2*m.o.Timeout + time.Second).Round(time.Second) }

// settle applies the rule to the address of owner.
func (m *Manager) settle(h *holding, owner string, v view) {
	now, rivalAt := m.now.Load(), h.rivalAt.Load()
	elsewhere := slices.ContainsFunc(v.holders(h.address), func(name string) bool { return name != m.o.Self })
	heardRival := rivalAt > h.wonAt && now-rivalAt < rivalTicks
	c := claim{
		won:     v.hasWon(m.o.Self, h.address),
		justWon: h.held && now-h.wonAt < timeoutTicks,
		owner:   owner == m.o.Self,
		rival:   elsewhere || heardRival,
	}

	wasHeld, hadWon, wasCutOff := h.held, h.won, h.cutOff
	keepsWinning := hadWon && wasHeld && c.won
	h.won = c.won
	h.away = h.away || (elsewhere && !keepsWinning)
	h.cutOff = !c.won && !m.health.Ready
	if c.won {
		h.wonAt = now
	}

	if !c.entitles() {
		m.release(h)
		return
	}
	if h.cutOff && !wasCutOff {
		m.switchboard.resetAll(h.address) // if an unheard stand-in has the address, retransmissions from here would draw its clients back
	}
	needsTake := !wasHeld || (c.won && !hadWon)
	if !needsTake || !m.take(h) {
		return
	}

	if !wasHeld {
		m.o.Logger.Info("holding a floating address", "address", h.address, "owner", owner)
	}
	returnsToOwner, movesToStandIn := c.owner && h.away, !c.owner && !wasHeld
	if returnsToOwner || movesToStandIn {
		m.o.OnMove(h.address, owner)
	}
	h.away = false
}

// take adds an address, opens its ports and announces it, so that its clients connect to this node. It reports whether
// the address could be added.
func (m *Manager) take(h *holding) bool {
	if m.now.Load() < m.faultUntil || !m.renew(h) {
		return false
	}
	m.announce(h)
	m.contest(h)
	m.tickle(m.staleConnections(h))
	return true
}

func (m *Manager) renew(h *holding) bool {
	if err := m.o.Link.Add(h.address, m.lifetime()); err != nil {
		m.o.Logger.Error("cannot add a floating address", "address", h.address, "error", err)
		m.faultUntil = m.now.Load() + faultTicks
		m.release(h)
		return false
	}
	h.held = true
	m.switchboard.hold(h.address)
	return true
}

// contest allows for the lifetime of the address on the other host, and for the kernel's coarse timer.
func (m *Manager) contest(h *holding) { h.contestedUntil = time.Now().Add(m.lifetime() + time.Second) }

func (m *Manager) announce(h *holding) {
	if err := m.o.Link.Announce(h.address); err != nil && !m.linkDown {
		m.o.Logger.Warn("cannot announce a floating address", "address", h.address, "error", err)
	}
}

// maintain does the work of one tick for an address, and returns the connections to tickle. Only a winner repeats its
// announcements, so that clients who can reach two holders stay with the one that has a majority.
func (m *Manager) maintain(h *holding) []Connection {
	now := m.now.Load()
	due := now%timeoutTicks == 0
	if !h.held {
		return nil
	}
	lost := due && !m.renew(h)
	if lost || !h.won {
		return nil
	}
	if now-h.rivalAt.Load() <= 1 {
		m.contest(h)
	}
	contested := time.Now().Before(h.contestedUntil)
	if due || contested {
		m.announce(h)
	}
	if !contested {
		h.stale = nil
	} else if now%tickleTicks == 0 {
		return m.staleConnections(h)
	}
	return nil
}

func (m *Manager) staleConnections(h *holding) []Connection {
	if h.stale == nil {
		h.stale = map[Connection]bool{}
	}
	for _, c := range m.peers.connectionsTo(h.address) {
		h.stale[c] = true
	}
	return slices.Collect(maps.Keys(h.stale))
}

func (m *Manager) release(h *holding) {
	if !h.held {
		return
	}
	h.held, h.stale = false, nil
	m.switchboard.release(h.address)
	m.remove(h.address)
	m.o.Logger.Info("released a floating address", "address", h.address)
}

func (m *Manager) remove(address netip.Addr) {
	if err := m.o.Link.Remove(address); err != nil {
		m.o.Logger.Warn("cannot remove a floating address", "address", address, "error", err)
	}
}

// tickle queues connections for sendTickles, unless that is behind. They are repeated anyway.
func (m *Manager) tickle(all []Connection) {
	if len(all) > 0 {
		select {
		case m.tickles <- all:
		default:
		}
	}
}

// sendTickles has its own goroutine, so that thousands of clients delay no report.
func (m *Manager) sendTickles(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case all := <-m.tickles:
			for _, c := range all {
				if m.switchboard.hasMoved(c.Local.Addr()) {
					continue
				}
				if err := m.o.Link.Tickle(c.Local, c.Client); err != nil {
					m.o.Logger.Debug("cannot reset a connection to the previous holder", "client", c.Client, "error", err)
				}
			}
		}
	}
}
